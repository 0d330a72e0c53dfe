//go:build integration

package redisstore_test

import (
	"testing"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/store/redisstore"
	"oncegate/lock/store/storetest"
)

func BenchmarkBeginAndSettle(b *testing.B) {
	storetest.Benchmark(b, func(b *testing.B) lock.Store {
		return open(b, redisstore.Options{URL: testenv.Redis(b, "appendfsync everysec").URL})
	}, testenv.Meter)
}
