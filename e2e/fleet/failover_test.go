//go:build integration

package fleet

import (
	"fmt"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"oncegate/internal/testenv"
)

// storeTimeout is short enough for calls to time out during a failover.
const storeTimeout = 5 * time.Second

// A pair is a PostgreSQL primary and its standby.
type pair struct {
	t                *testing.T
	primary, standby *testenv.PostgresServer
}

// newPair returns a pair, and a site whose three replicas know both servers.
func newPair(t *testing.T, primarySettings ...string) (pair, *site) {
	primary := testenv.Postgres(t, primarySettings...)
	standby := primary.Standby(t)
	settings := fmt.Sprintf("store_timeout: %v\nstore: %s", storeTimeout, primary.FailoverURL(standby, "postgres"))
	return pair{t, primary, standby}, newSite(t, 3, settings)
}

// disconnect stops the replication.
func (p pair) disconnect() {
	p.standby.Exec(p.t, "postgres", "ALTER SYSTEM SET primary_conninfo = ''")
	p.standby.Exec(p.t, "postgres", "SELECT pg_reload_conf()")
	db := connect(p.t, "pgx", p.primary.URL("postgres"))
	testenv.Eventually(p.t, "the standby disconnects", func() bool { return number(p.t, db, "SELECT count(*) FROM pg_stat_replication") == 0 })
}

func (p pair) promote() { p.standby.Exec(p.t, "postgres", "SELECT pg_promote()") }

func TestPromotingASynchronousStandbyLosesNothing(t *testing.T) {
	t.Parallel()
	for name, beforeCrash := range map[string]func(pair){
		"connected": func(pair) {},
		"commits time out": func(p pair) {
			p.disconnect()
			time.Sleep(2 * storeTimeout)
		},
		"commits are canceled": func(p pair) {
			p.disconnect()
			for end := time.Now().Add(storeTimeout); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
				p.primary.Exec(p.t, "postgres", "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'")
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p, s := newPair(t, "synchronous_standby_names=*")
			s.underTraffic(func() {
				beforeCrash(p)
				p.primary.Kill(t)
				p.promote()
			})
			s.wantEachEventOnce()
			s.wantNoLoss()
		})
	}
}

func TestCleanFailoverIsNotReported(t *testing.T) {
	t.Parallel()
	p, s := newPair(t)
	s.underTraffic(func() {
		p.primary.Stop(t) // sends its remaining commits to the standby
		p.promote()
		// The old primary, which comes first in the URL, returns as a standby.
		if err := os.WriteFile(p.primary.Dir+"/data/standby.signal", nil, 0o644); err != nil {
			t.Fatal(err)
		}
		p.primary.Start(t)
	})
	s.wantEachEventOnce()
	s.wantNoLoss()
}

func TestPromotingALaggingStandbyIsReportedOnce(t *testing.T) {
	t.Parallel()
	p, s := newPair(t)
	s.underTraffic(func() {
		p.disconnect()
		s.awaitRuns(150)
		p.primary.Kill(t)
		p.promote()
	})
	notifications := func() int { return s.channel.Hits(`"kind":"data_loss"`) }
	testenv.Eventually(t, "the loss is exported", func() bool { return s.replicas[0].Metric(t, "oncegate_warning", "kind=data_loss") == 1 })
	warning := s.loss()
	t.Log(warning)
	if !strings.Contains(warning, "between") {
		t.Errorf("status warns %q, want the period of the loss", warning)
	}
	testenv.Eventually(t, "the loss is notified", func() bool { return notifications() > 0 })
	// A message is sent again if its replica stops before the channel has responded.
	messages := s.channel.Requests()
	received := messages[len(messages)-1].At
	db := connect(t, "pgx", p.standby.URL("postgres"))
	testenv.Eventually(t, "the notification is recorded", func() bool {
		const saved = "SELECT extract(epoch FROM written_at) * 1000 FROM oncegate_claims WHERE key_text = 'notifications'"
		return int64(number(t, db, saved)) > received.UnixMilli()
	})

	s.rollOut(2)
	s.send(5)
	time.Sleep(45 * time.Second) // lets a new replica take over the notifications
	if got := s.loss(); got != warning {
		t.Errorf("after a rollout, status warns %q, want %q", got, warning)
	}
	if n := notifications(); n != 1 {
		t.Errorf("got %d notifications, want 1", n)
	}
}

func TestKillingARedisClusterPrimaryLosesNothing(t *testing.T) {
	t.Parallel()
	primaries := redisCluster(t)
	url := "redis+cluster://" + primaries[0].Addr + "?addr=" + primaries[1].Addr
	s := newSite(t, 3, fmt.Sprintf("store_timeout: %v\nstore: {url: %q, replicas: 1}", storeTimeout, url))
	s.underTraffic(func() { primaries[0].Kill(t) })
	s.wantEachEventOnce()
	s.wantNoLoss()
}

// redisCluster starts three primaries with two replicas each, and returns the primaries.
func redisCluster(t *testing.T) []*testenv.RedisServer {
	const slots, shards = 16384, 3
	ctx := t.Context()
	var nodes []*testenv.RedisServer
	var clients []*redis.Client
	do := func(node int, args ...any) {
		if err := clients[node].Do(ctx, args...).Err(); err != nil {
			t.Fatalf("%v: %v", args, err)
		}
	}
	for i := range 3 * shards {
		bus := testenv.Port(t)
		node := testenv.Redis(t, "cluster-enabled yes", "cluster-node-timeout 5000", "repl-diskless-sync-delay 0", fmt.Sprint("cluster-port ", bus))
		client := redis.NewClient(&redis.Options{Addr: node.Addr})
		t.Cleanup(func() { client.Close() })
		nodes = append(nodes, node)
		clients = append(clients, client)
		if i < shards {
			do(i, "CLUSTER", "ADDSLOTSRANGE", i*slots/shards, (i+1)*slots/shards-1)
			do(i, "CLUSTER", "SET-CONFIG-EPOCH", i+1)
		}
		host, port, _ := net.SplitHostPort(node.Addr)
		for earlier := range i {
			do(earlier, "CLUSTER", "MEET", host, port, bus)
		}
	}
	for i, replica := range clients[shards:] {
		primary := clients[i%shards].ClusterMyID(ctx).Val()
		testenv.Eventually(t, "the replica knows its primary", func() bool { return replica.ClusterReplicate(ctx, primary).Err() == nil })
		testenv.Eventually(t, "the replica is in sync", func() bool { return strings.Contains(replica.Info(ctx).Val(), "master_link_status:up") })
	}
	for _, client := range clients {
		testenv.Eventually(t, "the node knows the whole cluster", func() bool {
			replicas := strings.Count(client.ClusterNodes(ctx).Val(), "slave")
			return replicas == 2*shards && strings.Contains(client.ClusterInfo(ctx).Val(), "cluster_state:ok")
		})
	}
	return nodes[:shards]
}
