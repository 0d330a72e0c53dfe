package fleet_test

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/lock"
	"oncegate/lock/store/memstore"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/fleet"
)

// A pod describes a replica for the tests of the list of replicas.
type pod struct {
	queue        fleet.Queue
	rejected     []deliverylog.RejectionSample
	endsAbruptly bool
}

// start runs the replica until kill is called or the test ends.
func (p pod) start(t *testing.T, store lock.Store) (m *fleet.Member, kill func()) {
	m = fleet.NewMember(fleet.Registry{Store: store, Namespace: "shop"}, fleet.MemberOptions{
		Counter: &fleet.Counter{}, Log: slog.New(slog.DiscardHandler), EndsAbruptly: p.endsAbruptly,
		Load:     func() fleet.Load { return fleet.Load{Queues: []fleet.Queue{p.queue}} },
		Rejected: func() []deliverylog.RejectionSample { return p.rejected },
	})
	ctx, cancel := context.WithCancel(t.Context())
	go m.Run(ctx)
	synctest.Wait()
	return m, func() {
		cancel()
		synctest.Wait()
	}
}

func isListed(t *testing.T, store lock.Store, m *fleet.Member) bool {
	t.Helper()
	replicas, err := fleet.Registry{Store: store, Namespace: "shop"}.Replicas(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return slices.ContainsFunc(replicas, func(r fleet.Replica) bool { return r.ID == m.ID() })
}

func TestReplicaStaysListedWhileItHasSomethingToReport(t *testing.T) {
	// The fake clock starts 22 hours later.
	yesterday := time.Date(1999, 12, 31, 2, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		pod    pod
		leaves bool
		listed time.Duration
	}{
		"killed":                        {pod{}, false, time.Hour},
		"ended with its container":      {pod{endsAbruptly: true}, false, 30 * time.Second},
		"killed after a dead letter":    {pod{queue: fleet.Queue{LastDead: yesterday}}, false, 2 * time.Hour},
		"stopped after a dead letter":   {pod{queue: fleet.Queue{LastDead: yesterday}}, true, 2 * time.Hour},
		"stopped after skipped records": {pod{queue: fleet.Queue{LastGap: yesterday}}, true, 2 * time.Hour},
		"stopped after deleted records": {pod{queue: fleet.Queue{LastDeleted: yesterday}}, true, 2 * time.Hour},
		"stopped after a rejection":     {pod{rejected: []deliverylog.RejectionSample{{At: yesterday}}}, true, 2 * time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := memstore.New()
				survivor, _ := pod{}.start(t, store)
				m, kill := c.pod.start(t, store)
				kill()
				if c.leaves {
					if err := errors.Join(m.Leave(t.Context()), m.Unlist(t.Context())); err != nil {
						t.Fatal(err)
					}
				}
				time.Sleep(c.listed - time.Second)
				if !isListed(t, store, m) {
					t.Errorf("the replica left the list in less than %v", c.listed)
				}
				time.Sleep(2 * time.Minute)
				if isListed(t, store, m) {
					t.Errorf("the replica is still listed after more than %v", c.listed)
				}
				if !isListed(t, store, survivor) {
					t.Error("the running replica is not listed")
				}
			})
		})
	}
}

func TestReplicaWithNothingToReportLeavesTheListWhenItStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New()
		m, kill := pod{}.start(t, store)
		kill()
		if err := errors.Join(m.Leave(t.Context()), m.Unlist(t.Context())); err != nil {
			t.Fatal(err)
		}
		if isListed(t, store, m) {
			t.Error("the stopped replica is listed")
		}
	})
}

// A keylessStore cannot decode heartbeats, like a replica that lacks a new encryption key.
type keylessStore struct{ lock.Store }

func (s keylessStore) Read(ctx context.Context, keys []lock.Key) ([]lock.Record, error) {
	records, err := s.Store.Read(ctx, keys)
	for i := range records {
		if records[i].Exists() && records[i].Text != "replicas" {
			records[i].Value = []byte("{")
		}
	}
	return records, err
}

func TestReplicaWithAnUnreadableHeartbeatStaysListed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New()
		m, _ := pod{}.start(t, store)
		pod{}.start(t, keylessStore{store})
		if !isListed(t, store, m) {
			t.Error("the running replica is not listed")
		}
	})
}

// A countingStore counts the records that are read.
type countingStore struct {
	lock.Store
	reads atomic.Int64
}

func (s *countingStore) Read(ctx context.Context, keys []lock.Key) ([]lock.Record, error) {
	s.reads.Add(int64(len(keys)))
	return s.Store.Read(ctx, keys)
}

func TestPruningSkipsMostRunningReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &countingStore{Store: memstore.New()}
		pod{}.start(t, store)
		time.Sleep(10 * time.Minute)
		alone := store.reads.Load()
		for range 30 {
			pod{}.start(t, store.Store)
			time.Sleep(2 * time.Second)
		}
		store.reads.Store(0)
		time.Sleep(10 * time.Minute)
		if got := store.reads.Load(); got > 2*alone {
			t.Errorf("a replica read %d records among 30 others, want about the %d that it read alone", got, alone)
		}
	})
}

// A recoveredStore is a store after an outage, which no write has reached yet.
type recoveredStore struct {
	lock.Store
	written atomic.Bool
}

func (s *recoveredStore) Apply(ctx context.Context, batch []lock.Change) ([]lock.Result, error) {
	s.written.Store(true)
	return s.Store.Apply(ctx, batch)
}

func TestFirstHeartbeatAfterAnOutageDoesNotReportIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &recoveredStore{Store: memstore.New()}
		registry := fleet.Registry{Store: store, Namespace: "shop"}
		go fleet.NewMember(registry, fleet.MemberOptions{
			Counter: &fleet.Counter{}, Log: slog.New(slog.DiscardHandler),
			Load:     func() fleet.Load { return fleet.Load{StoreUnusable: !store.written.Load()} },
			Rejected: func() []deliverylog.RejectionSample { return nil },
		}).Run(t.Context())
		synctest.Wait()

		replicas, err := registry.Replicas(t.Context())
		if err != nil || len(replicas) != 1 {
			t.Fatalf("got %d replicas and the error %v, want one replica", len(replicas), err)
		}
		if replicas[0].StoreUnusable {
			t.Error("the replica reports that it cannot write, although its heartbeat has shown that it can")
		}
	})
}
