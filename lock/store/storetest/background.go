package storetest

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/lock"
	"oncegate/lock/janitor"
)

// A BackgroundPlace is an empty test database for Background.
type BackgroundPlace struct {
	// Open returns a new, independent client of the database.
	Open func(t testing.TB) Store
	// Expire adds n expired copies of the only done record, in the same namespace.
	Expire func(t testing.TB, n int)
	// Stored counts the stored records, including expired ones.
	Stored func(t testing.TB) int
	// N is the number of expired records to create.
	N int
}

// Background tests purging a large backlog while new claims are being made. Only one of two
// replicas may purge, each step must finish within the server's statement timeout, and only
// expired records may be deleted.
func Background(t *testing.T, p BackgroundPlace) {
	at := &fixture{TB: t, s: open(t, Place{Open: p.Open})}
	at.applied(done(at.applied(begin("model")), "response"))
	p.Expire(t, p.N)
	live := at.applied(begin("live"))
	alone := claims(t, at.s, "alone", 100, nil)

	var mu sync.Mutex // guards errs
	var errs []error
	var purged [2]atomic.Int64
	sum := func() int { return int(purged[0].Load() + purged[1].Load()) }
	var ends []func()
	for i := range purged {
		s := open(t, Place{Open: p.Open})
		g := lock.NewGate(s, lock.Options{StoreTimeout: 10 * time.Second})
		j := janitor.Start(g, s, janitor.Options{
			Namespace: "suite",
			Purged:    func(n int) { purged[i].Add(int64(n)) },
			Failed: func(err error) {
				mu.Lock()
				defer mu.Unlock()
				errs = append(errs, err)
			},
		})
		ends = append(ends, func() {
			j.Close()
			if err := g.Close(context.WithoutCancel(t.Context())); err != nil {
				t.Error(err)
			}
		})
	}
	started, looked := time.Now(), time.Now()
	begun := 0
	// left returns the number of expired records that remain. It subtracts the records that
	// must stay: the "model" and "live" claims, the leader's lease, and the claims made to
	// measure latency.
	left := func() int { return p.Stored(t) - 3 - len(alone) - begun }
	beside := claims(t, at.s, "beside", 0, func() bool {
		if time.Since(looked) > 500*time.Millisecond {
			looked = time.Now()
			if left() == 0 || time.Since(started) > 3*time.Minute {
				return true
			}
		}
		begun++
		return false
	})
	took := time.Since(started)
	for _, end := range ends {
		end()
	}
	t.Logf("purged %d records in %v; begin and settle took %v (p50) and %v (p99) during the purge, and %v and %v before it",
		sum(), took.Round(time.Millisecond), quantile(beside, 0.5), quantile(beside, 0.99), quantile(alone, 0.5), quantile(alone, 0.99))

	if len(errs) > 0 {
		t.Errorf("%d errors, such as %v", len(errs), errs[0])
	}
	if purged[0].Load() > 0 && purged[1].Load() > 0 {
		t.Error("both replicas purged")
	}
	if n := left(); n != 0 {
		t.Errorf("%d unexpected records remain", n)
	}
	// A canceled purge step may delete records without reporting them.
	if n := sum(); n > p.N || n < p.N*9/10 {
		t.Errorf("the purge reported %d deleted records, want about %d", n, p.N)
	}
	if got := at.read(live.Key); got.Version != live.Version {
		t.Error("the purge deleted a running claim")
	}
}

// claims begins and settles at least n events, and continues until stop, if not nil, returns
// true. It runs at most 100 per second and returns the duration of each.
func claims(t *testing.T, s Store, name string, n int, stop func() bool) (took []time.Duration) {
	at := &fixture{TB: t, s: s}
	pace := time.Tick(10 * time.Millisecond)
	keepGoing := func() bool { return stop != nil && !stop() }
	for i := 0; i < n || keepGoing(); i++ {
		<-pace
		start := time.Now()
		at.applied(done(at.applied(begin(fmt.Sprint(name, i))), "response"))
		took = append(took, time.Since(start))
	}
	return took
}

func quantile(d []time.Duration, q float64) time.Duration {
	slices.Sort(d)
	return d[min(len(d)-1, int(q*float64(len(d))))].Round(time.Microsecond)
}
