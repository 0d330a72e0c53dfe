//go:build integration

package redisstore_test

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/store/redisstore"
	"oncegate/lock/store/storetest"
)

func TestValkey(t *testing.T) {
	storetest.Run(t, fixtures(testenv.Valkey(t)))
}

// If the server supports WAITAOF, replicas must write each change to disk. After a failover
// to an older server, the store must fall back to WAIT.
func TestReplicasOnDisk(t *testing.T) {
	primary := testenv.Valkey(t, "repl-diskless-sync-delay 0")
	host, port, err := net.SplitHostPort(primary.Addr)
	if err != nil {
		t.Fatal(err)
	}
	replica := testenv.Valkey(t, "replicaof "+host+" "+port)
	s := openWithCleanup(t, redisstore.Options{URL: primary.URL, Replicas: 1})
	apply := func(c lock.Change) error {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := s.Apply(ctx, []lock.Change{c})
		return err
	}
	testenv.Eventually(t, "a write is applied", func() bool { return apply(storetest.Begin("first")) == nil })

	t.Run("replica without appendonly", func(t *testing.T) {
		do(t, raw(t, replica.Addr), "CONFIG", "SET", "appendonly", "no")
		if err := apply(storetest.Begin("in memory")); !errors.Is(err, lock.ErrUnavailable) {
			t.Errorf("with a replica that keeps nothing on disk: %v", err)
		}
		do(t, raw(t, replica.Addr), "CONFIG", "SET", "appendonly", "yes")
		testenv.Eventually(t, "a write is applied", func() bool { return apply(storetest.Begin("on disk")) == nil })
	})
	t.Run("paused replica", func(t *testing.T) {
		replica.Pause(t)
		if err := apply(storetest.Begin("alone")); !errors.Is(err, lock.ErrUnavailable) {
			t.Errorf("Apply with a paused replica = %v, want ErrUnavailable", err)
		}
		replica.Resume(t)
		testenv.Eventually(t, "a write is applied", func() bool { return apply(storetest.Begin("followed")) == nil })
	})
	t.Run("failover to a server without WAITAOF", func(t *testing.T) {
		primary.Stop(t)
		file, err := os.OpenFile(filepath.Join(primary.Dir, "redis.conf"), os.O_APPEND|os.O_WRONLY, 0)
		if err != nil {
			t.Fatal(err)
		}
		_, err = file.WriteString("rename-command WAITAOF \"\"\n")
		if err := errors.Join(err, file.Close()); err != nil {
			t.Fatal(err)
		}
		primary.Start(t)
		testenv.Eventually(t, "a write is applied", func() bool { return apply(storetest.Begin("taken over")) == nil })
	})
}
