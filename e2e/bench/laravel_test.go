//go:build integration

package bench

import (
	"crypto/rand"
	"fmt"
	mathrand "math/rand/v2"
	"sync/atomic"
	"testing"

	"oncegate/internal/testenv"
)

// senders is the number of connections, and of PHP workers, for measuring throughput.
const senders = 8

// duplicateShares are the percentages of deliveries that repeat an earlier event.
var duplicateShares = []int64{0, 50}

// A setup is one of the deployments of the Laravel app that are compared, with or without oncegate.
type setup struct {
	name, addr, target string
	proxy              *testenv.Process // nil if there is none
	gate               *gate            // nil unless the proxy is oncegate

	prefix             string // the prefix of the event IDs that are sent to this setup
	events, deliveries atomic.Int64

	// busy measures throughput over several connections, and quiet measures latency over one.
	// Each slice has one benchmark for each percentage in duplicateShares.
	busy, quiet []*benchmark
}

// mix returns a load in which the given percentage of deliveries are duplicates.
func (s *setup) mix(percent int64) load {
	return load{s.addr, func(b []byte, _ int64) []byte {
		var event int64
		// Space the duplicates evenly, so that each round contains the same share.
		if n := s.deliveries.Add(1); n*percent%100 < percent {
			event = 1 + mathrand.Int64N(s.events.Load())
		} else {
			event = s.events.Add(1)
		}
		return signedInvoice(b, s.target, fmt.Sprint(s.prefix, event))
	}, anyResult}
}

// start delivers a first event, and retries until it is accepted.
func (s *setup) start(t *testing.T) {
	s.prefix = "evt_" + rand.Text()
	s.events.Store(1)
	testenv.Eventually(t, s.name+" accepts an event", func() bool {
		sender, err := s.mix(100).dial()
		if err != nil {
			return false
		}
		defer sender.Close()
		return sender.do() == nil
	})
}

// laravel compares oncegate with its alternative, an insertOrIgnore in the handler's own
// transaction. Every setup includes nginx and PHP-FPM.
func (c *comparison) laravel() {
	t, pg := c.t, postgres(c.t)
	shop := newShop(t, pg)
	ini, keyFile := installAgent(t)
	site, fastCGI := shop.serve(t)
	siteWithAgent, _ := shop.serve(t, ini...)

	const path = "/stripe/webhook"
	behindGate := func(name, upstream, store, settings string) *setup {
		g := serveGate(t, c.binary, upstream, store, settings)
		return &setup{name: name, addr: g.addr, target: path, proxy: g.Process, gate: g}
	}
	unprotected := &setup{name: "Unprotected", addr: site, target: path}
	inApp := &setup{name: "In-app deduplication", addr: site, target: path + "?deduplicate"}
	// init writes these settings for a Stripe route, and adds the agent when it enforces.
	const lock = "    lock: auto\n"
	const stored = "    store_requests: full\n    tags: {order: {json: /data/object/metadata/order_id}}\n"
	agentKey := "agent_key_file: " + keyFile
	recommended := behindGate("Recommended setup", "http://"+siteWithAgent, "sqlite", lock+stored+"    agent: track\n"+agentKey)
	withoutAgent := behindGate("The same, without the agent", "http://"+site, "sqlite", lock+stored)
	transaction := behindGate("With agent: transaction", "http://"+siteWithAgent, "sqlite",
		"    lock: {key: {json: /data/object/id}}\n"+stored+"    agent: transaction\n"+agentKey)
	locked := behindGate("Claims and the lock", "http://"+site, "sqlite", lock)
	overHTTP := behindGate("Only claims", "http://"+site, "sqlite", "")
	onPostgres := behindGate("Only claims, PostgreSQL store", "http://"+site, pg.URL(pg.Database(t)), "")
	overFastCGI := behindGate("Only claims, FastCGI", fastCGI, "sqlite", "")
	overFastCGI.addr = nginx(t, overFastCGI.addr).Addr
	limit := bare(t, site, bareStore+"="+t.TempDir()+"/claims.db")
	minimal := &setup{name: "Minimal proxy", addr: limit.addr, target: path, proxy: limit.Process}
	setups := []*setup{recommended, withoutAgent, transaction, locked, overHTTP, onPostgres, overFastCGI, minimal, inApp, unprotected}

	c.addMixes(setups)
	repeatsInApp := c.add("Only duplicates, in-app deduplication", inApp.mix(100).closed(senders), nil)
	repeats := c.add("Only duplicates, oncegate", overHTTP.mix(100).closed(senders), overHTTP.proxy)
	repeatsMinimal := c.add("Only duplicates, minimal proxy", minimal.mix(100).closed(senders), minimal.proxy)
	page := c.add("Page without the agent", pages(site).closed(senders), nil)
	pageWithAgent := c.add("Page with the agent", pages(siteWithAgent).closed(senders), nil)
	c.measure()

	for _, s := range setups {
		want := s.events.Load()
		if s == unprotected {
			want = s.deliveries.Load()
		}
		if got := shop.payments(t, s.prefix); got != want {
			t.Errorf("%s: got %d payments, want %d", s.name, got, want)
		}
	}
	c.reportMixes(setups, unprotected, inApp)
	c.reportThroughput(repeatsInApp, repeats)
	c.reportThroughput(minimal.busy[0], overHTTP.busy[0])
	c.table("CPU, ms", "Minimal proxy", "oncegate", "Ratio")
	c.compareCPU("New event", minimal.busy[0], overHTTP.busy[0])
	c.compareCPU("Duplicate", repeatsMinimal, repeats)
	c.table("CPU, ms", "Only claims", "With the lock", "Ratio")
	c.compareCPU("New event", overHTTP.busy[0], locked.busy[0])
	c.reportThroughput(withoutAgent.busy[0], recommended.busy[0], transaction.busy[0])
	c.reportCommits(shop, recommended, withoutAgent, overHTTP, inApp)
	c.reportThroughput(page, pageWithAgent)
	save(t, "performance.svg", chart(setups, inApp))
}

// addMixes adds a throughput and a latency benchmark for each setup and each percentage of
// duplicates. Benchmarks that will be compared are added next to each other.
func (c *comparison) addMixes(setups []*setup) {
	for _, s := range setups {
		s.start(c.t)
	}
	for _, percent := range duplicateShares {
		for _, s := range setups {
			s.busy = append(s.busy, c.add(s.name, s.mix(percent).closed(senders), s.proxy))
		}
		for _, s := range setups {
			s.quiet = append(s.quiet, c.add(s.name, s.mix(percent).closed(1), s.proxy))
		}
	}
}

func (c *comparison) reportMixes(setups []*setup, unprotected, inApp *setup) {
	fmt.Fprintf(c.report, "\nThroughput and CPU time per delivery are measured with %d connections, and latency with one.\n", senders)
	for i, percent := range duplicateShares {
		c.table(fmt.Sprint(percent, "% duplicates"), "Deliveries/s", "Ratio to in-app", "Added latency, ms", "Total CPU, ms", "Proxy's CPU, ms")
		for _, s := range setups {
			busy := s.busy[i]
			ratio := busy.rate().over(inApp.busy[i].rate())
			added := s.quiet[i].latency().minus(unprotected.quiet[i].latency())
			c.row(s.name, busy.rate().format(0), ratio.format(2), added.format(1), busy.totalCPU().format(1), busy.proxyCPU().format(2))
		}
	}
}

func (c *comparison) compareCPU(name string, base, other *benchmark) {
	c.row(name, base.proxyCPU().format(3), other.proxyCPU().format(3), other.proxyCPU().over(base.proxyCPU()).format(2))
}

// reportCommits counts the commits that write something, for one new event at a time. Those in the
// app's database include the marker's.
func (c *comparison) reportCommits(shop *shop, setups ...*setup) {
	events := 200
	if short() {
		events = 2
	}
	c.table("Commits per event", "In the store", "In the app's database")
	for _, s := range setups {
		storeBefore, appBefore := s.storeCommits(c.t), shop.commits(c.t)
		for range events {
			s.mix(0).closed(1)(c.t, 0)
		}
		store, app := s.storeCommits(c.t)-storeBefore, shop.commits(c.t)-appBefore
		c.row(s.name, fmt.Sprintf("%.1f", float64(store)/float64(events)), fmt.Sprintf("%.1f", float64(app)/float64(events)))
	}
}

func (s *setup) storeCommits(t *testing.T) int {
	if s.gate == nil {
		return 0
	}
	return s.gate.metric(t, `oncegate_store_round_trip_duration_seconds_count{op="write"}`)
}
