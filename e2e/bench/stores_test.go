//go:build integration

package bench

import (
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/internal/testenv"
	"oncegate/lock"
)

// A backend is a store's running servers.
type backend struct {
	url       func() string // returns the URL of an empty store
	processes []*testenv.Process
}

func onSQLite(*testing.T) backend { return backend{url: func() string { return "sqlite" }} }

func onPostgres(t *testing.T) backend {
	pg := postgres(t)
	return backend{func() string { return pg.URL(pg.Database(t)) }, []*testenv.Process{pg.Process}}
}

func onPgBouncer(t *testing.T) backend {
	pg := postgres(t)
	pooler := testenv.PgBouncer(t, pg)
	return backend{func() string { return pooler.URL(pg.Database(t)) }, []*testenv.Process{pg.Process, pooler.Process}}
}

func onMariaDB(t *testing.T) backend {
	maria := mariaDB(t)
	return backend{func() string { return maria.URL(maria.Database(t)) }, []*testenv.Process{maria.Process}}
}

func onRedis(t *testing.T) backend {
	redis := testenv.Redis(t)
	database := -1
	url := func() string {
		database++
		return fmt.Sprintf("%s/%d", strings.TrimSuffix(redis.URL, "/0"), database)
	}
	return backend{url, []*testenv.Process{redis.Process}}
}

const (
	storeSenders = 16
	// logInterval is a little longer than the time between two writes of the delivery log.
	logInterval = 1100 * time.Millisecond
)

// store returns the part that measures each kind of delivery on one store. If other binaries are
// given, it compares them with this build.
func store(start func(*testing.T) backend) func(*comparison) {
	return func(c *comparison) {
		servers := start(c.t)
		binaries := c.binaries()
		cases := make([][]*benchmark, len(binaries))
		for i, binary := range binaries {
			routes := inboxRoute("inbox", fmt.Sprint("concurrency: ", storeSenders)) +
				fmt.Sprintf("  locked: {path: /locked, provider: stripe, secrets: %s, lock: auto}", secret)
			cases[i] = c.deliveries(serveGate(c.t, binary, "http://"+c.app.addr, servers.url(), routes))
		}
		for kind := range cases[0] {
			for i := range binaries {
				b := cases[i][kind]
				b.store = servers.processes
				if !short() {
					b.linger = logInterval
				}
				c.benchmarks = append(c.benchmarks, b)
			}
		}
		c.measure()

		c.table("", "Events/s", "CPU per event, ms", "oncegate's share, ms")
		for _, b := range cases[0] {
			c.row(b.name, b.rate().format(0), b.gateCPU().format(3), b.proxyCPU().format(3))
		}
		for i, binary := range binaries[1:] {
			c.table(filepath.Base(binary), "This build's rate ÷ its rate", "Its CPU ÷ this build's CPU")
			for kind, other := range cases[i+1] {
				ours := cases[0][kind]
				c.row(other.name, ours.rate().over(other.rate()).format(2), other.gateCPU().over(ours.gateCPU()).format(2))
			}
		}
	}
}

// deliveries returns a benchmark for each kind of delivery to g.
func (c *comparison) deliveries(g *gate) []*benchmark {
	const path = "/stripe/webhook"
	events := func(path string, size int, result string) load {
		lines := strings.Repeat(item, size/len(item))
		return load{g.addr, func(b []byte, n int64) []byte {
			return signedLines(b, path, "evt_"+strconv.FormatInt(n, 10), lines)
		}, result}
	}
	usual := events(path, 2*kib, "fresh")
	all := []*benchmark{
		{name: "New", workload: usual.closed(storeSenders)},
		{name: "Duplicate", workload: duplicates(c.t, usual)},
		{name: "New, with an inbox", workload: c.untilDelivered(events("/inbox", 2*kib, "accepted").closed(storeSenders))},
		{name: "New, with `lock: auto`", workload: events("/locked", 2*kib, "fresh").closed(storeSenders)},
		{name: "New, from one sender", workload: usual.closed(1)},
		{name: "New, of 200 KiB", workload: events(path, 200*kib, "fresh").closed(storeSenders)},
	}
	for _, b := range all {
		b.proxy = g.Process
	}
	return all
}

// duplicates delivers a set of events, and returns a workload that sends each of them once more. The
// rounds are so far apart that no duplicate is answered from the cache of done claims.
func duplicates(t *testing.T, l load) workload {
	count := int64(5000)
	if short() {
		count = storeSenders
	}
	last := requests.Add(count)
	send := func(t *testing.T, result string) sample {
		var begun, written atomic.Int64
		set := load{l.addr, func(b []byte, _ int64) []byte { return l.next(b, last-count+written.Add(1)) }, result}
		return work(t, storeSenders, set.dial, func(bool) time.Time {
			if begun.Add(1) > count {
				return time.Time{}
			}
			return time.Now()
		})
	}
	send(t, "fresh")
	sent := time.Now()
	return func(t *testing.T, _ time.Duration) sample {
		if !short() {
			time.Sleep(lock.CacheTTL - time.Since(sent))
		}
		defer func() { sent = time.Now() }()
		return send(t, "replay")
	}
}

// untilDelivered extends a workload until the app has received all of its events.
func (c *comparison) untilDelivered(w workload) workload {
	return func(t *testing.T, d time.Duration) sample {
		before := c.app.received(t)
		s := w(t, d)
		accepted := time.Now()
		for c.app.received(t)-before < len(s.delays) {
			if time.Since(accepted) > time.Minute {
				t.Fatal("the inbox has not delivered its events within a minute")
			}
			time.Sleep(10 * time.Millisecond) // testenv.Eventually backs off, which would distort the rate
		}
		s.took += time.Since(accepted)
		return s
	}
}

// received returns the number of POST requests that the app has received.
func (s *server) received(t *testing.T) int {
	response, err := http.Get("http://" + s.addr + countPath)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	n, err := strconv.Atoi(string(body))
	if err != nil {
		t.Fatal(err)
	}
	return n
}
