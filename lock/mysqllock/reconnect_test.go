//go:build integration

package mysqllock_test

import (
	"strings"
	"testing"

	"oncegate/lock/locktest"
	"oncegate/lock/mysqllock"
)

func TestReconnect(t *testing.T) {
	server := servers.MariaDB(t)
	proxy := locktest.NewProxy(t, server.Addr)
	url := strings.Replace(server.URL(server.Database(t)), server.Addr, proxy.Addr, 1)
	locktest.Reconnect(t, openWithCleanup(t, mysqllock.Options{URL: url}), proxy)
}
