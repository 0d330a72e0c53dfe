//go:build integration

package mysqlstore_test

import (
	"strings"
	"testing"

	"oncegate/lock/store/mysqlstore"
	"oncegate/lock/store/storetest"
)

func TestReconnect(t *testing.T) {
	server := servers.MariaDB(t)
	proxy := storetest.NewProxy(t, server.Addr)
	url := strings.Replace(server.URL(server.Database(t)), server.Addr, proxy.Addr, 1)
	storetest.Reconnect(t, openWithCleanup(t, mysqlstore.Options{URL: url}), proxy)
}

func TestTimeoutDiscardsIdleConnections(t *testing.T) {
	t.Parallel()
	server := servers.MariaDB(t)
	proxy := storetest.NewProxy(t, server.Addr)
	url := strings.Replace(server.URL(server.Database(t)), server.Addr, proxy.Addr, 1)
	storetest.SilentPool(t, openWithCleanup(t, mysqlstore.Options{URL: url}), proxy)
}
