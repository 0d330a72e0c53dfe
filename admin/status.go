package admin

import (
	"context"
	"fmt"
	"slices"
	"time"

	"oncegate/lock"
	"oncegate/telemetry/fleet"
)

// A Status describes the health of the store and the replicas.
type Status struct {
	Namespace       string          `json:"namespace"`                  // the store namespace
	Store           string          `json:"store"`                      // sqlite, postgres, mysql or redis
	StoreError      string          `json:"store_error,omitempty"`      // why the store cannot be used; omitted if it is healthy
	StoreUnreadable bool            `json:"store_unreadable,omitempty"` // the store could not even be read
	RoundTrip       float64         `json:"round_trip"`                 // how long the store took to list the replicas, in seconds
	AcceptedRisks   []string        `json:"accepted_risks,omitempty"`   // unsafe store settings that the configuration allows
	DeliveryLog     string          `json:"delivery_log"`               // where the delivery log is kept: shared, local (per replica) or none
	Replica         string          `json:"replica,omitempty"`          // the ID of the responding replica
	Replicas        []fleet.Replica `json:"replicas"`                   // replicas that are running, went missing in the last hour or have failures from the last day, newest first; only this one if the store is down
}

// Locations of the delivery log.
const (
	DeliveryLogShared = "shared"
	DeliveryLogLocal  = "local"
	DeliveryLogNone   = "none"
)

// DeliveryLogLocation reports whether the delivery log is shared, local or disabled.
func (svc *Service) DeliveryLogLocation() string {
	switch {
	case svc.DeliveryLog == nil:
		return DeliveryLogNone
	case svc.Settings().Store.Driver().LogPerReplica:
		return DeliveryLogLocal
	}
	return DeliveryLogShared
}

// statusTimeout is how long Status waits before it reports the store as unavailable.
const statusTimeout = 5 * time.Second

// Status returns the current health. It works even when the store is down, and is the one source of
// the store's health for operators.
func (svc *Service) Status(ctx context.Context) *Status {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	store, start := svc.Settings().Store, time.Now()
	replicas, err := svc.Shared().Replicas(ctx)
	s := &Status{
		Namespace: svc.Namespace, Store: store.Kind, AcceptedRisks: store.AcceptRisks, DeliveryLog: svc.DeliveryLogLocation(),
		RoundTrip: time.Since(start).Seconds(), Replicas: append([]fleet.Replica{}, replicas...),
	}
	s.StoreUnreadable = err != nil
	if err == nil {
		err = svc.findWriteError(ctx, replicas)
	}
	if err != nil {
		s.StoreError = err.Error()
		fleet.Excuse(s.Replicas)
	}
	if svc.Self != nil {
		self := svc.Self()
		s.Replica = self.ID
		if i := slices.IndexFunc(s.Replicas, func(r fleet.Replica) bool { return r.ID == self.ID }); i >= 0 {
			s.Replicas[i] = self
		} else {
			s.Replicas = slices.Insert(s.Replicas, 0, self)
		}
	}
	return s
}

// findWriteError returns why events cannot be recorded in a store that can be read, or nil. It also
// asks the other replicas' heartbeats, because a full store may reject only new events.
func (svc *Service) findWriteError(ctx context.Context, replicas []fleet.Replica) error {
	if svc.WriteError != nil {
		if err := svc.WriteError(); err != nil || svc.OwnWritesOnly {
			return err
		}
	}
	late := svc.Self == nil && len(replicas) > 0
	for i := range replicas {
		r := &replicas[i]
		if r.State == fleet.ReplicaUp && r.StoreUnusable && !svc.isSelf(r) {
			return fmt.Errorf("oncegate on %s cannot write to the store, or has found it unsafe; its log has the error", r.Host)
		}
		late = late && time.Since(r.LastSeen) > fleet.LateAfter
	}
	if late { // a replica that cannot save its heartbeat looks as if it had stopped
		return svc.Shared().TryWrite(ctx)
	}
	return nil
}

func (svc *Service) isSelf(r *fleet.Replica) bool { return svc.Self != nil && svc.Self().ID == r.ID }

// readableStatus is like [Service.Status], but returns an error if the replicas could not be listed.
func (svc *Service) readableStatus(ctx context.Context) (*Status, error) {
	s := svc.Status(ctx)
	if s.StoreUnreadable {
		return nil, fmt.Errorf("%w: %s", lock.ErrUnavailable, s.StoreError)
	}
	return s, nil
}

// Up returns the replicas that are running, or that were when the store last accepted a heartbeat.
func (s *Status) Up() []fleet.Replica {
	gone := func(r fleet.Replica) bool { return r.State != fleet.ReplicaUp && r.State != fleet.ReplicaUnknown }
	return slices.DeleteFunc(slices.Clone(s.Replicas), gone)
}

// Signals returns what the replicas have observed about each route, queue and job scope.
// Errors come from the store.
func (svc *Service) Signals(ctx context.Context) (map[string]fleet.Signals, error) {
	// Save this replica's latest observations, so that the read below includes them. Do not wait for
	// a store that is known to reject writes.
	writable := svc.WriteError == nil || svc.WriteError() == nil
	saved := svc.Tracker == nil || writable && svc.Tracker.Save(ctx, svc.Shared()) == nil
	c := svc.Settings()
	var names []string
	for _, r := range c.RoutesAndQueues() {
		names = append(names, r.Name)
	}
	for _, s := range c.Claims.Scopes {
		names = append(names, s.Name)
	}
	signals, err := svc.Shared().Signals(ctx, names)
	if err != nil {
		return nil, err
	}
	if !saved {
		svc.Tracker.AddUnsaved(signals)
	}
	for _, r := range c.RoutesAndQueues() {
		s := signals[r.Name]
		if s.Rejected, err = svc.withoutClaims(ctx, r.Scope, s.Rejected); err != nil {
			return nil, err
		}
		signals[r.Name] = s
	}
	return signals, nil
}

// withoutClaims removes the deliveries that a claim accounts for. During a store outage, oncegate
// cannot tell a new event from a duplicate of a finished one.
func (svc *Service) withoutClaims(ctx context.Context, scope string, all []fleet.RejectedDelivery) (rest []fleet.RejectedDelivery, _ error) {
	if len(all) == 0 {
		return nil, nil
	}
	keys := make([]lock.Key, len(all))
	for i, d := range all {
		keys[i] = lock.KeyOf(svc.Namespace, scope, d.Key)
	}
	claims, err := lock.ReadWithoutBodies(ctx, svc.Store, keys)
	if err != nil {
		return nil, err
	}
	for i, d := range all {
		claim := &claims[i]
		// The claim of a delivery that was forwarded during an outage does not record a crash.
		hiddenCrash := d.Crashed && claim.Cause == lock.CauseUnclaimed && claim.State != lock.StateDone
		if d.Permanent() || hiddenCrash || !claim.Exists() || claim.State == lock.StateTombstone {
			rest = append(rest, d)
		}
	}
	return rest, nil
}

// RejectedDeliveries returns the verified deliveries that were rejected and have not been
// accepted since, newest first. Errors come from the store.
func (svc *Service) RejectedDeliveries(ctx context.Context) ([]fleet.RejectedDelivery, error) {
	signals, err := svc.Signals(ctx)
	all := []fleet.RejectedDelivery{}
	for _, r := range svc.Settings().Routes {
		all = append(all, signals[r.Name].Rejected...)
	}
	slices.SortFunc(all, func(a, b fleet.RejectedDelivery) int { return b.Last.Compare(a.Last) })
	return all, err
}
