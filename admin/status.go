package admin

import (
	"context"
	"slices"
	"time"

	"oncegate/telemetry/fleet"
)

// A Status describes the health of the store and the replicas.
type Status struct {
	Namespace     string          `json:"namespace"`                // the store namespace
	Store         string          `json:"store"`                    // sqlite, postgres, mysql or redis
	StoreError    string          `json:"store_error,omitempty"`    // why the store cannot be used; omitted if it is healthy
	RoundTrip     float64         `json:"round_trip"`               // how long the store took to list the replicas, in seconds
	AcceptedRisks []string        `json:"accepted_risks,omitempty"` // unsafe store settings that the configuration allows
	DeliveryLog   string          `json:"delivery_log"`             // where the delivery log is kept: shared, local (per replica) or none
	Replica       string          `json:"replica,omitempty"`        // the ID of the responding replica
	Replicas      []fleet.Replica `json:"replicas"`                 // replicas seen in the last three days, newest first; only this one if the store is down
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
	case svc.Settings().Store.Kind == "redis":
		return DeliveryLogLocal
	}
	return DeliveryLogShared
}

// statusTimeout is how long Status waits before it reports the store as unavailable.
const statusTimeout = 5 * time.Second

// Status returns the current health. It works even when the store is down.
func (svc *Service) Status(ctx context.Context) *Status {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	store, start := svc.Settings().Store, time.Now()
	replicas, err := svc.Shared().Replicas(ctx)
	s := &Status{
		Namespace: svc.Namespace, Store: store.Kind, AcceptedRisks: store.AcceptRisks, DeliveryLog: svc.DeliveryLogLocation(),
		RoundTrip: time.Since(start).Seconds(), Replicas: append([]fleet.Replica{}, replicas...),
	}
	if err != nil {
		s.StoreError = err.Error()
	} else if svc.StoreSafe != nil && !svc.StoreSafe() {
		s.StoreError = "the store is reachable but failed its safety checks; run `oncegate doctor` for details"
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

// Up returns the replicas that are running.
func (s *Status) Up() []fleet.Replica {
	return slices.DeleteFunc(slices.Clone(s.Replicas), func(r fleet.Replica) bool { return r.State != fleet.ReplicaUp })
}
