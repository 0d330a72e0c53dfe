//go:build integration

package proxy_test

import (
	"testing"

	"github.com/redis/go-redis/v9"

	"oncegate/internal/testenv"
	"oncegate/lock/store/redisstore"
)

// If Redis is flushed during an attempt, the lost record is counted and the outcome is still
// saved.
func TestRedisFlushDuringAttempt(t *testing.T) {
	t.Run("FLUSHDB", func(t *testing.T) {
		server := testenv.Redis(t)
		s, err := redisstore.Open(redisstore.Options{URL: server.URL})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { s.Close() })
		f := newFixture(t, newApp(t), s, "store_timeout: 4s"+acmeRoute("key: {json: /id}\nwait: 20s\nlease: 6s"))
		arrived, release := f.app.hold(t)
		first := f.sendAsync(f.acme(`{"id":"e1"}`))
		<-arrived
		c := redis.NewClient(&redis.Options{Addr: server.Addr})
		defer c.Close()
		if err := c.FlushDB(t.Context()).Err(); err != nil {
			t.Fatal(err)
		}
		testenv.Eventually(t, "the lost record is counted", func() bool { return f.metric("oncegate_lost_records_total") == "1" })
		release()
		if resp := <-first; resp.status != 200 || resp.result != "fresh" {
			t.Errorf("got %d %q, want 200 fresh", resp.status, resp.result)
		}
		f.expect(f.acme(`{"id":"e1"}`), 200, "replay")
		f.wantHits(1)
	})
}
