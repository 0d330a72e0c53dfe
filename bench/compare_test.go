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
	rounds  = flag.Int("bench.rounds", 1, "how often each cell is measured")
	each    = flag.Duration("bench.each", 20*time.Millisecond, "for how long each time")
	only    = flag.String("bench.only", "", "a regular expression: the parts that are measured")
	out     = flag.String("bench.out", "", "where the tables are written; empty: to the test's log")
)

// A comparison is cells that are measured in turn, and the goals that they are held to. Nothing
// runs meanwhile that another comparison has started.
type comparison struct {
	t      *testing.T
	binary string
	app    *server
	bare   *server
	rounds int

	base  *cell // see baseline
	cells []*cell
	goals []goal
}

// A part sets a comparison up.
type part struct {
	name  string
	setUp func(*comparison)
}

func parts() []part {
	all := []part{
		{"builds", (*comparison).builds}, {"process", (*comparison).process}, {"proxies", (*comparison).proxies},
		{"sqlite", (*comparison).sqlite}, {"postgres", (*comparison).postgres}, {"redis", (*comparison).redis},
		{"mariadb", (*comparison).mariaDB}, {"waiters", (*comparison).waiters}, {"sizes", (*comparison).sizes},
		{"evidence", (*comparison).withoutEvidence}, {"claims", (*comparison).claims}, {"page", (*comparison).page},
		{"disk", (*comparison).slowDisk}, {"fleets", (*comparison).fleets},
	}
	for _, kind := range inboxStores {
		all = append(all,
			part{"inbox-accept-" + kind, func(c *comparison) { c.accepting(kind) }},
			part{"inbox-deliver-" + kind, func(c *comparison) { c.delivering(kind) }})
	}
	return append(all, part{"inbox-stuck", (*comparison).stuckObject})
}

// A goal is a figure, with what it must be and what is aimed at; 0: nothing is said.
type goal struct {
	name      string
	figure    func() float64
	bound     string // atLeast or atMost
	must, aim float64
}

const atLeast, atMost = "≥", "≤"

func (g goal) String() string {
	figure := g.figure()
	against := func(limit float64) string {
		switch {
		case limit == 0:
			return ""
		case g.bound == atLeast && figure >= limit, g.bound == atMost && figure <= limit:
			return fmt.Sprint(g.bound, " ", limit, " met")
		}
		return fmt.Sprint(g.bound, " ", limit, " **missed**")
	}
	return fmt.Sprintf("| %s | %.2f | %s | %s |", g.name, figure, against(g.must), against(g.aim))
}

// TestCompare fails where something does not work, and never for a figure.
func TestCompare(t *testing.T) {
	binary, app := build(t), app(t)
	bare := bare(t, app.addr)
	var goals, cells strings.Builder
	for _, part := range parts() {
		if !regexp.MustCompile(*only).MatchString(part.name) {
			continue
		}
		t.Run(part.name, func(t *testing.T) {
			c := &comparison{t: t, binary: binary, app: app, bare: bare, rounds: *rounds}
			part.setUp(c)
			c.measure()
			c.report(&goals, &cells)
		})
	}
	text := fmt.Sprintf("%s. %d rounds of %v a cell; one where no goal is set.\n"+
		"Goals are of the median round, and the cells below them of all requests.\n"+
		"32 connections and signed bodies of 1 KiB unless said. bare is httputil.ReverseProxy with a BufferPool.\n\n"+
		"| | measured | must | aim |\n|---|--:|---|---|\n%s\n%s%s", machine(t), *rounds, *each, &goals, cellHeading, &cells)
	if *out == "" {
		t.Log("\n" + text)
	} else if err := os.WriteFile(*out, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// short reports whether this is the form that only sees that every cell works.
func short() bool { return *each < time.Second }

func (c *comparison) measure() {
	if len(c.goals) == 0 {
		c.rounds = 1
	}
	if !short() {
		unix.Sync() // what was written before is not to be waited for by these commits
	}
	for range c.rounds {
		for _, cell := range c.cells {
			cell.measure(c.t, *each, c.app.Process)
		}
	}
}

func (c *comparison) report(goals, cells io.Writer) {
	for _, g := range c.goals {
		fmt.Fprintln(goals, g)
	}
	for i, cell := range c.cells {
		if slices.Index(c.cells, cell) == i { // some are measured twice a round
			fmt.Fprintln(cells, cell)
		}
	}
}

// baseline is bare, at 32 connections and 1 KiB.
func (c *comparison) baseline() *cell {
	if c.base == nil {
		c.base = c.add(cell{name: "bare", workload: passing(c.bare.addr, kib).closed(32), proxy: c.bare.Process})
	}
	return c.base
}

// machine describes where the figures are from.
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

func (c *comparison) add(new cell) *cell {
	if new.gate != nil {
		new.proxy = new.gate.Process
	}
	c.cells = append(c.cells, &new)
	return &new
}

func (c *comparison) gate(store, more string) *gate {
	return serveGate(c.t, c.binary, c.app.addr, store, more)
}

// fresh adds the cell of new events on a store.
func (c *comparison) fresh(name string, g *gate, store *testenv.Process, conns int) *cell {
	return c.add(cell{name: "fresh, " + name, workload: fresh(g.addr, kib).closed(conns), gate: g, store: store})
}

// throughput holds one cell's rate to another's.
func (c *comparison) throughput(of, against *cell, must, aim float64) {
	c.goals = append(c.goals, goal{of.name + " ÷ " + against.name, func() float64 { return of.rate() / against.rate() }, atLeast, must, aim})
}

func (c *comparison) cost(name string, must, aim float64, figure func() float64) {
	c.goals = append(c.goals, goal{name, figure, atMost, must, aim})
}

func (c *cell) halfRate() float64 { return c.rate() / 2 }
