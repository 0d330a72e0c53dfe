//go:build integration

package bench

import (
	"bufio"
	"bytes"
	"database/sql"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	_ "modernc.org/sqlite" // database/sql driver
)

var stormOf = flag.Int("bench.storm", 200_000, "number of duplicates to send")

// Limits on resident memory and disk use, regardless of the number of duplicates.
const (
	maxMemory = 300 << 20
	maxDisk   = 8 << 20
)

// TestStorm sends many duplicates of one event. The metrics and the delivery log must count
// every one, with bounded memory and disk use.
//
// The test then blocks writes to the delivery log and sends duplicates from distinct
// addresses, so that each needs its own row. Rows that do not fit in memory must be counted
// as dropped.
func TestStorm(t *testing.T) {
	g := serveGate(t, build(t), "http://"+app(t).addr, "sqlite", "trusted_proxies: [127.0.0.1/32]")
	replayed(t, g.addr, "evt_storm")
	sent := g.storm(t, *stormOf, "replay", func(b []byte, _ int64) []byte { return event(b, "evt_storm") })
	if n := g.metric(t, `oncegate_duplicates_total{route="stripe"}`); n != sent {
		t.Errorf("counted %d duplicates, want %d", n, sent)
	}
	rows := g.awaitLogged(t, 1+sent)
	if dropped := g.metric(t, "oncegate_delivery_log_dropped_total"); dropped != 0 || rows > 100 {
		t.Errorf("%d rows, %d dropped", rows, dropped)
	}
	memory, disk := g.memory(t), g.disk(t)
	t.Logf("%d duplicates: %d delivery log rows, %d MiB of peak memory, %d KiB on disk", sent, rows, memory>>20, disk>>10)
	if memory > maxMemory || disk > maxDisk {
		t.Errorf("%d bytes of memory, %d on disk", memory, disk)
	}

	unlock := g.lockDeliveryLog(t)
	distinct := g.storm(t, max(*stormOf/5, 40_000), "replay", func(b []byte, n int64) []byte {
		from := fmt.Sprintf("\r\nX-Forwarded-For: 10.%d.%d.%d\r\nContent-Length: ", n>>16&255, n>>8&255, n&255)
		return bytes.Replace(event(b, "evt_storm"), []byte("\r\nContent-Length: "), []byte(from), 1)
	})
	if dropped := g.metric(t, "oncegate_delivery_log_dropped_total"); dropped < distinct/2 {
		t.Errorf("only %d of %d distinct entries were dropped while the delivery log was locked", dropped, distinct)
	}
	if memory := g.memory(t); memory > maxMemory {
		t.Errorf("%d bytes of memory", memory)
	}
	unlock()
	dropped := g.metric(t, "oncegate_delivery_log_dropped_total")
	rows = g.awaitLogged(t, 1+sent+distinct-dropped)
	if again := g.metric(t, "oncegate_delivery_log_dropped_total"); again != dropped {
		t.Errorf("%d more entries were dropped after the delivery log was unlocked", again-dropped)
	}
	t.Logf("%d distinct senders with the delivery log locked: %d dropped, %d rows written, %d MiB of peak memory", distinct, dropped, rows, g.memory(t)>>20)
}

// storm sends at least n pipelined requests and returns the exact number.
func (g *gate) storm(t *testing.T, n int, result string, next func(b []byte, n int64) []byte) int {
	t.Helper()
	const conns, atOnce = 8, 32
	var counter, sent atomic.Int64
	var wg sync.WaitGroup
	for range conns {
		wg.Go(func() {
			conn, err := net.Dial("tcp", g.addr)
			if err != nil {
				t.Error(err)
				return
			}
			defer conn.Close()
			responses := bufio.NewReader(conn)
			for int(sent.Load()) < n {
				var b, one []byte
				for range atOnce {
					one = next(one[:0], counter.Add(1))
					b = append(b, one...)
				}
				if _, err := conn.Write(b); err != nil {
					t.Error(err)
					return
				}
				for range atOnce {
					resp, err := http.ReadResponse(responses, nil)
					if err != nil {
						t.Error(err)
						return
					}
					_, _ = io.Copy(io.Discard, resp.Body)
					if got := resp.Header.Get("Oncegate-Result"); resp.StatusCode != 200 || got != result {
						t.Errorf("unexpected response %d, %q", resp.StatusCode, got)
						return
					}
					sent.Add(1)
				}
			}
		})
	}
	wg.Wait()
	if t.Failed() {
		t.FailNow()
	}
	return int(sent.Load())
}

// metric returns the value of one series, or the sum of all series if given only a metric
// name.
func (g *gate) metric(t *testing.T, series string) int {
	t.Helper()
	resp, err := http.Get("http://" + g.health + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	lines := bufio.NewScanner(resp.Body)
	lines.Buffer(nil, 1<<20)
	sum, found := 0.0, false
	for lines.Scan() {
		if line := lines.Text(); strings.HasPrefix(line, series+" ") || strings.HasPrefix(line, series+"{") {
			n, err := strconv.ParseFloat(line[strings.LastIndexByte(line, ' ')+1:], 64)
			if err != nil {
				t.Fatal(err)
			}
			sum, found = sum+n, true
		}
	}
	if !found {
		t.Fatalf("there is no %s", series)
	}
	return int(sum)
}

func (g *gate) deliveryLogFile() string { return filepath.Join(g.dir, "oncegate-deliveries.db") }

func (g *gate) openDeliveryLog(t *testing.T) *sql.DB {
	t.Helper()
	db, err := sql.Open("sqlite", "file:"+g.deliveryLogFile()+"?_pragma=busy_timeout(20000)")
	if err != nil {
		t.Fatal(err)
	}
	db.SetMaxOpenConns(1)
	return db
}

// awaitLogged waits until the delivery log counts exactly the given number of deliveries,
// and returns its number of rows.
func (g *gate) awaitLogged(t *testing.T, deliveries int) (rows int) {
	t.Helper()
	db := g.openDeliveryLog(t)
	defer db.Close()
	counted := 0
	for end := time.Now().Add(90 * time.Second); time.Now().Before(end); time.Sleep(250 * time.Millisecond) {
		if err := db.QueryRow("SELECT count(*), coalesce(sum(deliveries), 0) FROM oncegate_delivery_log").Scan(&rows, &counted); err != nil {
			t.Fatal(err)
		}
		if counted == deliveries {
			return rows
		}
	}
	t.Fatalf("%d rows count %d deliveries, want %d", rows, counted, deliveries)
	return 0
}

// lockDeliveryLog blocks writes to the delivery log until unlock is called.
func (g *gate) lockDeliveryLog(t *testing.T) (unlock func()) {
	t.Helper()
	db := g.openDeliveryLog(t)
	if _, err := db.Exec("BEGIN IMMEDIATE"); err != nil {
		t.Fatal(err)
	}
	return func() {
		t.Helper()
		if _, err := db.Exec("ROLLBACK"); err != nil {
			t.Fatal(err)
		}
		if err := db.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// memory returns the process's peak resident memory in bytes.
func (g *gate) memory(t *testing.T) int { return g.status(t, "VmHWM") }

// status returns a size field of proc_pid_status(5) in bytes.
func (g *gate) status(t *testing.T, field string) int {
	t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", g.Pid()))
	if err != nil {
		t.Fatal(err)
	}
	m := regexp.MustCompile(field + `:\s+(\d+) kB`).FindSubmatch(status)
	if m == nil {
		t.Fatalf("no %s: %s", field, status)
	}
	kib, err := strconv.Atoi(string(m[1]))
	if err != nil {
		t.Fatal(err)
	}
	return kib << 10
}

// disk returns the total size of the claims and delivery log files in bytes.
func (g *gate) disk(t *testing.T) (sum int) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(g.dir, "oncegate*.db*"))
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		if info, err := os.Stat(file); err == nil { // a WAL may be gone
			sum += int(info.Size())
		}
	}
	return sum
}
