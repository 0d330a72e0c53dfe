//go:build integration

package pglock_test

import (
	"testing"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/locktest"
	"oncegate/lock/pglock"
)

func BenchmarkBeginAndSettle(b *testing.B) {
	locktest.Benchmark(b, func(b *testing.B) lock.Store {
		p := servers.Postgres(b)
		return open(b, pglock.Options{URL: p.URL(p.Database(b))})
	}, testenv.Meter)
}

// BenchmarkDuplicate measures the store call for a duplicate delivery, which tries to create
// a claim that already exists.
func BenchmarkDuplicate(b *testing.B) {
	p := servers.Postgres(b)
	s := open(b, pglock.Options{URL: p.URL(p.Database(b))})
	defer s.Close()
	c := locktest.Begin("evt_1")
	locktest.MustApply(b, s, c)
	locktest.MustApply(b, s, locktest.Settle(c))
	for b.Loop() {
		if _, err := s.Apply(b.Context(), []lock.Change{locktest.Begin("evt_1")}); err != nil {
			b.Fatal(err)
		}
	}
}
