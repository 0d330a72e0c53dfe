//go:build integration

package redisstore_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/store/redisstore"
	"oncegate/lock/store/storetest"
)

func do(t *testing.T, c *redis.Client, command ...any) {
	t.Helper()
	if err := c.Do(t.Context(), command...).Err(); err != nil {
		t.Fatalf("command %v: %v", command, err)
	}
}

func TestLostReplies(t *testing.T) {
	t.Run("one server", func(t *testing.T) {
		p := storetest.NewProxy(t, servers.Redis(t).Addr)
		storetest.LostReplies(t, openWithCleanup(t, redisstore.Options{URL: "redis://" + p.Addr, Prefix: "lost:"}), p)
	})
	t.Run("a cluster", func(t *testing.T) {
		node := testenv.Redis(t, "cluster-enabled yes", fmt.Sprint("cluster-port ", testenv.Port(t)))
		p := storetest.NewProxy(t, node.Addr)
		_, port, _ := strings.Cut(p.Addr, ":")
		admin := raw(t, node.Addr)
		do(t, admin, "CONFIG", "SET", "cluster-announce-ip", "127.0.0.1", "cluster-announce-port", port)
		do(t, admin, "CLUSTER", "ADDSLOTSRANGE", 0, 16383)
		testenv.Eventually(t, "the cluster is up", func() bool { return strings.Contains(admin.ClusterInfo(t.Context()).Val(), "cluster_state:ok") })
		storetest.LostReplies(t, openWithCleanup(t, redisstore.Options{URL: "redis+cluster://" + p.Addr}), p)
	})
	t.Run("a Sentinel set", func(t *testing.T) {
		p := storetest.NewProxy(t, testenv.Redis(t).Addr)
		host, port, _ := strings.Cut(p.Addr, ":")
		at := fmt.Sprintf("127.0.0.1:%d", testenv.Port(t))
		sentinel(t, at, host, port)
		storetest.LostReplies(t, openWithCleanup(t, redisstore.Options{URL: "redis+sentinel://" + at + "/0?master_name=main"}), p)
	})
}

func TestReadsDoNotStarveWrites(t *testing.T) {
	p := storetest.NewProxy(t, servers.Redis(t).Addr)
	storetest.ReadsDoNotStarveWrites(t, openWithCleanup(t, redisstore.Options{URL: "redis://" + p.Addr, Prefix: "starve:", Pool: 8}), p, 6)
}

func TestPoolLimitsTheConnections(t *testing.T) {
	for _, pool := range []int{2, 4, 8} {
		server := testenv.Redis(t)
		s := openWithCleanup(t, redisstore.Options{URL: server.URL, Pool: pool})
		var calls sync.WaitGroup
		for i := range 40 {
			calls.Go(func() {
				for n := range 20 {
					change := storetest.Begin(fmt.Sprint(i, "/", n))
					_, applyErr := s.Apply(t.Context(), []lock.Change{change})
					_, readErr := s.Read(t.Context(), []lock.Key{change.Next.Key})
					_, nowErr := s.Now(t.Context())
					if err := errors.Join(applyErr, readErr, nowErr); err != nil {
						t.Error(err)
					}
				}
			})
		}
		calls.Wait()
		others := strings.Count(raw(t, server.Addr).ClientList(t.Context()).Val(), "\n") - 1
		if others > pool {
			t.Errorf("a pool of %d has %d connections", pool, others)
		}
	}
}

// The store must resend its scripts after the server's script cache is flushed.
func TestNoScript(t *testing.T) {
	server := testenv.Redis(t)
	s := openWithCleanup(t, redisstore.Options{URL: server.URL})
	a, b := storetest.Begin("a"), storetest.Begin("b")
	storetest.MustApply(t, s, a)
	do(t, raw(t, server.Addr), "SCRIPT", "FLUSH")
	storetest.MustApply(t, s, storetest.Settle(a), b)
	do(t, raw(t, server.Addr), "SCRIPT", "FLUSH")
	got, err := s.Read(t.Context(), []lock.Key{a.Next.Key, b.Next.Key})
	if err != nil {
		t.Fatal(err)
	}
	if got[0].State != lock.StateDone {
		t.Fatalf("a is %s, want done", got[0].State)
	}
	if got[1].State != lock.StateRunning {
		t.Fatalf("b is %s, want running", got[1].State)
	}
}

// The store must recover from outages, including one at startup, without losing records.
func TestOutage(t *testing.T) {
	server := testenv.Redis(t)
	server.Stop(t)
	// After as many failed dials as the pool has places, go-redis dials only once a second.
	storetest.Outage(t, openWithCleanup(t, redisstore.Options{URL: server.URL, Pool: 16}), server)
}

// Writes must fail while the primary is demoted to a replica, and succeed again afterwards.
func TestReadOnly(t *testing.T) {
	server, other := testenv.Redis(t), testenv.Redis(t)
	s := openWithCleanup(t, redisstore.Options{URL: server.URL})
	storetest.MustApply(t, s, storetest.Begin("a"))
	host, port, err := net.SplitHostPort(other.Addr)
	if err != nil {
		t.Fatal(err)
	}
	do(t, raw(t, server.Addr), "REPLICAOF", host, port)
	if _, err := s.Apply(t.Context(), []lock.Change{storetest.Begin("b")}); !errors.Is(err, lock.ErrUnusable) {
		t.Fatal(err)
	}
	do(t, raw(t, server.Addr), "REPLICAOF", "NO", "ONE")
	storetest.MustApply(t, s, storetest.Begin("b"))
}

// With Options.Replicas set, a write succeeds only if a replica confirms it.
func TestReplicas(t *testing.T) {
	primary := testenv.Redis(t, "repl-diskless-sync-delay 0")
	host, port, err := net.SplitHostPort(primary.Addr)
	if err != nil {
		t.Fatal(err)
	}
	replica := testenv.Redis(t, "replicaof "+host+" "+port)
	enough := openWithCleanup(t, redisstore.Options{URL: primary.URL, Replicas: 1})
	testenv.Eventually(t, "the replica confirms a write", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := enough.Apply(ctx, []lock.Change{storetest.Begin("first")})
		if err != nil && !errors.Is(err, lock.ErrUnavailable) {
			t.Fatal(err)
		}
		return err == nil
	})
	c := storetest.Begin("e")
	storetest.MustApply(t, enough, c)
	if n, err := raw(t, replica.Addr).DBSize(t.Context()).Result(); err != nil || n < 2 {
		t.Errorf("the replica has %d keys; %v", n, err)
	}
	replica.Pause(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if _, err := enough.Apply(ctx, []lock.Change{storetest.Settle(c)}); !errors.Is(err, lock.ErrUnavailable) {
		t.Errorf("Apply with a paused replica = %v, want ErrUnavailable", err)
	}
	replica.Resume(t)
}

func TestStoreIsUnavailableWhilePasswordIsRejected(t *testing.T) {
	server := testenv.Redis(t)
	admin := raw(t, server.Addr)
	do(t, admin, "ACL", "SETUSER", "shop", "on", "~*", "+@all", "-config", ">p@ss/1")
	s := openWithCleanup(t, redisstore.Options{
		URL: "redis://shop:p%40ss%2F1@" + server.Addr,
	})
	storetest.MustApply(t, s, storetest.Begin("a"))
	do(t, admin, "ACL", "SETUSER", "shop", "<p@ss/1", ">zwei")
	do(t, admin, "CLIENT", "KILL", "USER", "shop")
	_, err := s.Apply(t.Context(), []lock.Change{storetest.Begin("b")})
	if !errors.Is(err, lock.ErrUnavailable) {
		t.Fatalf("Apply with the old password = %v, want ErrUnavailable", err)
	}
	if strings.Contains(err.Error(), "p@ss") || strings.Contains(err.Error(), "p%40ss") {
		t.Fatalf("the error contains the password: %v", err)
	}
	do(t, admin, "ACL", "SETUSER", "shop", ">p@ss/1")
	storetest.MustApply(t, s, storetest.Begin("b"))
	// This user may not run CONFIG GET.
	if got := storetest.Weaknesses(t, s); got != "fsync?" {
		t.Errorf("without CONFIG, Check reported %q, want fsync as unknown", got)
	}
}

// Other programs' keys are ignored, but foreign data under a record's key is an error.
func TestForeignKeys(t *testing.T) {
	server := testenv.Redis(t)
	admin := raw(t, server.Addr)
	do(t, admin, "SET", "oncegate:{00}:shop:stripe:not-a-digest", "x")
	do(t, admin, "SET", "somebody:else", "x")
	s := openWithCleanup(t, redisstore.Options{URL: server.URL})
	c := storetest.Begin("e")
	storetest.MustApply(t, s, c)
	got, err := s.List(t.Context(), lock.Filter{Namespace: "shop"}, lock.Cursor{}, 10)
	if err != nil || len(got) != 1 {
		t.Errorf("listed %d, %v", len(got), err)
	}
	for _, k := range admin.Keys(t.Context(), "oncegate:{*}:shop:stripe:*").Val() {
		do(t, admin, "SET", k, "nonsense")
	}
	if _, err := s.Read(t.Context(), []lock.Key{c.Next.Key}); !errors.Is(err, lock.ErrUnusable) {
		t.Errorf("Read of foreign data = %v, want ErrUnusable", err)
	}
	if _, err := s.Apply(t.Context(), []lock.Change{storetest.Settle(c)}); !errors.Is(err, lock.ErrUnusable) {
		t.Errorf("Apply on foreign data = %v, want ErrUnusable", err)
	}
}

// Records that are settled together must expire at different times, and never early.
func TestScatteredExpiry(t *testing.T) {
	server := testenv.Redis(t)
	s := openWithCleanup(t, redisstore.Options{URL: server.URL, Prefix: "scattered:"})
	var begins, settles []lock.Change
	for i := range 64 {
		begins = append(begins, storetest.Begin(fmt.Sprint("evt_", i)))
		settles = append(settles, storetest.Settle(begins[i]))
	}
	storetest.MustApply(t, s, begins...)
	storetest.MustApply(t, s, settles...)
	c, retention := raw(t, server.Addr), settles[0].Next.Retain
	minutes := map[time.Duration]bool{}
	for _, k := range records(t, c, "scattered:") {
		ttl, err := c.PTTL(t.Context(), k).Result()
		if err != nil {
			t.Fatal(err)
		}
		earliest, latest := retention-time.Minute, retention+retention/64+time.Second
		if ttl < earliest || ttl > latest {
			t.Fatalf("the record expires in %v, want %v to %v", ttl, earliest, latest)
		}
		minutes[ttl/(retention/64/8)] = true
	}
	if len(minutes) < 6 {
		t.Errorf("TTLs fall into only %d of 8 buckets", len(minutes))
	}
}

func chmod(t *testing.T, dir string, m os.FileMode) {
	t.Helper()
	if err := os.Chmod(dir, m); err != nil {
		t.Fatal(err)
	}
}
