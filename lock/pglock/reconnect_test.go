//go:build integration

package pglock_test

import (
	"fmt"
	"strings"
	"testing"

	"oncegate/lock/locktest"
	"oncegate/lock/pglock"
)

func TestReconnect(t *testing.T) {
	server := servers.Postgres(t)
	addr := fmt.Sprint("127.0.0.1:", server.Port)
	proxy := locktest.NewProxy(t, addr)
	url := strings.Replace(server.URL(server.Database(t)), addr, proxy.Addr, 1)
	locktest.Reconnect(t, openWithCleanup(t, pglock.Options{URL: url}), proxy)
}
