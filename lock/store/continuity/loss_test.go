package continuity_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/lock"
	"oncegate/lock/document"
	"oncegate/lock/statetest"
	"oncegate/lock/store/continuity"
	"oncegate/lock/store/memstore"
	"oncegate/lock/store/storetest"
)

// A site has a store that can fail over, and a host whose replica keeps its state in dir.
type site struct {
	t     *testing.T
	store *memstore.Store
	dir   string
}

func withSite(t *testing.T, test func(*site)) {
	synctest.Test(t, func(t *testing.T) { test(&site{t, statetest.NewStore(t), t.TempDir()}) })
}

// run starts a replica, passes it to work, and stops it.
func (s *site) run(dir string, work func(*continuity.Guard)) {
	g := continuity.NewGuard(s.store, enforcing("a"), continuity.Options{
		Namespace: "shop", Dir: dir, Timeout: time.Second, Log: slog.New(slog.DiscardHandler), Restored: func() {},
	})
	defer g.Stop(s.t.Context())
	work(g)
}

// deliver increases the checkpoint through a replica that keeps its state in dir.
func (s *site) deliver(dir string) {
	s.run(dir, func(g *continuity.Guard) { s.must(accept(g, "event")) })
	// Give the local copies the simulated time.
	files, err := filepath.Glob(filepath.Join(dir, "checkpoint-*"))
	s.must(err)
	for _, file := range files {
		s.must(os.Chtimes(file, time.Now(), time.Now()))
	}
}

// failOver promotes a standby that is three minutes behind, and returns the time of its last write.
func (s *site) failOver() (copied time.Time) {
	ctx := s.t.Context()
	s.deliver(s.dir)
	copied = time.Now()
	standby := statetest.NewStore(s.t)
	records, err := s.store.Read(ctx, []lock.Key{lock.KeyOf("shop", document.Shared, "checkpoint")})
	s.must(err)
	_, err = standby.Apply(ctx, []lock.Change{{Next: records[0]}})
	s.must(err)
	for range 2 {
		time.Sleep(time.Minute)
		s.deliver(s.dir)
	}
	time.Sleep(time.Minute)
	s.store = standby
	return copied
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) want(want continuity.Loss) {
	s.t.Helper()
	got, err := continuity.RecentLoss(s.t.Context(), s.store, "shop")
	s.must(err)
	if !got.From.Equal(want.From) || !got.Detected.Equal(want.Detected) {
		s.t.Fatalf("loss = %+v, want %+v", got, want)
	}
}

func TestLossSurvivesARolloutAndExpiresAfterADay(t *testing.T) {
	withSite(t, func(s *site) {
		loss := continuity.Loss{From: s.failOver(), Detected: time.Now()}
		s.deliver(s.dir)
		time.Sleep(23 * time.Hour)
		s.deliver(s.t.TempDir())
		s.want(loss)
		time.Sleep(time.Hour)
		s.want(continuity.Loss{})
	})
}

func TestSecondLossExtendsThePeriodOnlyWithinADay(t *testing.T) {
	withSite(t, func(s *site) {
		first := s.failOver()
		s.failOver()
		s.deliver(s.dir)
		s.want(continuity.Loss{From: first, Detected: time.Now()})

		time.Sleep(24 * time.Hour)
		third := s.failOver()
		s.deliver(s.dir)
		s.want(continuity.Loss{From: third, Detected: time.Now()})
	})
}

func TestLossHasNoStartIfTheSurvivingCheckpointWasOverwritten(t *testing.T) {
	withSite(t, func(s *site) {
		s.failOver()
		s.deliver(s.t.TempDir())
		s.deliver(s.dir)
		s.want(continuity.Loss{Detected: time.Now()})
	})
}

func TestMissingRecordsCountAsOneLoss(t *testing.T) {
	withSite(t, func(s *site) {
		loss := continuity.Loss{Detected: time.Now()}
		for range 2 {
			s.run(s.dir, (*continuity.Guard).RecordMissing)
			s.want(loss)
			time.Sleep(time.Minute)
		}
	})
}

func TestAnnouncedRestoreIsNotReported(t *testing.T) {
	withSite(t, func(s *site) {
		s.failOver()
		_, err := continuity.HoldRestored(s.t.Context(), s.store, "shop")
		s.must(err)
		s.deliver(s.dir)
		s.want(continuity.Loss{})
	})
}

// empty deletes all records.
func (s *site) empty() {
	synctest.Wait()
	records, err := s.store.List(s.t.Context(), lock.Filter{Namespace: "shop"}, lock.Cursor{}, 100)
	s.must(err)
	for _, r := range records {
		s.store.Remove(r.Key)
	}
}

func TestReplicaThatOnlyReadTheCheckpointReportsAnEmptiedStore(t *testing.T) {
	withSite(t, func(s *site) {
		s.deliver(s.t.TempDir())
		s.run(s.dir, func(g *continuity.Guard) {
			s.must(g.Verify(s.t.Context()))
			s.empty()
			s.must(accept(g, "event"))
			loss := continuity.Loss{Detected: time.Now().Add(time.Second)}
			time.Sleep(time.Minute)
			s.want(loss)
		})
	})
}

func TestIdleReplicaReportsAnEmptiedStoreWhenItStops(t *testing.T) {
	withSite(t, func(s *site) {
		s.run(s.dir, func(g *continuity.Guard) {
			s.must(accept(g, "event"))
			time.Sleep(time.Minute)
			s.empty()
		})
		s.deliver(s.dir)
		s.want(continuity.Loss{Detected: time.Now()})
	})
}

func TestNewStoreIsNotReported(t *testing.T) {
	withSite(t, func(s *site) {
		s.deliver(s.dir)
		s.store = statetest.NewStore(s.t)
		s.deliver(s.dir)
		s.want(continuity.Loss{})
	})
}

func TestFailureToCreateTheCheckpointIsNotReported(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.inject(storetest.Each(storetest.NoFault, storetest.Before))
		g := f.replica(t.TempDir(), "a")
		f.want(g.Verify(t.Context()), storetest.ErrFault)
		f.want(accept(g, "event"), nil)
		time.Sleep(time.Minute)
		s := &site{t: t, store: f.mem}
		s.want(continuity.Loss{})
	})
}
