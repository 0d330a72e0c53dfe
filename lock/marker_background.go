package lock

import (
	"context"
	"errors"
	"time"

	"oncegate/transaction"
)

// A MarkerReader asks the PHP agent for the state of the marker that t names. request is the
// event's stored request, or nil. The function must be safe for concurrent use.
type MarkerReader func(ctx context.Context, t *transaction.Ticket, request []byte) (*transaction.Outcome, error)

// pollMarkers reads the markers of claims that are in doubt, so that the claims are resolved
// without another delivery. If ctx ends or the PHP agent fails, the next call resumes after the
// last claim that was tried in that scope.
func (b *Background) pollMarkers(ctx context.Context) error {
	var errs []error
	for scope, p := range b.o.Policies {
		if p.ReadMarker == nil {
			continue
		}
		f := Filter{Namespace: b.o.Namespace, Scope: scope, State: StateUnknown}
		err := eachInDoubt(ctx, b.catalog, f, b.lastMarker[scope], func(r *Record) error {
			b.lastMarker[scope] = Cursor{Scope: r.Scope, Digest: r.Digest}
			return b.g.consultMarker(ctx, r.Key, p)
		})
		switch {
		case err == nil:
			delete(b.lastMarker, scope)
		case !errors.Is(err, errMarkerUnread):
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// errMarkerUnread means that a MarkerReader failed. It omits the cause, which the MarkerReader
// is expected to log.
var errMarkerUnread = errors.New("the marker could not be read")

// consultMarker reads the marker of a claim that is in doubt, and updates the claim if the
// marker shows how the attempt ended. The update is skipped if the claim changed in the
// meantime, so it never overwrites a later attempt.
func (g *Gate) consultMarker(ctx context.Context, key Key, p *Policy) error {
	r, err := g.readOne(key)
	if err != nil || r.State != StateUnknown || !r.InDoubt() || r.Newer() {
		return err
	}
	request, _ := Unseal(r.Request) // ReadMarker also works without the stored request
	o, err := p.ReadMarker(ctx, p.ticket(transaction.Query, &r), request)
	if err != nil {
		return errMarkerUnread
	}
	next, ok := p.resolvedByMarker(&r, o)
	if !ok {
		return nil
	}
	next.Version = r.Version
	applied, err := g.rewrite(ctx, &next)
	if applied {
		g.observe(Event{Kind: EventMarker, Scope: r.Scope, Key: r.Key, Text: r.Text, Attempt: r.Attempt, Transaction: o})
		g.wake(r.Digest)
	}
	return err
}

// resolvedByMarker returns the record that replaces the claim r, given the PHP agent's report o
// about its marker. It returns false if the report does not yet show how the attempt ended.
func (p *Policy) resolvedByMarker(r *Record, o *transaction.Outcome) (next Record, ok bool) {
	switch {
	case o.Result == transaction.Committed:
		next = witnessed(r, WitnessYes, p)
		next.Reason = ReasonCommitted
	case r.RunsUntil > 0:
		// The app may still be working, so a missing or partial marker is not final.
		return next, false
	case o.Result == transaction.Absent:
		next = witnessed(r, WitnessNo, p)
		next.Reason = ReasonRolledBack
	case o.Result == transaction.Partial:
		next = *r
		next.Reason = partialReason(o)
		next.endPartial()
		if next.Acknowledged() {
			next.Due = DueNow // so that an inbox worker picks up the event and applies OnUnknown
		}
	default:
		return next, false
	}
	next.Mark &^= MarkWitness
	return next, true
}

// pruneMargin is extra time for which expired markers are kept. It is a safety margin in case
// PruneAge misses a claim that changes state while the claims are being listed.
const pruneMargin = 24 * time.Hour

// PruneAge returns the age from which a scope's markers can be deleted. The result exceeds
// both retention and the age of every claim that is in doubt.
func PruneAge(ctx context.Context, c Catalog, namespace, scope string, retention time.Duration) (time.Duration, error) {
	var oldest time.Duration
	// List unknown claims both before and after running ones. A retry moves a claim between
	// those states, so a single listing of each could miss the claim.
	for _, state := range []State{StateUnknown, StateRunning, StateUnknown} {
		f := Filter{Namespace: namespace, Scope: scope, State: state}
		err := eachInDoubt(ctx, c, f, Cursor{}, func(r *Record) error {
			oldest = max(oldest, r.FirstSeen)
			return nil
		})
		if err != nil {
			return 0, err
		}
	}
	return retention + oldest + pruneMargin, nil
}

// eachInDoubt calls do for each claim after the cursor that matches f and is in doubt. The
// records passed to do may omit the stored request.
func eachInDoubt(ctx context.Context, c Catalog, f Filter, after Cursor, do func(*Record) error) error {
	const page = 256
	for {
		records, err := c.List(ctx, f, after, page)
		if err != nil {
			return err
		}
		for i := range records {
			r := &records[i]
			after = Cursor{Scope: r.Scope, Digest: r.Digest}
			if !r.InDoubt() {
				continue
			}
			if err := do(r); err != nil {
				return err
			}
		}
		if len(records) < page {
			return nil
		}
	}
}
