package sqlitelock_test

import (
	"path/filepath"
	"testing"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/locktest"
	"oncegate/lock/sqlitelock"
)

func BenchmarkBeginAndSettle(b *testing.B) {
	locktest.Benchmark(b, func(b *testing.B) lock.Store {
		return sqlitelock.Open(filepath.Join(b.TempDir(), "claims.db"), sqlitelock.Options{})
	}, testenv.Meter)
}

// BenchmarkRead measures the store call for a duplicate delivery.
func BenchmarkRead(b *testing.B) {
	s := sqlitelock.Open(filepath.Join(b.TempDir(), "claims.db"), sqlitelock.Options{})
	defer s.Close()
	c := locktest.Begin("evt_1")
	locktest.MustApply(b, s, c)
	locktest.MustApply(b, s, locktest.Settle(c))
	for b.Loop() {
		if _, err := s.Read(b.Context(), []lock.Key{c.Next.Key}); err != nil {
			b.Fatal(err)
		}
	}
}
