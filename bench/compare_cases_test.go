//go:build integration

package bench

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"oncegate/internal/testenv"
)

// proxies measures the requests that need no store: pass-through and cached replays.
func (c *comparison) proxies() {
	g, front := c.gate("sqlite", ""), nginx(c.t, c.app.addr)
	pass, replay := passing(g.addr, kib), replayed(c.t, g.addr, "evt_replayed", kib)
	c.add(benchmark{name: "the app itself", workload: passing(c.app.addr, kib).closed(32)})
	byNginx := c.add(benchmark{name: "nginx", workload: passing(front.Addr, kib).closed(32), proxy: front.Process})
	passed := c.add(benchmark{name: "pass-through", workload: pass.closed(32), gate: g})
	c.throughput(passed, c.baseline(), 1.3, 2.3)
	c.throughput(passed, byNginx, 0, 0.85)
	c.throughput(c.add(benchmark{name: "replay", workload: replay.closed(32), gate: g}), c.baseline(), 2, 5.5)

	base := c.add(benchmark{name: "bare, at half its limit", workload: passing(c.bare.addr, kib).open(c.baseline().halfRate), proxy: c.bare.Process})
	paced := c.add(benchmark{name: "pass-through, at that rate", workload: pass.open(c.baseline().halfRate), gate: g})
	again := c.add(benchmark{name: "replay, at that rate", workload: replay.open(c.baseline().halfRate), gate: g})
	c.cost("p99 at half of bare's limit: pass-through ÷ bare", 0, 0, func() float64 { return paced.p(0.99) / base.p(0.99) })
	c.cost("p99 at half of bare's limit: replay ÷ bare", 0, 0, func() float64 { return again.p(0.99) / base.p(0.99) })
}

func (c *comparison) sqlite() {
	c.throughput(c.fresh("SQLite", c.gate("sqlite", ""), nil, 32), c.baseline(), 0.55, 0.9)

	// Repeat on tmpfs to show how much of the cost is due to the disk.
	dir, err := os.MkdirTemp("/dev/shm", "oncegate")
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { os.RemoveAll(dir) })
	c.throughput(c.fresh("SQLite, claims on tmpfs", c.gate("sqlite:"+dir+"/claims.db", ""), nil, 32), c.baseline(), 0, 0)
}

func (c *comparison) postgres() {
	pg := postgres(c.t)
	url := pg.URL(pg.Database(c.t))
	g := c.gate(url, "")
	own := c.fresh("PostgreSQL", g, pg.Process, 32)
	plain := c.add(benchmark{name: "pgbench", workload: pgbench(url, 32, nil), store: pg.Process})
	c.throughput(own, c.baseline(), 0.4, 0.65)
	c.throughput(own, plain, 0.8, 1.1)
	c.throughput(c.fresh("PostgreSQL, 256 connections", g, pg.Process, 256), plain, 0, 1.5)

	added := func(name string, required, target float64, shape func(load) workload, plain workload) {
		with := c.add(benchmark{name: "fresh, PostgreSQL, " + name, workload: shape(fresh(g.addr, kib)), gate: g, store: pg.Process})
		without := c.add(benchmark{name: "pass-through, " + name, workload: shape(passing(g.addr, kib)), gate: g})
		alone := c.add(benchmark{name: "pgbench, " + name, workload: plain, store: pg.Process})
		c.cost("p50, "+name+": (fresh − pass-through) ÷ pgbench", required, target, func() float64 { return (with.p(0.5) - without.p(0.5)) / alone.p(0.5) })
	}
	added("1 connection", 1.4, 1.05, func(l load) workload { return l.closed(1) }, pgbench(url, 1, nil))
	added("half load", 1, 0.6, func(l load) workload { return l.open(own.halfRate) }, pgbench(url, 32, own.halfRate))
}

// everysec starts Redis with the common "appendfsync everysec" and returns oncegate's store
// setting for it.
func (c *comparison) everysec() (*testenv.Process, string) {
	redis := testenv.Redis(c.t, "appendfsync everysec")
	return redis.Process, "{url: '" + redis.URL + "', accept_risks: [fsync]}"
}

func (c *comparison) redis() {
	everysec, store := c.everysec()
	always := testenv.Redis(c.t)
	c.throughput(c.fresh("Redis everysec", c.gate(store, ""), everysec, 32), c.baseline(), 0.65, 1.2)
	c.throughput(c.fresh("Redis always", c.gate(always.URL, ""), always.Process, 32), c.baseline(), 0.45, 0.8)
}

func (c *comparison) mariaDB() {
	maria := mariaDB(c.t)
	database := maria.Database(c.t)
	own := c.fresh("MariaDB", c.gate(maria.URL(database), ""), maria.Process, 32)
	plain := c.add(benchmark{name: "MariaDB's two statements", workload: mariaStatements(maria.DSN(database), 32), store: maria.Process})
	c.throughput(own, plain, 0.8, 1.1)
}

func (c *comparison) sizes() {
	g := c.gate("sqlite", "")
	for _, n := range []int{10, 100} {
		size := fmt.Sprintf(", %d KiB", n)
		c.add(benchmark{name: "bare" + size, workload: passing(c.bare.addr, n*kib).closed(32), proxy: c.bare.Process})
		c.add(benchmark{name: "pass-through" + size, workload: passing(g.addr, n*kib).closed(32), gate: g})
		c.add(benchmark{name: "replay" + size, workload: replayed(c.t, g.addr, fmt.Sprint("evt_of_", n), n*kib).closed(32), gate: g})
		c.add(benchmark{name: "fresh, SQLite" + size, workload: fresh(g.addr, n*kib).closed(32), gate: g})
	}
}

func (c *comparison) withoutDeliveryLog() {
	c.baseline()
	const off = "delivery_log_retention: 0s"
	pg, maria := postgres(c.t), mariaDB(c.t)
	everysec, store := c.everysec()
	c.fresh("SQLite, no delivery log", c.gate("sqlite", off), nil, 32)
	c.fresh("PostgreSQL, no delivery log", c.gate(pg.URL(pg.Database(c.t)), off), pg.Process, 32)
	c.fresh("Redis everysec, no delivery log", c.gate(store, off), everysec, 32)
	c.fresh("MariaDB, no delivery log", c.gate(maria.URL(maria.Database(c.t)), off), maria.Process, 32)
}

// process measures oncegate's startup time, idle memory and binary size.
func (c *comparison) process() {
	g := c.gate("sqlite", "")
	start := func() time.Duration {
		began := time.Now()
		g.Spawn(c.t)
		for listening(g.addr)() != nil && time.Since(began) < time.Minute {
			time.Sleep(time.Millisecond)
		}
		fresh(g.addr, kib).closed(1)(c.t, 0)
		return time.Since(began)
	}
	idle := func() (all, anonymous float64) {
		time.Sleep(*each) // let the delivery log flush
		return float64(g.status(c.t, "VmRSS")) / (1 << 20), float64(g.status(c.t, "RssAnon")) / (1 << 20)
	}
	var starts sample
	for range 3 * *rounds {
		g.Stop(c.t)
		starts.delays = append(starts.delays, start())
	}
	resident, anonymous := idle()
	g.Stop(c.t)
	evict(c.t, c.binary)
	start()
	fromDisk, _ := idle()
	file, err := os.Stat(c.binary)
	if err != nil {
		c.t.Fatal(err)
	}
	c.cost("idle RSS, MiB", 0, 0, func() float64 { return resident })
	c.cost("idle RSS excluding the binary's pages, MiB", 0, 0, func() float64 { return anonymous })
	c.cost("idle RSS with the binary read from the disk, MiB", 0, 0, func() float64 { return fromDisk })
	c.cost("time from start to the first response, ms", 0, 0, func() float64 { return starts.p(0.5) / 1e3 })
	c.cost("binary, stripped, MiB", 0, 0, func() float64 { return float64(file.Size()) / (1 << 20) })
}

// evict removes a file from the page cache. A freshly written file may be cached in large
// pages, which inflates the resident size of a process that maps it.
func evict(t *testing.T, path string) {
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(f.Sync(), unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED), f.Close()); err != nil {
		t.Fatal(err)
	}
}

var others = flag.String("bench.others", "", "space-separated paths of other oncegate binaries to compare")

// builds measures the binaries in -bench.others, for example to compare before and after a
// change.
func (c *comparison) builds() {
	for _, path := range strings.Fields(*others) {
		g, name := serveGate(c.t, path, c.app.addr, "sqlite", ""), ", by "+filepath.Base(path)
		c.throughput(c.add(benchmark{name: "pass-through" + name, workload: passing(g.addr, kib).closed(32), gate: g}), c.baseline(), 0, 0)
		c.throughput(c.add(benchmark{name: "replay" + name, workload: replayed(c.t, g.addr, "evt_replayed", kib).closed(32), gate: g}), c.baseline(), 0, 0)
		c.throughput(c.fresh("SQLite"+name, g, nil, 32), c.baseline(), 0, 0)
	}
}
