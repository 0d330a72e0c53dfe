//go:build integration

package redisstore_test

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/store/redisstore"
	"oncegate/lock/store/storetest"
)

func TestReconnect(t *testing.T) {
	proxy := storetest.NewProxy(t, testenv.Redis(t).Addr)
	storetest.Reconnect(t, openWithCleanup(t, redisstore.Options{URL: "redis://" + proxy.Addr}), proxy)
}

// Only ErrUnusable starts the safety check that replaces the connections. With any other error,
// an inbox would keep asking the old primary for its events.
func TestADemotedPrimaryThatRefusesReadsIsUnusable(t *testing.T) {
	server := testenv.Redis(t, "replica-serve-stale-data no")
	s := openWithCleanup(t, redisstore.Options{URL: "redis://" + server.Addr})
	storetest.MustApply(t, s, storetest.Begin("before"))
	if err := raw(t, server.Addr).Do(t.Context(), "REPLICAOF", "127.0.0.1", testenv.Port(t)).Err(); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Due(t.Context(), "shop", "stripe", 1); !errors.Is(err, lock.ErrUnusable) {
		t.Errorf("Due returned %v, want ErrUnusable", err)
	}
}

func TestReconnectWithSentinelAndCluster(t *testing.T) {
	// Each function returns a primary, and the address at which a client can discover it.
	for url, start := range map[string]func(t *testing.T) (*testenv.RedisServer, string){
		"redis+sentinel://HOST?master_name=main&client_name=store": func(t *testing.T) (*testenv.RedisServer, string) {
			server := testenv.Redis(t)
			host, port, _ := net.SplitHostPort(server.Addr)
			at := fmt.Sprint("127.0.0.1:", testenv.Port(t))
			sentinel(t, at, host, port)
			return server, at
		},
		"redis+cluster://HOST?client_name=store": func(t *testing.T) (*testenv.RedisServer, string) {
			node := clusterOfOne(t)
			return node, node.Addr
		},
	} {
		scheme, _, _ := strings.Cut(url, ":")
		t.Run(scheme, func(t *testing.T) {
			server, at := start(t)
			host, admin := storetest.NewProxy(t, at), raw(t, server.Addr)
			s := openWithCleanup(t, redisstore.Options{URL: strings.Replace(url, "HOST", host.Addr, 1)})
			storetest.MustApply(t, s, storetest.Begin("before"))
			before := admin.ClientList(t.Context()).Val()
			if !strings.Contains(before, "name=store") {
				t.Fatalf("the store is not among the clients:\n%s", before)
			}

			s.Reconnect(t.Context())
			for client := range strings.Lines(before) {
				if id, _, _ := strings.Cut(client, " fd="); strings.Contains(client, "name=store") {
					testenv.Eventually(t, id+" is closed", func() bool { return !strings.Contains(admin.ClientList(t.Context()).Val(), id) })
				}
			}
			storetest.MustApply(t, s, storetest.Begin("after"))

			host.PointAt("127.0.0.1:1")
			s.Reconnect(t.Context())
			storetest.MustApply(t, s, storetest.Begin("while the URL's host is down"))
		})
	}
}

func TestReconnectKeepsConnectionsToAFullServer(t *testing.T) {
	server := testenv.Redis(t)
	s := openWithCleanup(t, redisstore.Options{URL: server.URL})
	storetest.MustApply(t, s, storetest.Begin("before"))
	do(t, raw(t, server.Addr), "CONFIG", "SET", "maxclients", 1)
	s.Reconnect(t.Context())
	storetest.MustApply(t, s, storetest.Begin("after"))
}
