//go:build integration

package redisstore_test

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/store/redisstore"
	"oncegate/lock/store/storetest"
)

// Resending an unreplicated change must keep failing on any connection, although the primary
// already has it.
func TestResendWaitsForReplicas(t *testing.T) {
	for name, start := range map[string]func(testing.TB, ...string) *testenv.RedisServer{
		"WAIT":    testenv.Redis,
		"WAITAOF": testenv.Valkey,
	} {
		t.Run(name, func(t *testing.T) {
			primary := start(t, "repl-diskless-sync-delay 0")
			host, port, err := net.SplitHostPort(primary.Addr)
			if err != nil {
				t.Fatal(err)
			}
			replica := start(t, "replicaof "+host+" "+port)
			s := openWithCleanup(t, redisstore.Options{URL: primary.URL, Replicas: 1})
			apply := func(s *redisstore.Store, c lock.Change) error {
				ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
				defer cancel()
				_, err := s.Apply(ctx, []lock.Change{c})
				return err
			}
			testenv.Eventually(t, "the first write is applied", func() bool { return apply(s, storetest.Begin("first")) == nil })
			replica.Pause(t)
			c := storetest.Begin("e")
			for _, where := range []string{"", ", again", ", on another connection"} {
				through := s
				if where == ", on another connection" {
					through = openWithCleanup(t, redisstore.Options{URL: primary.URL, Replicas: 1})
				}
				if err := apply(through, c); !errors.Is(err, lock.ErrUnavailable) {
					t.Errorf("sent%s: %v", where, err)
				}
			}
			storetest.Unreplicated(t, s)
			replica.Resume(t)
			testenv.Eventually(t, "the write is applied", func() bool { return apply(s, c) == nil })
		})
	}
}
