//go:build integration

package bench

import (
	"flag"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"
)

var (
	scale       = flag.Int("bench.scale", 500, "number of done claims to put in each store")
	scaleSample = flag.Int("bench.scale.sample", 20, "number of claims to time on an idle store")
	scaleLimit  = flag.Duration("bench.scale.limit", 400*time.Millisecond, "maximum time to measure with purging, and again without; also the time to watch an idle replica")
	scaleStores = flag.String("bench.scale.stores", "PostgreSQL,MariaDB,Redis,SQLite", "comma-separated list of stores")
	scaleOut    = flag.String("bench.scale.out", "", "output file for the tables (default: the test log)")
)

// freshPerSecond is the rate of new events during the purge benchmark.
const freshPerSecond = 300

// TestScale measures size and latency in stores with many claims, half of which have
// expired.
func TestScale(t *testing.T) {
	var sizes, purges strings.Builder
	stores := scaled()
	for name := range strings.SplitSeq(strings.ToLower(*scaleStores), ",") {
		i := slices.IndexFunc(stores, func(s scaledStore) bool { return strings.HasPrefix(strings.ToLower(s.name), name) })
		if i < 0 {
			t.Fatalf("unknown store %q; use postgres, mariadb, redis or sqlite", name)
		}
		s := stores[i]
		t.Run(s.name, func(t *testing.T) {
			r := measure(t, s)
			fmt.Fprintf(&sizes, "| %s | %d | %d | %s | %s | %s | %v |\n", s.name, r.claims, r.bytes/int64(r.claims),
				formatQuantiles(r.empty), formatQuantiles(r.full), ratios(r.full, r.empty), r.filled.Round(time.Second))
			fmt.Fprintf(&purges, "| %s | %d | %.0f | %s | %s | %s | %.2f |\n", s.name, r.removed, float64(r.removed)/r.purged.Seconds(),
				formatQuantiles(r.idle), formatQuantiles(r.busy), ratios(r.busy, r.idle), r.churn)
		})
	}
	text := fmt.Sprintf("%d CPUs, %s. Servers and client share the machine. Latencies are for beginning and settling one claim.\n\n"+
		"| store | claims | bytes per claim | p50, p99, empty | p50, p99, full | full ÷ empty | time to fill |\n"+
		"|---|---:|---:|---:|---:|---:|---:|\n%s\n"+
		"| store | removed | per second | p50, p99 at %d/s, not purging | p50, p99, purging | purging ÷ not purging | size after one day ÷ before |\n"+
		"|---|---:|---:|---:|---:|---:|---:|\n%s", runtime.NumCPU(), runtime.Version(), sizes.String(), freshPerSecond, purges.String())
	if *scaleOut == "" {
		t.Log("\n" + text)
		return
	}
	if err := os.WriteFile(*scaleOut, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// A result contains the measurements of one store.
type result struct {
	claims      int           // number of prefilled claims
	bytes       int64         // their total size
	filled      time.Duration // time to insert them
	empty, full []time.Duration
	churn       float64 // size after one day divided by size before
	removed     int     // number of claims purged
	purged      time.Duration
	idle, busy  []time.Duration
}

// measure fills a store and runs all measurements on it.
func measure(t *testing.T, s scaledStore) (r result) {
	r.claims = *scale
	empty, full := s.open(t), s.open(t)
	timed(t, empty, "first", 10) // makes tables and connections
	timed(t, full, "first", 10)
	before := full.size(t)
	start := time.Now()
	full.fill(t, r.claims)
	r.filled = time.Since(start)
	r.bytes = full.size(t) - before
	full.wantFilled(t, r.claims)
	t.Logf("filled with %d claims in %v, %d bytes each", r.claims, r.filled, r.bytes/int64(r.claims))

	// Alternate between the stores, so that background load affects both equally.
	for i := range 10 {
		r.empty = append(r.empty, timed(t, empty, fmt.Sprint("empty", i), *scaleSample/10)...)
		r.full = append(r.full, timed(t, full, fmt.Sprint("full", i), *scaleSample/10)...)
	}
	t.Logf("empty %s; full %s: %s", formatQuantiles(r.empty), formatQuantiles(r.full), ratios(r.full, r.empty))

	r.churn = churn(t, full, r.claims)
	t.Logf("size after one day ÷ before: %.2f", r.churn)
	measurePurge(t, full, r.claims/2, &r)
	t.Logf("removed %d in %v; not purging %s; purging %s; ratios %s", r.removed, r.purged, formatQuantiles(r.idle), formatQuantiles(r.busy), ratios(r.busy, r.idle))
	return r
}

func formatQuantiles(d []time.Duration) string {
	if len(d) == 0 {
		return "-"
	}
	return fmt.Sprintf("%v, %v", quantile(d, 0.5).Round(10*time.Microsecond), quantile(d, 0.99).Round(10*time.Microsecond))
}

// ratios formats a's median and p99 as multiples of b's.
func ratios(a, b []time.Duration) string {
	if len(a) == 0 || len(b) == 0 {
		return "-"
	}
	ratio := func(q float64) float64 { return float64(quantile(a, q)) / float64(quantile(b, q)) }
	return fmt.Sprintf("%.2f, %.2f", ratio(0.5), ratio(0.99))
}
