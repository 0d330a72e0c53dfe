package sqlitestore_test

import (
	"path/filepath"
	"testing"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/store/sqlitestore"
	"oncegate/lock/store/storetest"
)

func BenchmarkBeginAndSettle(b *testing.B) {
	storetest.Benchmark(b, func(b *testing.B) lock.Store {
		return sqlitestore.Open(filepath.Join(b.TempDir(), "claims.db"), sqlitestore.Options{})
	}, testenv.Meter)
}

// BenchmarkRead measures the store call for a duplicate delivery.
func BenchmarkRead(b *testing.B) {
	s := sqlitestore.Open(filepath.Join(b.TempDir(), "claims.db"), sqlitestore.Options{})
	defer s.Close()
	c := storetest.Begin("evt_1")
	storetest.MustApply(b, s, c)
	storetest.MustApply(b, s, storetest.Settle(c))
	for b.Loop() {
		if _, err := s.Read(b.Context(), []lock.Key{c.Next.Key}); err != nil {
			b.Fatal(err)
		}
	}
}
