//go:build integration

package pgstore_test

import (
	"fmt"
	"strings"
	"testing"

	"oncegate/lock/store/pgstore"
	"oncegate/lock/store/storetest"
)

func TestReconnect(t *testing.T) {
	server := servers.Postgres(t)
	addr := fmt.Sprint("127.0.0.1:", server.Port)
	proxy := storetest.NewProxy(t, addr)
	url := strings.Replace(server.URL(server.Database(t)), addr, proxy.Addr, 1)
	storetest.Reconnect(t, openWithCleanup(t, pgstore.Options{URL: url}), proxy)
}

func TestTimeoutDiscardsIdleConnections(t *testing.T) {
	t.Parallel()
	server := servers.Postgres(t)
	addr := fmt.Sprint("127.0.0.1:", server.Port)
	proxy := storetest.NewProxy(t, addr)
	url := strings.Replace(server.URL(server.Database(t)), addr, proxy.Addr, 1)
	storetest.SilentPool(t, openWithCleanup(t, pgstore.Options{URL: url}), proxy)
}
