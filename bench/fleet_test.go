//go:build integration

package bench

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/pglock"
	"oncegate/lock/redislock"
)

// fleets compares the throughput of many replicas on one store with that of two. Each
// replica is an in-process lock.Gate with its own batcher and connections.
func (c *comparison) fleets() {
	pg := postgres(c.t)
	pooled := testenv.PgBouncer(c.t, pg, "max_client_conn = 1000", "default_pool_size = 4").URL(pg.Database(c.t))
	c.fleet("PgBouncer", func() *openedStore {
		s, err := pglock.Open(pglock.Options{URL: pooled, Pool: 2, Mode: pglock.ModeExec})
		return keep(c.t, s, err)
	})
	cluster := redisCluster(c.t)
	c.fleet("Redis Cluster", func() *openedStore {
		s, err := redislock.Open(redislock.Options{URL: cluster, Pool: 2})
		return keep(c.t, s, err)
	})
}

// fleet compares 200 replicas with two replicas that have 32 concurrent callers each. The
// 200 are measured once with 32 callers each, and once with 64 callers in total, which
// leaves each replica too few writes to batch.
func (c *comparison) fleet(store string, open func() *openedStore) {
	const callers = 32 // per Gate
	gates := make([]*lock.Gate, 200)
	if short() {
		gates = gates[:8]
	}
	for i := range gates {
		gates[i] = open().gate
	}
	add := func(gates []*lock.Gate, callers int) *benchmark {
		fleet := &balancer{gates: gates}
		for range 3 * len(gates) { // open the connections
			if err := fleet.do(); err != nil {
				c.t.Fatal(err)
			}
		}
		name := fmt.Sprintf("%s, %d replicas, %d callers", store, len(gates), callers)
		return c.add(name, closedLoop(callers, func() (worker, error) { return fleet, nil }), nil)
	}
	two, busy, quiet := add(gates[:2], 2*callers), add(gates, len(gates)*callers), add(gates, 2*callers)
	c.measure()
	c.reportThroughput(two, busy, quiet)
	c.benchmarks = nil // the next store is measured separately
}

// A balancer distributes new events over its Gates in rotation.
type balancer struct {
	gates []*lock.Gate
	next  atomic.Int64
}

func (b *balancer) do() error {
	return once(b.gates[int(b.next.Add(1))%len(b.gates)], eventText("fleet", int(requests.Add(1))))
}

func (b *balancer) Close() error { return nil }

// redisCluster starts three primaries that sync each write, and returns their URL.
func redisCluster(t *testing.T) string {
	const slots = 16384
	nodes := make([]*redis.Client, 3)
	do := func(c *redis.Client, args ...any) {
		if err := c.Do(t.Context(), args...).Err(); err != nil {
			t.Fatalf("%v: %v", args, err)
		}
	}
	for i := range nodes {
		bus := testenv.Port(t)
		server := testenv.Redis(t, "cluster-enabled yes", fmt.Sprint("cluster-port ", bus))
		nodes[i] = redis.NewClient(&redis.Options{Addr: server.Addr, DisableIdentity: true})
		defer nodes[i].Close()
		do(nodes[i], "CLUSTER", "ADDSLOTSRANGE", i*slots/len(nodes), (i+1)*slots/len(nodes)-1)
		host, port, _ := strings.Cut(server.Addr, ":")
		for _, earlier := range nodes[:i] {
			do(earlier, "CLUSTER", "MEET", host, port, bus)
		}
	}
	start := time.Now()
	for _, node := range nodes {
		for !strings.Contains(node.ClusterInfo(t.Context()).Val(), "cluster_state:ok") {
			time.Sleep(50 * time.Millisecond)
			if time.Since(start) > time.Minute {
				t.Fatal("the Redis cluster did not form within a minute")
			}
		}
	}
	return "redis+cluster://" + nodes[0].Options().Addr
}
