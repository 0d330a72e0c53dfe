//go:build integration

package mysqllock_test

import (
	"testing"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/locktest"
	"oncegate/lock/mysqllock"
)

func BenchmarkBeginAndSettle(b *testing.B) {
	locktest.Benchmark(b, func(b *testing.B) lock.Store {
		server := servers.MariaDB(b)
		return open(b, mysqllock.Options{URL: server.URL(server.Database(b))})
	}, testenv.Meter)
}
