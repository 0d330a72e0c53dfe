package admin

import (
	"context"
	"errors"
	"slices"
	"time"

	"oncegate/lock"
	"oncegate/lock/document"
	"oncegate/telemetry/fleet"
	"oncegate/telemetry/outcome"
)

// A Census counts the failed, unknown, held and dead events.
type Census struct {
	Groups []Group
	// Large is true if there are too many events to count for each request. The groups then come
	// from the last [Service.Recount] or, if there has been none, from a sample.
	Large bool
	// Counted is when that recount ended. It is zero if the groups are current.
	Counted time.Time
	// Sampled lists the scopes that have more events than the groups show.
	Sampled []string
	// Retries describes the events that will be retried automatically, by scope.
	Retries map[string]Retries
}

// Retries describes a scope's events that have not finished, and will be tried again without an
// operator's help.
type Retries struct {
	// Underway counts those that are running again or wait in the inbox. [Census.Groups] counts
	// the others.
	Underway int `json:"underway"`
	// Direct counts the part of Underway that is not in the inbox.
	Direct int `json:"direct"`
	// Oldest is when the oldest event of each type arrived. See [fleet.AllTypes].
	Oldest map[string]time.Time `json:"oldest"`
	// Stuck is the earliest first failure of each type's events that were still being tried
	// [fleet.StuckAfter] later.
	Stuck map[string]time.Time `json:"stuck"`
	// Incomplete is true if there were too many events or types to include all.
	Incomplete bool `json:"incomplete"`
}

// Add includes an event in r.Oldest.
func (r *Retries) Add(eventType string, arrived time.Time) {
	r.Oldest = r.with(r.Oldest, eventType, arrived)
}

// with returns earliest, after lowering its entries for eventType and for all types to at.
func (r *Retries) with(earliest map[string]time.Time, eventType string, at time.Time) map[string]time.Time {
	if earliest == nil {
		earliest = map[string]time.Time{}
	}
	for _, name := range []string{fleet.AllTypes, eventType} {
		switch before, known := earliest[name]; {
		case !known && len(earliest) == fleet.MaxTypes:
			r.Incomplete = true
		case !known, at.Before(before):
			earliest[name] = at
		}
	}
	return earliest
}

// addRetry adds the event r to c.Retries if it is being retried.
func (c *Census) addRetry(r *lock.Record, s *Scope) {
	if !s.selectedBy(r, SelectRetrying) {
		return
	}
	retries := c.Retries[r.Scope]
	if !r.State.Waiting() {
		retries.Underway++
		if !r.Acknowledged() {
			retries.Direct++
		}
	}
	now, eventType := time.Now(), outcome.EventType(r.Tags)
	retries.Add(eventType, timeAgo(now, r.FirstSeen))
	failures := r.Attempt
	if r.State == lock.StateRunning {
		failures--
	}
	if failures > 1 && r.FailingFor()-r.Written >= fleet.StuckAfter && !r.Cause.ByOperator() {
		retries.Stuck = retries.with(retries.Stuck, eventType, timeAgo(now, r.FailingFor()))
	}
	c.Retries[r.Scope] = retries
}

const (
	// censusSample is the most records that Census reads for one scope and state.
	censusSample = 2000
	// underwaySample is the same for running and pending events, which a healthy scope also has.
	underwaySample = 200
	// To limit the load on the store, the pause between two full counts is recountRest times the
	// duration of a count, but at most maxRecountRest.
	recountRest    = 20
	maxRecountRest = 2 * time.Minute
	// recountTimeout limits the duration of a full count, and how long its result is used.
	recountTimeout = 10 * time.Minute
)

// A fullCount is the result of Recount, which replicas and commands share through the store.
type fullCount struct {
	Groups  []Group            `json:"groups"`
	Retries map[string]Retries `json:"retries"`
	Took    time.Duration      `json:"took"`
}

// Census counts the failed, unknown, held and dead events. The number of records that it reads is
// bounded for each scope. Errors come from the store.
func (svc *Service) Census(ctx context.Context) (Census, error) {
	saved, err := svc.readFullCount(ctx)
	if err != nil {
		return Census{}, err
	}
	if saved.Value != nil {
		return Census{Groups: saved.Value.Groups, Retries: saved.Value.Retries, Large: true, Counted: timeAgo(time.Now(), saved.Age)}, nil
	}
	return svc.sampleCensus(ctx)
}

// Recount reads every failed, unknown, held and dead event, and saves their counts for
// [Service.Census]. Call it regularly in the background while the census is large. It does nothing
// if any replica has counted recently. Errors come from the store.
func (svc *Service) Recount(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, recountTimeout)
	defer cancel()
	saved, err := svc.readFullCount(ctx)
	if err != nil {
		return err
	}
	if saved.Value != nil && saved.Age < min(recountRest*saved.Value.Took, maxRecountRest) {
		return nil
	}
	began := time.Now()
	sample, err := svc.sampleCensus(ctx)
	if err != nil {
		return err
	}
	saved.Value = nil
	if sample.Large {
		groups, err := svc.countAll(ctx)
		if err != nil {
			return err
		}
		saved.Value = &fullCount{Groups: groups, Retries: sample.Retries, Took: time.Since(began)}
	}
	saved.Retain = recountTimeout
	return document.Write(ctx, svc.Store, saved)
}

// readFullCount returns the document that Recount writes. Its value is nil if there is no count.
func (svc *Service) readFullCount(ctx context.Context) (*document.Document[*fullCount], error) {
	saved := document.New[*fullCount](svc.Namespace, document.Shared, "census")
	saved.Private = true
	if err := document.Read(ctx, svc.Store, saved); err != nil && !errors.Is(err, document.ErrValue) {
		return nil, err
	}
	return saved, nil
}

// countedStates are the states of the failed, unknown, held and dead events.
var countedStates = []lock.State{lock.StateReleased, lock.StateUnknown, lock.StateDead}

// countAll reads every failed, unknown, held and dead event.
func (svc *Service) countAll(ctx context.Context) ([]Group, error) {
	var totals Totals
	scope := svc.scopeCache()
	for _, state := range countedStates {
		for records, err := range lock.Pages(ctx, svc.Catalog, lock.Filter{Namespace: svc.Namespace, State: state}, lock.Cursor{}, listPage) {
			if err != nil {
				return nil, err
			}
			for i := range records {
				totals.addIfCounted(&records[i], scope(records[i].Scope))
			}
		}
	}
	return totals.Groups, nil
}

// addIfCounted adds r if it is a failed, unknown, held or dead event.
func (t *Totals) addIfCounted(r *lock.Record, s *Scope) {
	counted := []EventStatus{StatusFailed, StatusUnknown, StatusHeld, StatusDead}
	if slices.Contains(counted, s.status(r)) && !document.IsScope(r.Scope) {
		t.add(r, s, time.Now())
	}
}

func (svc *Service) sampleCensus(ctx context.Context) (census Census, _ error) {
	var totals Totals
	scope := svc.scopeCache()
	census.Retries = map[string]Retries{}
	visit := func(r *lock.Record) {
		totals.addIfCounted(r, scope(r.Scope))
		census.addRetry(r, scope(r.Scope))
	}
	for _, state := range slices.Concat(countedStates, []lock.State{lock.StateRunning, lock.StateAccepted}) {
		grouped := slices.Contains(countedStates, state)
		limit := underwaySample
		if grouped {
			limit = censusSample
		}
		sampled, err := svc.sample(ctx, state, limit, visit)
		if err != nil {
			return Census{}, err
		}
		if grouped {
			census.Sampled = append(census.Sampled, sampled...)
		}
		for _, scope := range sampled {
			retries := census.Retries[scope]
			retries.Incomplete = true
			census.Retries[scope] = retries
		}
	}
	census.Groups = totals.Groups
	census.Large = len(census.Sampled) > 0
	return census, nil
}

// sample visits the records in a state, but skips the rest of a scope whenever a page of limit
// records ends within it. It returns those scopes.
func (svc *Service) sample(ctx context.Context, state lock.State, limit int, visit func(*lock.Record)) (incomplete []string, _ error) {
	var after lock.Cursor
	for {
		found, err := svc.Catalog.List(ctx, lock.Filter{Namespace: svc.Namespace, State: state}, after, limit)
		if err != nil {
			return nil, err
		}
		for i := range found {
			visit(&found[i])
		}
		if len(found) < limit {
			return incomplete, nil
		}
		after.Scope = found[len(found)-1].Scope
		for i := range after.Digest {
			after.Digest[i] = 0xff
		}
		incomplete = append(incomplete, after.Scope)
	}
}
