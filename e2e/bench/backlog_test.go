//go:build integration

package bench

import (
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"oncegate/internal/testenv"
)

// TestBacklog compares a large inbox backlog with a small one. It measures the time to find
// due events, and oncegate's memory after delivering the same number of events from each.
func TestBacklog(t *testing.T) {
	const poll = 256
	binary, app := build(t), app(t)
	for _, kind := range inboxStores {
		chosen := func(name string) bool { return strings.HasPrefix(strings.ToLower(kind), name) }
		if !slices.ContainsFunc(strings.Split(strings.ToLower(*scaleStores), ","), chosen) {
			continue
		}
		t.Run(kind, func(t *testing.T) {
			fixtures := [2]*inboxFixture{newInboxFixture(t, binary, app.addr, kind), newInboxFixture(t, binary, app.addr, kind)}
			for i, n := range []int{poll, *scale} {
				fixtures[i].Stop(t)
				fixtures[i].fill(t, n, time.Now().Add(-time.Minute))
			}
			if *scale > 100_000 {
				unix.Sync()
			}
			var took [2][]time.Duration
			for i := range 2 * *scaleSample {
				start := time.Now()
				if due, err := fixtures[i%2].store.Due(t.Context(), "bench", "now", poll); len(due) != poll {
					t.Fatalf("%d are due: %v", len(due), err)
				}
				took[i%2] = append(took[i%2], time.Since(start))
			}
			t.Logf("p50, p99 to find %d due events: small backlog %s; backlog of %d %s; ratios %s", poll, formatQuantiles(took[0]), *scale, formatQuantiles(took[1]), ratios(took[1], took[0]))

			delivered := *scale / 50
			fixtures[0].fill(t, delivered, time.Now())
			for _, f := range fixtures {
				f.Start(t)
				testenv.Eventually(t, "the events are delivered", func() bool {
					time.Sleep(100 * time.Millisecond) // frequent scrapes would add to the memory use
					return f.metric(t, "oncegate_deliveries_total") >= delivered
				})
				t.Logf("after %d deliveries: at most %d MiB", delivered, f.memory(t)>>20)
				f.Stop(t)
			}
		})
	}
}
