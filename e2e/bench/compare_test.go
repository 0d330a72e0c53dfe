//go:build integration

package bench

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"oncegate/internal/testenv"
)

var (
	servers testenv.Set
	rounds  = flag.Int("bench.rounds", 1, "number of rounds for each benchmark")
	each    = flag.Duration("bench.each", 20*time.Millisecond, "duration of each round")
	only    = flag.String("bench.only", "", "run only the parts that match this regular expression")
	out     = flag.String("bench.out", "", "directory for the report and the chart (default: the test log)")
)

var parts = []struct {
	name, title string
	run         func(*comparison)
}{
	{"laravel", "Webhooks in Laravel", (*comparison).laravel},
	{"rates", "New events at moderate rates", (*comparison).rates},
	{"proxies", "Other proxies", (*comparison).proxies},
	{"store-sqlite", "SQLite", store(onSQLite)},
	{"store-postgres", "PostgreSQL", store(onPostgres)},
	{"store-pgbouncer", "PostgreSQL behind PgBouncer", store(onPgBouncer)},
	{"store-mariadb", "MariaDB", store(onMariaDB)},
	{"store-redis", "Redis", store(onRedis)},
	{"memory", "Memory", (*comparison).memory},
}

// TestCompare runs the benchmarks. It fails on wrong responses, but never on speed.
func TestCompare(t *testing.T) {
	binary, app := build(t), app(t)
	var report strings.Builder
	fmt.Fprintf(&report, "%s.\nEach value is the median of %d interleaved rounds of %v, ± half of the interquartile range.\n", machine(t), *rounds, *each)
	for _, part := range parts {
		if !regexp.MustCompile(*only).MatchString(part.name) {
			continue
		}
		t.Run(part.name, func(t *testing.T) {
			fmt.Fprintf(&report, "\n## %s\n", part.title)
			part.run(&comparison{t: t, binary: binary, app: app, report: &report})
		})
	}
	save(t, "report.md", report.String())
}

func save(t *testing.T, name, text string) {
	if *out == "" {
		t.Log("\n" + text)
	} else if err := os.WriteFile(filepath.Join(*out, name), []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// short reports whether this is a smoke test instead of a real measurement.
func short() bool { return *each < time.Second }

// A comparison is a group of benchmarks that run in interleaved rounds.
type comparison struct {
	t          *testing.T
	binary     string
	app        *server // responds immediately
	report     io.Writer
	benchmarks []*benchmark
}

func (c *comparison) add(name string, w workload, proxy *testenv.Process) *benchmark {
	b := &benchmark{name: name, workload: w, proxy: proxy}
	c.benchmarks = append(c.benchmarks, b)
	return b
}

// measure warms up the benchmarks and runs all rounds. The order is reversed after each
// round, so that no benchmark always follows the same one.
func (c *comparison) measure() {
	order := slices.Clone(c.benchmarks)
	if !short() {
		for _, b := range order {
			b.workload(c.t, *each/5)
		}
		unix.Sync() // flush earlier writes so that they do not slow these commits
	}
	for range *rounds {
		for _, b := range order {
			b.measure(c.t, *each)
		}
		slices.Reverse(order)
	}
}

// table starts a Markdown table in the report.
func (c *comparison) table(columns ...string) {
	fmt.Fprintln(c.report)
	c.row(columns...)
	fmt.Fprintln(c.report, "|---|"+strings.Repeat("--:|", len(columns)-1))
}

func (c *comparison) row(cells ...string) {
	fmt.Fprintln(c.report, "|", strings.Join(cells, " | "), "|")
}

// reportThroughput adds a table that compares the throughput of others with that of base.
func (c *comparison) reportThroughput(base *benchmark, others ...*benchmark) {
	c.table("", "Requests/s", "Ratio")
	c.row(base.name, base.rate().format(0), "1")
	for _, b := range others {
		c.row(b.name, b.rate().format(0), b.rate().over(base.rate()).format(2))
	}
}

// machine describes the CPUs, Go version and disk latency.
func machine(t *testing.T) string {
	model := runtime.GOARCH
	info, _ := os.ReadFile("/proc/cpuinfo")
	if found := regexp.MustCompile(`model name\s*: (.*)`).FindSubmatch(info); found != nil {
		model = string(found[1])
	}
	f, err := os.Create(filepath.Join(t.TempDir(), "synced"))
	if err != nil {
		t.Fatal(err)
	}
	synced := closedLoop(1, func() (worker, error) { return appender{f}, nil })(t, *each/4)
	idle := "that sleep when idle"
	if latency, _ := os.ReadFile("/dev/cpu_dma_latency"); string(latency) == "\x00\x00\x00\x00" {
		idle = "kept awake" // see scripts/awake
	}
	return fmt.Sprintf("Measured on %d CPUs (%s) %s, with %s. Appending to a file and syncing it takes %d µs", runtime.NumCPU(), model, idle, runtime.Version(), quantile(synced.delays, 0.5).Microseconds())
}

type appender struct{ *os.File }

func (a appender) do() error {
	_, err := a.Write(make([]byte, 4*kib))
	return errors.Join(err, a.Sync())
}
