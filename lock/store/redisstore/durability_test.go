//go:build integration

package redisstore_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/store/redisstore"
	"oncegate/lock/store/storetest"
)

func TestCheck(t *testing.T) {
	for _, c := range []struct {
		directives []string
		want       string
	}{
		{nil, ""},
		{[]string{"maxmemory-policy allkeys-lru"}, "eviction"},
		{[]string{"maxmemory-policy volatile-ttl", "appendfsync everysec"}, "eviction fsync"},
		{[]string{"no-appendfsync-on-rewrite yes"}, "fsync"},
		{[]string{"appendonly no"}, "persistence"},
		{[]string{"appendonly no", "save 60 1"}, "persistence"},
	} {
		t.Run(strings.Join(c.directives, ", "), func(t *testing.T) {
			server := testenv.Redis(t, c.directives...)
			if got := storetest.Weaknesses(t, openWithCleanup(t, redisstore.Options{URL: server.URL})); got != c.want {
				t.Errorf("Check reported %q, want %q", got, c.want)
			}
		})
	}
}

// At maxmemory, new claims fail and existing records stay intact.
func TestFull(t *testing.T) {
	server := testenv.Redis(t, "maxmemory 3mb")
	s := openWithCleanup(t, redisstore.Options{URL: server.URL})
	first := storetest.Begin("first")
	storetest.MustApply(t, s, first)
	for i := 0; ; i++ {
		c := storetest.Begin(fmt.Sprint(i))
		c.Next.Request = make([]byte, 100<<10)
		_, err := s.Apply(t.Context(), []lock.Change{c})
		if err != nil {
			if !errors.Is(err, lock.ErrUnavailable) {
				t.Fatal(err)
			}
			break
		}
		if i > 100 {
			t.Fatal("the server never reached maxmemory")
		}
	}
	got, err := s.Read(t.Context(), []lock.Key{first.Next.Key})
	if err != nil || got[0].Version != first.Next.Version {
		t.Fatalf("Read on a full server = %+v, %v; want the first claim", got, err)
	}
	do(t, raw(t, server.Addr), "CONFIG", "SET", "maxmemory", "0")
	storetest.MustApply(t, s, storetest.Settle(first))
}

// If the inbox has filled the server's memory, workers must still be able to deliver events
// and free it.
func TestInboxDrainsAtMaxmemory(t *testing.T) {
	server := testenv.Redis(t)
	s := openWithCleanup(t, redisstore.Options{URL: server.URL})
	accept := storetest.Begin("stored")
	accept.Next.State, accept.Next.Flags, accept.Next.Schedule.Due = lock.StateAccepted, lock.FlagAcknowledged, lock.DueNow
	storetest.MustApply(t, s, accept)
	do(t, raw(t, server.Addr), "CONFIG", "SET", "maxmemory", "1")
	if _, err := s.Apply(t.Context(), []lock.Change{storetest.Begin("new")}); err == nil {
		t.Fatal("the server accepted a new claim despite maxmemory")
	}
	if due, err := s.Due(t.Context(), accept.Next.Namespace, accept.Next.Scope, 1); err != nil || len(due) != 1 {
		t.Fatalf("got %d due events, want 1 (error: %v)", len(due), err)
	}
	begin := lock.Change{Expect: accept.Next.Version, Next: accept.Next}
	begin.Next.State, begin.Next.Version = lock.StateRunning, lock.NewVersion()
	batch := []lock.Change{begin, storetest.Begin("new")}
	results, err := s.Apply(t.Context(), batch)
	if err != nil {
		t.Fatal(err)
	}
	if !results[0].Applied(begin) {
		t.Fatalf("the worker's begin was not applied: %+v", results[0])
	}
	if !errors.Is(results[1].Err, lock.ErrUnavailable) {
		t.Fatalf("the new event's error = %v, want ErrUnavailable", results[1].Err)
	}
	batch[0], batch[1] = storetest.Begin("new"), storetest.Begin("for a worker")
	batch[1].Drains = true
	results, err = s.Apply(t.Context(), batch)
	if err != nil {
		t.Fatal(err)
	}
	if results[0].Err == nil {
		t.Fatalf("the new event's result = %+v, want an error", results[0])
	}
	if !results[1].Applied(batch[1]) {
		t.Fatalf("the draining change was not applied: %+v", results[1])
	}
	settle := storetest.Settle(begin)
	settle.Next.Normalize()
	storetest.MustApply(t, s, settle)
}

// Without Options.Replicas, a failover can lose a claim, so a second attempt can begin (see
// docs/guides/stores.md). The first holder's settle must then be rejected.
func TestFailoverLosesUnreplicatedClaim(t *testing.T) {
	primary := testenv.Redis(t, "repl-diskless-sync-delay 0")
	link := storetest.NewProxy(t, primary.Addr)
	host, port, err := net.SplitHostPort(link.Addr)
	if err != nil {
		t.Fatal(err)
	}
	replica := testenv.Redis(t, "replicaof "+host+" "+port, "appendonly no")
	promoted := raw(t, replica.Addr)
	testenv.Eventually(t, "the replica is connected", func() bool {
		info, err := promoted.Info(t.Context(), "replication").Result()
		return err == nil && strings.Contains(info, "master_link_status:up")
	})
	link.Hold()
	first := storetest.Begin("e")
	storetest.MustApply(t, openWithCleanup(t, redisstore.Options{URL: primary.URL}), first)
	primary.Kill(t)
	do(t, promoted, "REPLICAOF", "NO", "ONE")
	s := openWithCleanup(t, redisstore.Options{URL: replica.URL})
	second := storetest.Begin("e")
	testenv.Eventually(t, "the second write is applied", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		results, err := s.Apply(ctx, []lock.Change{second})
		return err == nil && results[0].Applied(second)
	})
	results, err := s.Apply(t.Context(), []lock.Change{storetest.Settle(first)})
	if err != nil {
		t.Fatal(err)
	}
	if err := results[0].Err; err != nil {
		t.Fatalf("the first holder's settle: %v", err)
	}
	if got := results[0].Current.Token; got != second.Next.Token {
		t.Fatalf("token = %x, want the second holder's token %x", got, second.Next.Token)
	}
	storetest.MustApply(t, s, storetest.Settle(second))
	do(t, promoted, "FLUSHALL")
	got, err := s.Read(t.Context(), []lock.Key{second.Next.Key})
	if err != nil || got[0].Exists() {
		t.Fatalf("after FLUSHALL: %+v, %v", got, err)
	}
}
