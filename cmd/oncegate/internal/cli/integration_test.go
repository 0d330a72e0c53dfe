//go:build integration

package cli

import (
	"errors"
	"log/slog"
	"os"
	"slices"
	"sync"
	"testing"

	"oncegate/cmd/oncegate/internal/stores"
	"oncegate/config"
	"oncegate/internal/testenv"
	"oncegate/lock/store/storecheck"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/fleet"
)

func init() {
	moveTargets["PostgreSQL"] = func(t *testing.T) config.Store {
		server := testServers.Postgres(t)
		return config.Store{Kind: "postgres", URL: server.URL(server.Database(t))}
	}
	moveTargets["MariaDB"] = func(t *testing.T) config.Store {
		server := testServers.MariaDB(t)
		return config.Store{Kind: "mysql", URL: server.URL(server.Database(t))}
	}
	moveTargets["Redis"] = func(t *testing.T) config.Store { return config.Store{Kind: "redis", URL: testenv.Redis(t).URL} }
}

// A store that is too small for an enforced route must be refused while the route is still observed.
func TestJoiningRefusesMariaDBsDefaultPacketForLargeBodies(t *testing.T) {
	route := &config.Route{Handling: config.HandleObserve}
	c := &config.Config{Store: moveTargets["MariaDB"](t), Routes: []*config.Route{route}}
	if err := checkSafety(t.Context(), c, true, true); err != nil {
		t.Errorf("with small bodies, got %v", err)
	}
	route.MaxBody = 25 << 20
	if _, isWeak := errors.AsType[storecheck.WeakError](checkSafety(t.Context(), c, true, true)); !isWeak {
		t.Error("with large bodies, the store was not refused as unsafe")
	}
}

func TestUndoLeavesTheInboxToTheOtherServers(t *testing.T) {
	store := moveTargets["Redis"](t)
	f := newUndoFixture(t)
	f.init("namespace: shop\nstore: {accept_risks: [acknowledged], url: '" + store.URL + "'}\n")
	backend, err := stores.New(store, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { backend.Close() })
	runOn := func(host string) {
		registry := fleet.Registry{Store: backend, Namespace: "shop"}
		member := fleet.NewMember(registry, fleet.MemberOptions{
			Host: host, Counter: &fleet.Counter{}, Log: slog.New(slog.DiscardHandler),
			Load:     func() fleet.Load { return fleet.Load{Modes: map[string]string{"stripe": "enforce"}} },
			Rejected: func() []deliverylog.RejectionSample { return nil },
		})
		var running sync.WaitGroup
		running.Go(func() { member.Run(t.Context()) })
		t.Cleanup(running.Wait)
		testenv.Eventually(t, "the replica is listed", func() bool {
			listed, _ := registry.Replicas(t.Context())
			return slices.Contains(hostNames(listed), host)
		})
	}
	own, _ := os.Hostname()
	runOn(own)
	f.do("undo --force", exitFailed, "inbox drain stripe")
	runOn("another-server")
	f.do("undo --force", exitOK, "still runs on another-server")
}
