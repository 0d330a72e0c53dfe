//go:build integration

package pgstore_test

import (
	"testing"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/store/pgstore"
	"oncegate/lock/store/storetest"
)

func BenchmarkBeginAndSettle(b *testing.B) {
	storetest.Benchmark(b, func(b *testing.B) lock.Store {
		p := servers.Postgres(b)
		return open(b, pgstore.Options{URL: p.URL(p.Database(b))})
	}, testenv.Meter)
}

// BenchmarkDuplicate measures the store call for a duplicate delivery, which tries to create
// a claim that already exists.
func BenchmarkDuplicate(b *testing.B) {
	p := servers.Postgres(b)
	s := open(b, pgstore.Options{URL: p.URL(p.Database(b))})
	defer s.Close()
	c := storetest.Begin("evt_1")
	storetest.MustApply(b, s, c)
	storetest.MustApply(b, s, storetest.Settle(c))
	for b.Loop() {
		if _, err := s.Apply(b.Context(), []lock.Change{storetest.Begin("evt_1")}); err != nil {
			b.Fatal(err)
		}
	}
}
