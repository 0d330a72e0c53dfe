//go:build integration

package redisstore_test

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/store/redisstore"
	"oncegate/lock/store/storetest"
)

// A move is the migration of a slot from one node to another.
type move struct {
	t              *testing.T
	slot           int
	source, target *redis.Client
}

// beginMove starts migrating the slot of c's record, without moving any keys yet.
func beginMove(t *testing.T, nodes []*testenv.RedisServer, c lock.Change) move {
	t.Helper()
	slot, err := raw(t, nodes[0].Addr).ClusterKeySlot(t.Context(), fmt.Sprintf("{%02x}", c.Next.Digest[0])).Result()
	if err != nil {
		t.Fatal(err)
	}
	from := int(slot) * 3 / 16384
	m := move{t, int(slot), raw(t, nodes[from].Addr), raw(t, nodes[(from+1)%3].Addr)}
	do(t, m.target, "CLUSTER", "SETSLOT", slot, "IMPORTING", m.id(m.source))
	do(t, m.source, "CLUSTER", "SETSLOT", slot, "MIGRATING", m.id(m.target))
	return m
}

func (m move) id(c *redis.Client) string {
	name, err := c.ClusterMyID(m.t.Context()).Result()
	if err != nil {
		m.t.Fatal(err)
	}
	return name
}

// left returns the keys that have not moved.
func (m move) left() []string {
	keys, err := m.source.ClusterGetKeysInSlot(m.t.Context(), m.slot, 100).Result()
	if err != nil {
		m.t.Fatal(err)
	}
	return keys
}

func (m move) migrate(key string) {
	host, port, _ := strings.Cut(m.target.Options().Addr, ":")
	do(m.t, m.source, "MIGRATE", host, port, key, 0, 5000, "REPLACE")
}

// end moves the remaining keys and completes the migration.
func (m move) end() {
	for _, key := range m.left() {
		m.migrate(key)
	}
	for _, c := range []*redis.Client{m.target, m.source} {
		do(m.t, c, "CLUSTER", "SETSLOT", m.slot, "NODE", m.id(m.target))
	}
}

// beginIn returns a change that claims a new event whose digest starts with the byte slot.
// That byte determines the record's cluster slot.
func beginIn(slot byte, name string) lock.Change {
	for n := 0; ; n++ {
		if c := storetest.Begin(name + strconv.Itoa(n)); c.Next.Digest[0] == slot {
			return c
		}
	}
}

// accepted converts c into a change that stores a due inbox event.
func accepted(c lock.Change) lock.Change {
	c.Next.State, c.Next.Flags, c.Next.Schedule.Due = lock.StateAccepted, lock.FlagAcknowledged, -time.Minute
	return c
}

// During a slot migration, calls may be redirected (ASK) or fail temporarily (TRYAGAIN), but
// must never return a wrong result.
func TestSlotMigration(t *testing.T) {
	nodes, _ := cluster(t)
	s := openWithCleanup(t, redisstore.Options{URL: "redis+cluster://" + nodes[0].Addr})
	old, c := beginIn(0, "old"), beginIn(0, "new")
	storetest.MustApply(t, s, old)
	m := beginMove(t, nodes, old)
	for moved := 0; ; moved++ {
		// The slot's keys are now split between the two nodes.
		results, err := s.Apply(t.Context(), []lock.Change{c})
		if err != nil && !errors.Is(err, lock.ErrUnavailable) || err == nil && !results[0].Applied(c) {
			t.Errorf("with %d keys moved: %+v, %v", moved, results, err)
		}
		got, err := s.Read(t.Context(), []lock.Key{old.Next.Key})
		if err != nil && !errors.Is(err, lock.ErrUnavailable) || err == nil && got[0].Version != old.Next.Version {
			t.Errorf("with %d keys moved, read %+v, %v", moved, got, err)
		}
		left := m.left()
		if len(left) == 0 {
			break
		}
		m.migrate(left[0])
	}
	m.end()
	applyWithRetry(t, s, c)
	applyWithRetry(t, s, storetest.Settle(old))
}

// An inbox event must survive a slot migration, whichever keys move first.
func TestInboxInAMovingSlot(t *testing.T) {
	nodes, _ := cluster(t)
	for i, c := range []struct {
		name  string
		first func(key string) bool
	}{
		{"no key", func(string) bool { return false }},
		{"the indexes", func(key string) bool { return strings.Contains(key, ":waiting/") }},
		{"all but the indexes", func(key string) bool { return !strings.Contains(key, ":waiting/") }},
		{"the counts", func(key string) bool { return strings.HasSuffix(key, "/backlog") }},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := openWithCleanup(t, redisstore.Options{URL: "redis+cluster://" + nodes[0].Addr, Prefix: fmt.Sprint("case", i, ":")})
			// Also store a running and an unknown claim, so that the slot's two claim
			// indexes exist. If they were missing, that alone would make Redis reject
			// apply.lua during the move.
			change, running, unknown := accepted(beginIn(byte(i), "e")), beginIn(byte(i), "running"), beginIn(byte(i), "unknown")
			unknown.Next.State = lock.StateUnknown
			storetest.MustApply(t, s, change, running, unknown)
			m := beginMove(t, nodes, change)
			for _, key := range m.left() {
				if c.first(key) {
					m.migrate(key)
				}
			}
			if _, err := s.Due(t.Context(), "shop", "stripe", 10); err != nil && !errors.Is(err, lock.ErrUnavailable) {
				t.Error(err)
			}
			begin := change
			begin.Expect, begin.Next.Version, begin.Next.State = change.Next.Version, lock.NewVersion(), lock.StateRunning
			begin.Next.Lease = begin.Next.Schedule.Due
			if _, err := s.Apply(t.Context(), []lock.Change{begin}); err != nil && !errors.Is(err, lock.ErrUnavailable) {
				t.Error(err)
			}
			m.end()
			if due, err := s.Due(t.Context(), "shop", "stripe", 10); len(due) != 1 || err != nil {
				t.Errorf("got %d due events, want 1 (error: %v)", len(due), err)
			}
			applyWithRetry(t, s, begin)
			all, err := s.Backlogs(t.Context(), "shop")
			if err != nil {
				t.Fatal(err)
			}
			if all["stripe"].Events != 1 {
				t.Errorf("the backlog has %d events, want 1", all["stripe"].Events)
			}
			if all["stripe"].Accepted != 0 {
				t.Errorf("the backlog has %d accepted events, want 0", all["stripe"].Accepted)
			}
		})
	}
}
