package fleet_test

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/lock"
	"oncegate/lock/store/memstore"
	"oncegate/lock/store/storetest"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/fleet"
	"oncegate/telemetry/outcome"
)

type replica struct {
	*fleet.Member
	counter fleet.Counter
	kill    func()
}

func start(t *testing.T, store lock.Store, host string) *replica {
	r := &replica{}
	r.Member = fleet.NewMember(fleet.Registry{Store: store, Namespace: "shop"}, fleet.MemberOptions{
		Host: host, Counter: &r.counter, Log: slog.New(slog.DiscardHandler),
		Load: func() fleet.Load { return fleet.Load{} },
		Rejected: func() []deliverylog.RejectionSample {
			return slices.Repeat([]deliverylog.RejectionSample{{At: time.Now(), Detail: host}}, 9)
		},
	})
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { r.Run(ctx) })
	r.kill = func() { cancel(); running.Wait() }
	t.Cleanup(r.kill)
	synctest.Wait()
	return r
}

var replay = outcome.Report{Route: "stripe", Result: outcome.Replay, Duplicate: true, Age: time.Hour}

// Each delivery counts once, even if writes are lost or delayed, or their replies are lost.
func TestCountsAreExact(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(55 * time.Minute) // make the test cross an hour boundary
		store, began := memstore.New(), time.Now()
		var replicas []*replica
		for seed := range uint64(3) {
			replicas = append(replicas, start(t, storetest.NewFlaky(store, storetest.Seeded(seed, 0.2)), "pod"))
		}
		for i := range 600 {
			replicas[i%3].counter.Count(&replay)
			time.Sleep(time.Second)
		}
		time.Sleep(5 * time.Minute)
		hours, err := fleet.Registry{Store: store, Namespace: "shop"}.Hours(t.Context(), began, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		var sum fleet.Counts
		for _, h := range hours {
			sum.Add(new(h.Routes["stripe"]))
		}
		if len(hours) != 2 {
			t.Errorf("got %d hours, want 2", len(hours))
		}
		if sum.Results["replay"] != 600 {
			t.Errorf("counted %d replays, want 600", sum.Results["replay"])
		}
		if sum.Late != 600 {
			t.Errorf("counted %d late deliveries, want 600", sum.Late)
		}
		if sum.Effects[fleet.Stopped] != 600 {
			t.Errorf("counted %d stopped deliveries, want 600", sum.Effects[fleet.Stopped])
		}
	})
}

func TestNeededRetryIsNoLateDuplicate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, memstore.New(), "pod")
		retry := outcome.Report{Route: "stripe", Result: outcome.Fresh, Duplicate: true, Age: time.Hour}
		r.counter.Count(&retry)
		retry.SecondRun = true
		r.counter.Count(&retry)
		r.counter.Count(&replay)
		hours, err := r.Hours(t.Context(), time.Now(), time.Now())
		if err != nil {
			t.Fatal(err)
		}
		if got := hours[0].Routes["stripe"].Late; got != 1 {
			t.Errorf("counted %d late duplicates, want only the replay", got)
		}
	})
}

func TestOwnCountsAreSeenAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, storetest.NewFlaky(memstore.New(), storetest.Seeded(1, 0.2)), "pod")
		for n := range int64(200) {
			r.counter.Count(&replay)
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			if hours, err := r.Hours(ctx, time.Now(), time.Now()); err == nil && hours[0].Routes["stripe"].Results["replay"] != n+1 {
				t.Errorf("after %d deliveries: %+v", n+1, hours)
			}
			cancel()
			time.Sleep(2 * time.Second)
		}
	})
}

func TestReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New()
		start(t, store, fleet.ReplicaUp)
		start(t, store, fleet.ReplicaMissing).kill()
		stopped := start(t, store, fleet.ReplicaStopped)
		stopped.kill()
		if err := stopped.Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		replicas, err := fleet.Registry{Store: store, Namespace: "shop"}.Replicas(t.Context())
		if err != nil || len(replicas) != 3 {
			t.Fatalf("Replicas = %+v, %v; want three", replicas, err)
		}
		for _, r := range replicas {
			if r.State != r.Host {
				t.Errorf("state = %q, want %q", r.State, r.Host)
			}
			if len(r.Rejected) != 1 || r.Rejected[0].Detail != r.Host {
				t.Errorf("rejections = %+v, want one with the detail %q", r.Rejected, r.Host)
			}
		}
	})
}

// A slowStore delays each call, and counts the calls that time out.
type slowStore struct {
	lock.Store
	latency, cut atomic.Int64
}

func (s *slowStore) wait(ctx context.Context) error {
	select {
	case <-time.After(time.Duration(s.latency.Load())):
	case <-ctx.Done():
		s.cut.Add(1)
	}
	return ctx.Err()
}

func (s *slowStore) Read(ctx context.Context, keys []lock.Key) ([]lock.Record, error) {
	if err := s.wait(ctx); err != nil {
		return nil, err
	}
	return s.Store.Read(ctx, keys)
}

func (s *slowStore) Apply(ctx context.Context, batch []lock.Change) ([]lock.Result, error) {
	if err := s.wait(ctx); err != nil {
		return nil, err
	}
	return s.Store.Apply(ctx, batch)
}

// After a one-day outage, the buffered counts reach a slow store without delaying the
// heartbeat.
func TestSlowStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, began := &slowStore{Store: memstore.New()}, time.Now()
		shared := fleet.Registry{Store: store.Store, Namespace: "shop"}
		store.latency.Store(int64(48 * time.Hour))
		r := start(t, store, "pod")
		for range 24 {
			r.counter.Count(&replay)
			time.Sleep(time.Hour)
		}
		store.latency.Store(int64(1300 * time.Millisecond))
		time.Sleep(20 * time.Second)
		store.cut.Store(0)
		for range 60 {
			if replicas, err := shared.Replicas(t.Context()); len(replicas) != 1 || replicas[0].State != fleet.ReplicaUp {
				t.Fatalf("Replicas = %+v, %v; want one that is up", replicas, err)
			}
			time.Sleep(5 * time.Second)
		}
		hours, err := shared.Hours(t.Context(), began, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		var sum fleet.Counts
		for _, h := range hours {
			sum.Add(new(h.Routes["stripe"]))
		}
		if sum.Results["replay"] != 24 {
			t.Errorf("%d deliveries were published, want 24", sum.Results["replay"])
		}
		if got := store.cut.Load(); got != 0 {
			t.Errorf("%d calls timed out, want 0", got)
		}
	})
}

func TestCountDoesNotAllocate(t *testing.T) {
	var c fleet.Counter
	if n := testing.AllocsPerRun(100, func() { c.Count(&replay) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func BenchmarkCount(b *testing.B) {
	var c fleet.Counter
	report := outcome.Report{Route: "stripe", Result: outcome.Replay, Duplicate: true, Tags: []string{"object=in_1", "type=invoice.paid"}}
	for b.Loop() {
		c.Count(&report)
	}
}
