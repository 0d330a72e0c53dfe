//go:build integration

package fleet

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// clusterOfOne starts a Redis Cluster whose only node has all slots.
func clusterOfOne(t *testing.T) *redis.Client {
	node := testenv.Redis(t, "cluster-enabled yes", "cluster-announce-ip 127.0.0.1", fmt.Sprint("cluster-port ", testenv.Port(t)))
	client := redis.NewClient(&redis.Options{Addr: node.Addr})
	t.Cleanup(func() { client.Close() })
	if err := client.ClusterAddSlotsRange(t.Context(), 0, 16383).Err(); err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, "the cluster is up", func() bool { return strings.Contains(client.ClusterInfo(t.Context()).Val(), "cluster_state:ok") })
	return client
}

// commands returns the number of commands that a server has run, including those of scripts.
func commands(t *testing.T, server *redis.Client) float64 {
	t.Helper()
	n, err := strconv.ParseFloat(server.InfoMap(t.Context(), "stats").Item("Stats", "total_commands_processed"), 64)
	if err != nil {
		t.Fatalf("INFO has no number of commands: %v", err)
	}
	return n
}

// idleOnCluster starts a replica with one route in the given mode, and returns its own cluster.
func idleOnCluster(t *testing.T, mode string) *redis.Client {
	cluster := clusterOfOne(t)
	app := harness.NewApp(t, testenv.Port(t), func(*harness.Request) harness.Reply { return harness.Reply{} })
	replica := binary.Serve(t, harness.Config{
		Upstream: app.URL,
		Top:      "namespace: shop\nstore: redis+cluster://" + cluster.Options().Addr,
		Routes:   harness.StripeRouteWith("mode: " + mode),
	})
	harness.WantSuccess(t, harness.Deliver(t, replica, harness.NewEvent(1)), "fresh", "accepted")
	testenv.Eventually(t, "the event reaches the app", func() bool { return len(app.Requests()) == 1 })
	return cluster
}

func TestEmptyInboxIsCheapOnRedisCluster(t *testing.T) {
	t.Parallel()
	direct, inbox := idleOnCluster(t, "enforce"), idleOnCluster(t, "inbox")
	time.Sleep(20 * time.Second)
	start := time.Now()
	directBefore, inboxBefore := commands(t, direct), commands(t, inbox)
	time.Sleep(time.Minute)
	without := (commands(t, direct) - directBefore) / time.Since(start).Seconds()
	with := (commands(t, inbox) - inboxBefore) / time.Since(start).Seconds()
	t.Logf("%.0f commands a second without an inbox, and %.0f with one", without, with)
	if added := with - without; added > 300 {
		t.Errorf("an empty inbox adds %.0f commands a second, want at most 300", added)
	}
}
