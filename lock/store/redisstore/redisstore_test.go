//go:build integration

package redisstore_test

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"oncegate/internal/testenv"
	"oncegate/lock/store/redisstore"
	"oncegate/lock/store/storetest"
)

var servers testenv.Set

func TestMain(m *testing.M) { os.Exit(servers.Run(m)) }

func TestStore(t *testing.T) { storetest.Run(t, fixtures(servers.Redis(t))) }

// fixtures returns a function that creates conformance fixtures, each with its own key
// prefix.
func fixtures(server *testenv.RedisServer) func(testing.TB) storetest.Place {
	n := 0
	return func(testing.TB) storetest.Place {
		n++
		prefix := fmt.Sprintf("case[%d]*:", n)
		return storetest.Place{
			Open: func(t testing.TB) storetest.Store {
				return open(t, redisstore.Options{URL: server.URL, Prefix: prefix})
			},
			Pass:    func(t testing.TB, d time.Duration) { advanceTime(t, raw(t, server.Addr), prefix, d) },
			Stored:  func(t testing.TB) int { return len(records(t, raw(t, server.Addr), prefix)) },
			Upgrade: func(t testing.TB) { upgrade(t, raw(t, server.Addr), prefix) },
		}
	}
}

func open(t testing.TB, o redisstore.Options) *redisstore.Store {
	t.Helper()
	s, err := redisstore.Open(o)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func openWithCleanup(t *testing.T, o redisstore.Options) *redisstore.Store {
	t.Helper()
	s := open(t, o)
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s
}

// raw returns a client that bypasses the store.
func raw(t testing.TB, addr string) *redis.Client {
	t.Helper()
	c := redis.NewClient(&redis.Options{Addr: addr, DisableIdentity: true})
	t.Cleanup(func() { c.Close() })
	return c
}

// records returns the keys of the records with a prefix.
func records(t testing.TB, c *redis.Client, prefix string) (keys []string) {
	t.Helper()
	all, err := c.Keys(t.Context(), "*").Result()
	if err != nil {
		t.Fatal(err)
	}
	for _, k := range all {
		if rest, ours := strings.CutPrefix(k, prefix); ours && strings.Count(rest, ":") == 3 {
			keys = append(keys, k)
		}
	}
	return keys
}

// upgrade increases the format number of every record.
func upgrade(t testing.TB, c *redis.Client, prefix string) {
	t.Helper()
	for _, k := range records(t, c, prefix) {
		value, err := c.Get(t.Context(), k).Bytes()
		if err != nil {
			t.Fatal(err)
		}
		value[0]++
		if err := c.Set(t.Context(), k, value, 0).Err(); err != nil {
			t.Fatal(err)
		}
	}
}

// advanceTime simulates the passing of d by adjusting the timestamps and TTL of each record.
func advanceTime(t testing.TB, c *redis.Client, prefix string, d time.Duration) {
	t.Helper()
	const script = `
		local v, ttl = redis.call('GET', KEYS[1]), redis.call('PTTL', KEYS[1])
		local first, last, written = struct.unpack('<ddd', v, 2)
		redis.call('SET', KEYS[1], string.sub(v, 1, 1) .. struct.pack('<ddd', first - ARGV[1], last - ARGV[1], written - ARGV[1]) .. string.sub(v, 26))
		if ttl > 0 then redis.call('PEXPIRE', KEYS[1], string.format('%.0f', ttl - ARGV[1] / 1000)) end`
	for _, k := range records(t, c, prefix) {
		if err := c.Eval(t.Context(), script, []string{k}, d.Microseconds()).Err(); err != nil && !errors.Is(err, redis.Nil) {
			t.Fatal(err)
		}
	}
}
