//go:build integration

package mysqlstore_test

import (
	"testing"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/store/mysqlstore"
	"oncegate/lock/store/storetest"
)

func BenchmarkBeginAndSettle(b *testing.B) {
	storetest.Benchmark(b, func(b *testing.B) lock.Store {
		server := servers.MariaDB(b)
		return open(b, mysqlstore.Options{URL: server.URL(server.Database(b))})
	}, testenv.Meter)
}
