//go:build integration

package bench

import (
	"flag"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// The benchmarks in this file use an app that responds immediately, so that they show
// oncegate's own cost.

// saturating is the number of connections for measuring the highest throughput.
const saturating = 32

var others = flag.String("bench.others", "", `space-separated paths of other oncegate binaries to measure in the parts "rates" and "store-*"`)

// binaries returns the path of this build, followed by those of the others.
func (c *comparison) binaries() []string {
	return append([]string{c.binary}, strings.Fields(*others)...)
}

func (c *comparison) gate(binary, store string) *gate {
	return serveGate(c.t, binary, "http://"+c.app.addr, store, "")
}

// rates measures new events that arrive too slowly to share a commit. If other binaries are
// given, it compares their CPU time with that of this build.
func (c *comparison) rates() {
	pg := postgres(c.t)
	binaries := c.binaries()
	for _, store := range []string{"SQLite", "PostgreSQL"} {
		var gates []*gate
		for _, binary := range binaries {
			url := "sqlite"
			if store == "PostgreSQL" {
				url = pg.URL(pg.Database(c.t)) // builds may differ in their tables
			}
			gates = append(gates, c.gate(binary, url))
		}
		for _, rate := range []float64{50, 500} {
			for i, g := range gates {
				c.add(fmt.Sprintf("%s, %s, %v/s", filepath.Base(binaries[i]), store, rate), fresh(g.addr).paced(rate), g.Process)
			}
		}
	}
	c.measure()
	c.table("", "Latency, ms", "oncegate's CPU per event, ms", "CPU relative to this build")
	for builds := range slices.Chunk(c.benchmarks, len(binaries)) {
		for _, b := range builds {
			c.row(b.name, b.latency().format(2), b.proxyCPU().format(2), b.proxyCPU().over(builds[0].proxyCPU()).format(2))
		}
	}
}

// proxies compares oncegate with nginx and httputil.ReverseProxy on requests that need no
// store.
func (c *comparison) proxies() {
	g, front, plain := c.gate(c.binary, "sqlite"), nginx(c.t, c.app.addr), bare(c.t, c.app.addr)
	add := func(name string, l load) *benchmark { return c.add(name, l.closed(saturating), nil) }
	gets := []*benchmark{
		add("GET, ReverseProxy", pages(plain.addr)),
		add("GET, nginx", pages(front.Addr)),
		add("GET, oncegate", pages(g.addr)),
	}
	posts := []*benchmark{
		add("POST, ReverseProxy", passing(plain.addr)),
		add("POST, nginx", passing(front.Addr)),
		add("POST, oncegate", passing(g.addr)),
		add("Duplicate, oncegate", replayed(c.t, g.addr, "evt_replayed")),
	}
	c.measure()
	c.reportThroughput(gets[0], gets[1:]...)
	c.reportThroughput(posts[0], posts[1:]...)
}

// memory measures an idle oncegate that has delivered one event.
func (c *comparison) memory() {
	g := c.gate(c.binary, "sqlite")
	fresh(g.addr).closed(1)(c.t, 0)
	time.Sleep(2 * *each) // let the delivery log flush
	c.table("Idle process", "MiB")
	c.row("Heap and stacks", fmt.Sprint(g.status(c.t, "RssAnon")>>20))
	c.row("Resident memory, including the binary", fmt.Sprint(g.status(c.t, "VmRSS")>>20))
}
