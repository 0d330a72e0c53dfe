//go:build integration

package redisstore_test

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/store/redisstore"
	"oncegate/lock/store/storetest"
)

// applyWithRetry resends a change until Apply succeeds, as a Gate does. The change must be
// applied, and the only allowed errors are ErrUnavailable and, from a replica, ErrUnusable.
func applyWithRetry(t *testing.T, s *redisstore.Store, c lock.Change) {
	t.Helper()
	testenv.Eventually(t, "the write is applied", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		results, err := s.Apply(ctx, []lock.Change{c})
		if err != nil && !errors.Is(err, lock.ErrUnavailable) && !errors.Is(err, lock.ErrUnusable) {
			t.Errorf("Apply(%s) = %v, want nil, ErrUnavailable or ErrUnusable", c.Next.Text, err)
		}
		if err == nil && !results[0].Applied(c) {
			t.Errorf("the change for %s was rejected: %+v", c.Next.Text, results[0])
		}
		return err == nil || t.Failed()
	})
}

// underLoad begins and settles events while disrupt runs, and then checks that all of them
// are done.
func underLoad(t *testing.T, s *redisstore.Store, name string, disrupt func()) {
	t.Helper()
	var wg sync.WaitGroup
	var mu sync.Mutex // guards keys
	var keys []lock.Key
	stop := make(chan struct{})
	for worker := range 8 {
		wg.Go(func() {
			for i := 0; ; i++ {
				select {
				case <-stop:
					return
				default:
				}
				c := storetest.Begin(fmt.Sprintf("%s %d %d", name, worker, i))
				applyWithRetry(t, s, c)
				applyWithRetry(t, s, storetest.Settle(c))
				mu.Lock()
				keys = append(keys, c.Next.Key)
				mu.Unlock()
			}
		})
	}
	count := func() int {
		mu.Lock()
		defer mu.Unlock()
		return len(keys)
	}
	testenv.Eventually(t, "the load has started", func() bool { return count() > 100 })
	disrupt()
	n := count()
	testenv.Eventually(t, "the load has resumed", func() bool { return count() > n+100 })
	close(stop)
	wg.Wait()
	got, err := s.Read(t.Context(), keys)
	if err != nil {
		t.Fatal(err)
	}
	forgotten := 0
	for _, r := range got {
		if r.State != lock.StateDone {
			forgotten++
		}
	}
	if forgotten > 0 {
		t.Errorf("%d of %d events were lost", forgotten, len(keys))
	}
}

func primary(t *testing.T, server *testenv.RedisServer) bool {
	t.Helper()
	info, err := raw(t, server.Addr).Info(t.Context(), "replication").Result()
	return err == nil && strings.Contains(info, "role:master")
}

// With Options.Replicas set, no event is lost when cluster nodes fail over under load.
func TestClusterFailover(t *testing.T) {
	primaries, replicas := cluster(t)
	url := "redis+cluster://" + primaries[1].Addr + "?addr=" + primaries[2].Addr
	s := openWithCleanup(t, redisstore.Options{URL: url, Replicas: 1})
	t.Run("manual failover", func(t *testing.T) {
		var since time.Time
		underLoad(t, s, "moved", func() {
			do(t, raw(t, replicas[0].Addr), "CLUSTER", "FAILOVER")
			testenv.Eventually(t, "the replica is promoted", func() bool { return primary(t, replicas[0]) })
			since = time.Now()
		})
		// The store must make go-redis look up the new primary promptly. By itself, go-redis
		// reloads the cluster's layout only once a minute.
		if took := time.Since(since); took > 40*time.Second {
			t.Errorf("it took %v to find the new primary", took)
		}
	})
	t.Run("primary crashes", func(t *testing.T) {
		replicaOfReplica := raw(t, replicas[0].Addr)
		testenv.Eventually(t, "the old primary is a replica", func() bool {
			info, err := replicaOfReplica.Info(t.Context(), "replication").Result()
			return err == nil && strings.Contains(info, "connected_slaves:1")
		})
		underLoad(t, s, "down", func() {
			replicas[0].Kill(t)
			testenv.Eventually(t, "the old primary is promoted", func() bool { return primary(t, primaries[0]) })
			testenv.Eventually(t, "the calls to every primary leave out the crashed one", func() bool {
				_, checkErr := s.Check(t.Context())
				_, countErr := s.Count(t.Context(), "shop")
				return checkErr == nil && countErr == nil
			})
			// Writes to the new primary cannot succeed until it has a replica again.
			replicas[0].Start(t)
		})
	})
}

// Redis rejects writes with MISCONF while it cannot save to disk. The store must report this
// and then recover.
func TestMisconf(t *testing.T) {
	server := testenv.Redis(t, "appendonly no", "save 3600 1000000")
	admin := raw(t, server.Addr)
	s := openWithCleanup(t, redisstore.Options{URL: server.URL})
	c := storetest.Begin("e")
	storetest.MustApply(t, s, c)
	save := func(works bool) {
		t.Helper()
		if err := admin.Do(t.Context(), "BGSAVE").Err(); err != nil {
			t.Fatal(err)
		}
		testenv.Eventually(t, "the snapshot has ended", func() bool {
			info, err := admin.Info(t.Context(), "persistence").Result()
			return err == nil && strings.Contains(info, "rdb_bgsave_in_progress:0") &&
				strings.Contains(info, "rdb_last_bgsave_status:ok") == works
		})
	}
	chmod(t, server.Dir, 0o500)
	save(false)
	if _, err := s.Apply(t.Context(), []lock.Change{storetest.Settle(c)}); !errors.Is(err, lock.ErrUnusable) {
		t.Errorf("Apply after a failed save = %v, want ErrUnusable", err)
	}
	got, err := s.Read(t.Context(), []lock.Key{c.Next.Key})
	if err != nil || got[0].Version != c.Next.Version {
		t.Errorf("read %+v, %v", got, err)
	}
	chmod(t, server.Dir, 0o700)
	save(true)
	storetest.MustApply(t, s, storetest.Settle(c))
}

// While a restarted server is loading its data, reads must fail instead of reporting records
// as missing.
func TestLoading(t *testing.T) {
	server := testenv.Redis(t, "key-load-delay 20000", "loading-process-events-interval-bytes 1024")
	s := openWithCleanup(t, redisstore.Options{URL: server.URL})
	events := make([]lock.Change, 100)
	for i := range events {
		events[i] = storetest.Settle(storetest.Begin(strconv.Itoa(i)))
		events[i].Expect = lock.None
	}
	storetest.MustApply(t, s, events...)
	admin := raw(t, server.Addr)
	do(t, admin, "BGREWRITEAOF") // key-load-delay slows down the loading of the rewritten file
	testenv.Eventually(t, "the rewrite has ended", func() bool {
		info, err := admin.Info(t.Context(), "persistence").Result()
		return err == nil && strings.Contains(info, "aof_rewrite_in_progress:0")
	})
	server.Kill(t)
	started := make(chan struct{})
	go func() {
		defer close(started)
		server.Start(t)
	}()
	loading := 0
	testenv.Eventually(t, "the last event can be read", func() bool {
		got, err := s.Read(t.Context(), []lock.Key{events[len(events)-1].Next.Key})
		switch {
		case err == nil && got[0].State != lock.StateDone:
			t.Fatalf("read %+v", got[0])
		case err != nil && !errors.Is(err, lock.ErrUnavailable):
			t.Fatal(err)
		case err != nil && strings.Contains(err.Error(), "LOADING"):
			loading++
		}
		return err == nil
	})
	<-started
	if loading == 0 {
		t.Error("the server never returned LOADING")
	}
	for _, c := range events {
		applyWithRetry(t, s, c)
	}
}
