package health_test

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"testing"
	"time"

	"oncegate/admin/health"
	"oncegate/config"
	"oncegate/lock"
	"oncegate/lock/document"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/fleet"
)

// A rosterCounter counts how often the list of replicas is read.
type rosterCounter struct {
	lock.Store
	reads int
}

func (c *rosterCounter) Read(ctx context.Context, keys []lock.Key) ([]lock.Record, error) {
	if slices.Contains(keys, lock.KeyOf("shop", document.Shared, "replicas")) {
		c.reads++
	}
	return c.Store.Read(ctx, keys)
}

func TestGatherListsTheReplicasOnce(t *testing.T) {
	withSite(t, func(s *site) {
		s.route.Handling = config.HandleInbox
		s.config.Queues = []*config.Queue{{Route: &config.Route{Name: "orders", Scope: "orders"}}}
		counter := &rosterCounter{Store: s}
		s.service.Store = counter
		health.Gather(s.t.Context(), s.service)
		if counter.reads != 1 {
			s.t.Errorf("the list of replicas was read %d times, want once", counter.reads)
		}
	})
}

func TestStoppedReplicaIsNotMistakenForOneWithAnotherStore(t *testing.T) {
	withSite(t, func(s *site) {
		m := fleet.NewMember(s.service.Shared(), fleet.MemberOptions{
			Counter: &fleet.Counter{}, Log: slog.New(slog.DiscardHandler),
			Load:     func() fleet.Load { return fleet.Load{} },
			Rejected: func() []deliverylog.RejectionSample { return nil },
		})
		s.service.Tracker.Add("stripe", &fleet.Signals{Stranger: fleet.Sighting{Replica: m.ID(), At: time.Now()}})
		s.want(health.Failing, health.KindUnshared)
		if err := errors.Join(m.Leave(s.t.Context()), m.Unlist(s.t.Context())); err != nil {
			s.t.Fatal(err)
		}
		s.want(health.Unconfirmed)
	})
}
