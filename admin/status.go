package admin

import (
	"context"
	"slices"
	"time"

	"oncegate/telemetry/fleet"
)

// A Status says how the store and the replicas are.
type Status struct {
	Namespace    string          `json:"namespace"`               // which apps share these claims
	Store        string          `json:"store"`                   // sqlite, postgres, mysql or redis
	StoreError   string          `json:"store_error,omitempty"`   // why the store can't be used; absent where it can
	RoundTrip    float64         `json:"round_trip"`              // how long the store took to list the replicas, in seconds
	AcceptedWeak []string        `json:"accepted_weak,omitempty"` // weaknesses of the store that the configuration accepts
	Evidence     string          `json:"evidence"`                // shared by all replicas; local: each has its own; or none
	Replica      string          `json:"replica,omitempty"`       // the ID of the one that answers
	Replicas     []fleet.Replica `json:"replicas"`                // those of the last three days, the youngest first; without a store, this one alone
}

// Where evidence is kept.
const (
	EvidenceShared = "shared"
	EvidenceLocal  = "local"
	EvidenceNone   = "none"
)

// EvidencePlace says whose deliveries and decisions this service's evidence knows.
func (svc *Service) EvidencePlace() string {
	switch {
	case svc.Evidence == nil:
		return EvidenceNone
	case svc.Settings().Store.Kind == "redis":
		return EvidenceLocal
	}
	return EvidenceShared
}

// statusTime is how long the store has to answer before it counts as away.
const statusTime = 5 * time.Second

// Status says how things are, also while the store is away.
func (svc *Service) Status(ctx context.Context) *Status {
	ctx, cancel := context.WithTimeout(ctx, statusTime)
	defer cancel()
	store, start := svc.Settings().Store, time.Now()
	replicas, err := svc.Shared().Replicas(ctx)
	s := &Status{
		Namespace: svc.Namespace, Store: store.Kind, AcceptedWeak: store.AcceptWeak, Evidence: svc.EvidencePlace(),
		RoundTrip: time.Since(start).Seconds(), Replicas: append([]fleet.Replica{}, replicas...),
	}
	if err != nil {
		s.StoreError = err.Error()
	} else if svc.Fit != nil && !svc.Fit() {
		s.StoreError = "the store answers, and would not keep what it promises; `oncegate doctor` says why"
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

// Up returns the replicas that are.
func (s *Status) Up() []fleet.Replica {
	return slices.DeleteFunc(slices.Clone(s.Replicas), func(r fleet.Replica) bool { return r.State != fleet.ReplicaUp })
}

// A Change is something that happened to a replica.
type Change struct {
	At      time.Time `json:"at"`      // when; of one that went missing, when it was last seen
	What    string    `json:"what"`    // started, reloaded, stopped or missing
	Host    string    `json:"host"`    // the replica's host
	Version string    `json:"version"` // its version of oncegate
}

// mostChanges bounds the changes beside one event.
const mostChanges = 20

// changes are the last of what happened to replicas from five minutes before an event's
// first delivery until its claim last changed.
func changes(replicas []fleet.Replica, c *Claim) (all []Change) {
	for _, r := range replicas {
		add := func(at time.Time, what string) {
			if at.After(c.FirstSeen.Add(-5*time.Minute)) && at.Before(c.Changed.Add(fleet.Interval)) {
				all = append(all, Change{at, what, r.Host, r.Version})
			}
		}
		add(r.Started, "started")
		for _, at := range r.Reloads {
			add(at, "reloaded")
		}
		if r.State != fleet.ReplicaUp {
			add(r.LastSeen, r.State)
		}
	}
	slices.SortStableFunc(all, func(a, b Change) int { return a.At.Compare(b.At) })
	return all[max(0, len(all)-mostChanges):]
}
