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
	out     = flag.String("bench.out", "", "output file for the tables (default: the test log)")
)

// A comparison is a group of benchmarks that run in alternating rounds, with their goals.
// Comparisons run one at a time.
type comparison struct {
	t      *testing.T
	binary string
	app    *server
	bare   *server
	rounds int

	base       *benchmark // see baseline
	benchmarks []*benchmark
	goals      []goal
}

// A part is a named group of benchmarks. setUp adds the benchmarks and their goals to a
// comparison.
type part struct {
	name  string
	setUp func(*comparison)
}

func parts() []part {
	all := []part{
		{"builds", (*comparison).builds}, {"process", (*comparison).process}, {"proxies", (*comparison).proxies},
		{"sqlite", (*comparison).sqlite}, {"postgres", (*comparison).postgres}, {"redis", (*comparison).redis},
		{"mariadb", (*comparison).mariaDB}, {"waiters", (*comparison).waiters}, {"sizes", (*comparison).sizes},
		{"delivery-log", (*comparison).withoutDeliveryLog}, {"claims", (*comparison).claims}, {"dashboard", (*comparison).dashboard},
		{"disk", (*comparison).slowDisk}, {"fleets", (*comparison).fleets},
	}
	for _, kind := range inboxStores {
		all = append(all,
			part{"inbox-accept-" + kind, func(c *comparison) { c.accepting(kind) }},
			part{"inbox-deliver-" + kind, func(c *comparison) { c.delivering(kind) }})
	}
	return append(all, part{"inbox-stuck", (*comparison).stuckObject})
}

// A goal is a measured value with a required limit and a more ambitious target. Zero means
// no limit.
type goal struct {
	name             string
	value            func() float64
	bound            string // atLeast or atMost
	required, target float64
}

const atLeast, atMost = "≥", "≤"

func (g goal) String() string {
	value := g.value()
	against := func(limit float64) string {
		switch {
		case limit == 0:
			return ""
		case g.bound == atLeast && value >= limit, g.bound == atMost && value <= limit:
			return fmt.Sprint(g.bound, " ", limit, " met")
		}
		return fmt.Sprint(g.bound, " ", limit, " **missed**")
	}
	return fmt.Sprintf("| %s | %.2f | %s | %s |", g.name, value, against(g.required), against(g.target))
}

// TestCompare runs the benchmarks. It fails on errors, but not on missed goals.
func TestCompare(t *testing.T) {
	binary, app := build(t), app(t)
	bare := bare(t, app.addr)
	var goals, benchmarks strings.Builder
	for _, part := range parts() {
		if !regexp.MustCompile(*only).MatchString(part.name) {
			continue
		}
		t.Run(part.name, func(t *testing.T) {
			c := &comparison{t: t, binary: binary, app: app, bare: bare, rounds: *rounds}
			part.setUp(c)
			c.measure()
			c.report(&goals, &benchmarks)
		})
	}
	text := fmt.Sprintf("%s. Each benchmark runs %d rounds of %v, or one round if its group has no goals.\n"+
		"The first table uses the median round, and the second includes all requests.\n"+
		"The default load is 32 connections and signed 1 KiB bodies. \"bare\" is httputil.ReverseProxy with a BufferPool.\n\n"+
		"| | measured | required | target |\n|---|--:|---|---|\n%s\n%s%s", machine(t), *rounds, *each, &goals, benchmarkHeading, &benchmarks)
	if *out == "" {
		t.Log("\n" + text)
	} else if err := os.WriteFile(*out, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// short reports whether this is a smoke test instead of a real measurement.
func short() bool { return *each < time.Second }

func (c *comparison) measure() {
	if len(c.goals) == 0 {
		c.rounds = 1
	}
	if !short() {
		unix.Sync() // flush earlier writes so that they do not slow these commits
	}
	for range c.rounds {
		for _, benchmark := range c.benchmarks {
			benchmark.measure(c.t, *each, c.app.Process)
		}
	}
}

func (c *comparison) report(goals, benchmarks io.Writer) {
	for _, g := range c.goals {
		fmt.Fprintln(goals, g)
	}
	for i, benchmark := range c.benchmarks {
		if slices.Index(c.benchmarks, benchmark) == i { // some are measured twice a round
			fmt.Fprintln(benchmarks, benchmark)
		}
	}
}

// baseline returns the benchmark of a plain httputil.ReverseProxy with 32 connections and 1
// KiB bodies.
func (c *comparison) baseline() *benchmark {
	if c.base == nil {
		c.base = c.add(benchmark{name: "bare", workload: passing(c.bare.addr, kib).closed(32), proxy: c.bare.Process})
	}
	return c.base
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
	return fmt.Sprintf("%d CPUs (%s) %s, %s, fsync of a growing file %.0f µs", runtime.NumCPU(), model, idle, runtime.Version(), synced.p(0.5))
}

type appender struct{ *os.File }

func (a appender) do() error {
	_, err := a.Write(make([]byte, 4*kib))
	return errors.Join(err, a.Sync())
}

func (c *comparison) add(new benchmark) *benchmark {
	if new.gate != nil {
		new.proxy = new.gate.Process
	}
	c.benchmarks = append(c.benchmarks, &new)
	return &new
}

func (c *comparison) gate(store, more string) *gate {
	return serveGate(c.t, c.binary, c.app.addr, store, more)
}

// fresh adds a benchmark that sends new events.
func (c *comparison) fresh(name string, g *gate, store *testenv.Process, conns int) *benchmark {
	return c.add(benchmark{name: "fresh, " + name, workload: fresh(g.addr, kib).closed(conns), gate: g, store: store})
}

// throughput adds a goal for the ratio of two benchmarks' request rates.
func (c *comparison) throughput(of, against *benchmark, required, target float64) {
	c.goals = append(c.goals, goal{of.name + " ÷ " + against.name, func() float64 { return of.rate() / against.rate() }, atLeast, required, target})
}

func (c *comparison) cost(name string, required, target float64, value func() float64) {
	c.goals = append(c.goals, goal{name, value, atMost, required, target})
}

func (c *benchmark) halfRate() float64 { return c.rate() / 2 }
