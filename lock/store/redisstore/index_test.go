//go:build integration

package redisstore_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/store/redisstore"
	"oncegate/lock/store/storetest"
)

// Routine calls must not scan the keys.
func TestRoutineCallsUseIndexes(t *testing.T) {
	server := testenv.Redis(t)
	s, admin := openWithCleanup(t, redisstore.Options{URL: server.URL}), raw(t, server.Addr)
	storetest.FillRoutine(t, s)
	do(t, admin, "CONFIG", "RESETSTAT")
	storetest.Routine(t, s)
	if stats := admin.Info(t.Context(), "commandstats").Val(); strings.Contains(stats, "cmdstat_scan") {
		t.Errorf("a call scanned the keys; command statistics:\n%s", stats)
	}
}

// Done claims leave the indexes immediately, and released claims leave when they expire.
func TestIndexesEmpty(t *testing.T) {
	server := testenv.Redis(t)
	s, admin := openWithCleanup(t, redisstore.Options{URL: server.URL}), raw(t, server.Addr)
	for _, states := range [][]lock.State{{lock.StateDone}, {lock.StateUnknown, lock.StateDone}, {lock.StateReleased}} {
		c := storetest.Begin(fmt.Sprintf("%d", states))
		storetest.MustApply(t, s, c)
		for _, state := range states {
			c = storetest.Settle(c)
			c.Next.State, c.Next.Retain = state, time.Millisecond
			storetest.MustApply(t, s, c)
		}
	}
	testenv.Eventually(t, "the database is empty", func() bool {
		if _, err := s.Purge(t.Context(), "shop", 10); err != nil {
			t.Fatal(err)
		}
		return admin.DBSize(t.Context()).Val() == 0
	})
}

// Some services charge for each command.
func TestSingleServerReadsOneIndex(t *testing.T) {
	server := testenv.Redis(t)
	s := openWithCleanup(t, redisstore.Options{URL: server.URL})
	for _, state := range []lock.State{lock.StateRunning, lock.StateUnknown, lock.StateReleased} {
		if _, err := s.List(t.Context(), lock.Filter{Namespace: "shop", State: state}, lock.Cursor{}, 10); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := s.Purge(t.Context(), "shop", 10); err != nil {
		t.Fatal(err)
	}
	stats := raw(t, server.Addr).Info(t.Context(), "commandstats").Val()
	for _, command := range []string{"smembers", "zrangebyscore", "zrange", "zremrangebyscore"} {
		if !strings.Contains(stats, "cmdstat_"+command+":calls=1,") {
			t.Errorf("want one call of %s, got:\n%s", command, stats)
		}
	}
}

// clusterOfOne starts a cluster whose only node serves every slot.
func clusterOfOne(t *testing.T) *testenv.RedisServer {
	node := testenv.Redis(t, "cluster-enabled yes", "cluster-announce-ip 127.0.0.1", fmt.Sprint("cluster-port ", testenv.Port(t)))
	admin := raw(t, node.Addr)
	do(t, admin, "CLUSTER", "ADDSLOTSRANGE", 0, 16383)
	testenv.Eventually(t, "the cluster is up", func() bool { return strings.Contains(admin.ClusterInfo(t.Context()).Val(), "cluster_state:ok") })
	return node
}

// Some services put a cluster behind a single address. Scripts are then limited to one slot.
func TestClusterBehindOneAddress(t *testing.T) {
	node := clusterOfOne(t)
	s := openWithCleanup(t, redisstore.Options{URL: node.URL})
	storetest.FillRoutine(t, s)
	storetest.Routine(t, s)

	reader := func() *redisstore.Store { return openWithCleanup(t, redisstore.Options{URL: node.URL}) }
	if due, err := reader().Due(t.Context(), "shop", "stripe", 10); len(due) != 1 || err != nil {
		t.Errorf("a new store found %d due events, want 1 (error: %v)", len(due), err)
	}
	if all, err := reader().Backlogs(t.Context(), "shop"); all["stripe"].Accepted != 1 || err != nil {
		t.Errorf("a new store reports the backlog %+v, want 1 event (error: %v)", all, err)
	}
}

func TestCountingDeadLettersSkipsTheDueIndex(t *testing.T) {
	server := testenv.Redis(t)
	s, admin := openWithCleanup(t, redisstore.Options{URL: server.URL}), raw(t, server.Addr)
	dead := accepted(storetest.Begin("e"))
	dead.Next.State = lock.StateDead
	dead.Next.Schedule.Due = lock.Never
	storetest.MustApply(t, s, dead)
	if all, err := s.Backlogs(t.Context(), "shop"); all["stripe"].Dead != 1 || err != nil {
		t.Fatalf("got the backlog %+v, want 1 dead letter (error: %v)", all, err)
	}
	if stats := admin.Info(t.Context(), "commandstats").Val(); strings.Contains(stats, "cmdstat_zrangebyscore:") {
		t.Errorf("the count looked for due events:\n%s", stats)
	}
}

func TestDeletedEventLeavesInboxIndex(t *testing.T) {
	server := testenv.Redis(t)
	s, admin := openWithCleanup(t, redisstore.Options{URL: server.URL}), raw(t, server.Addr)
	storetest.MustApply(t, s, accepted(storetest.Begin("e")))
	do(t, admin, "DEL", admin.Keys(t.Context(), "*:stripe:*").Val()[0])
	due, err := s.Due(t.Context(), "shop", "stripe", 10)
	if err != nil {
		t.Fatal(err)
	}
	if len(due) != 0 {
		t.Errorf("got %d due events, want 0", len(due))
	}
	if admin.DBSize(t.Context()).Val() != 0 {
		t.Errorf("the keys %v remain, want none", admin.Keys(t.Context(), "*").Val())
	}
}

func TestPagesOfAListingShareOneScan(t *testing.T) {
	const events = 300 // few enough for a single SCAN command
	server := testenv.Redis(t)
	s, admin := openWithCleanup(t, redisstore.Options{URL: server.URL}), raw(t, server.Addr)
	for i := range events {
		storetest.MustApply(t, s, storetest.Begin(fmt.Sprint(i)))
	}
	count := func() (n int) {
		for page, err := range lock.Pages(t.Context(), s, lock.Filter{Namespace: "shop"}, lock.Cursor{}, 50) {
			if err != nil {
				t.Fatal(err)
			}
			n += len(page)
		}
		return n
	}
	if got := count(); got != events {
		t.Errorf("got %d records, want %d", got, events)
	}
	if stats := admin.Info(t.Context(), "commandstats").Val(); !strings.Contains(stats, "cmdstat_scan:calls=1,") {
		t.Errorf("want one scan; command statistics:\n%s", stats)
	}
	storetest.MustApply(t, s, storetest.Begin("new"))
	if got := count(); got != events+1 {
		t.Errorf("the next listing has %d records, want %d", got, events+1)
	}
}
