//go:build integration

package redislock_test

import (
	"testing"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/locktest"
	"oncegate/lock/redislock"
)

func BenchmarkBeginAndSettle(b *testing.B) {
	locktest.Benchmark(b, func(b *testing.B) lock.Store {
		return open(b, redislock.Options{URL: testenv.Redis(b, "appendfsync everysec").URL})
	}, testenv.Meter)
}
