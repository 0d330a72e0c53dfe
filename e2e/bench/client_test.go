//go:build integration

package bench

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	_ "embed"
	"fmt"
	"math/rand/v2"
	"net"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

const secret = "whsec_of_the_benchmark"

// A load describes the requests to send to a server.
type load struct {
	addr string
	// next appends a request to b. n is unique for each request.
	next func(b []byte, n int64) []byte
	// result is the expected Oncegate-Result, or "" if the header must be absent.
	result string
}

// anyResult is a load.result that accepts every Oncegate-Result.
const anyResult = "*"

var requests atomic.Int64

// item is a typical piece of webhook JSON, repeated to pad events.
const item = `{"object":"line_item","amount":1999,"currency":"eur","description":"A course","livemode":true,"tax":null},`

// signed appends a signed Stripe delivery with a body of about 1 KiB.
func signed(b []byte, path, id string) []byte { return signedLines(b, path, id, padding) }

// signedLines is like signed, but pads the body with the given items.
func signedLines(b []byte, path, id, lines string) []byte {
	start := `{"id":"` + id + `","type":"invoice.paid","data":{"object":{"id":"in_` + id + `","customer":"cus_` + id + `","lines":[`
	return signedBody(b, path, start+lines+"{}]}}}")
}

var padding = strings.Repeat(item, kib/len(item))

// invoice is a Stripe event about a subscription's invoice, with all the fields that Stripe sends.
//
//go:embed testdata/invoice.json
var invoice string

// signedInvoice is like signed, but its body is a full invoice of about 7 KiB.
func signedInvoice(b []byte, path, id string) []byte {
	return signedBody(b, path, strings.ReplaceAll(invoice, "@id@", id))
}

func signedBody(b []byte, path, body string) []byte {
	now := strconv.FormatInt(time.Now().Unix(), 10)
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write([]byte(now + "." + body))
	b = fmt.Appendf(b, "POST %s HTTP/1.1\r\nHost: shop.example\r\nUser-Agent: Stripe/1.0\r\nContent-Type: application/json\r\n", path)
	return fmt.Appendf(b, "Content-Length: %d\r\nStripe-Signature: t=%s,v1=%x\r\n\r\n%s", len(body), now, mac.Sum(nil), body)
}

const kib = 1 << 10

// pages returns GET requests for an unprotected path.
func pages(addr string) load {
	return load{addr, func(b []byte, _ int64) []byte {
		return append(b, "GET /page HTTP/1.1\r\nHost: shop.example\r\nUser-Agent: Mozilla/5.0\r\n\r\n"...)
	}, ""}
}

// passing returns POST requests for an unprotected path, which oncegate passes through. They
// are signed like webhooks, so that the client does the same work for both.
func passing(addr string) load {
	return load{addr, func(b []byte, _ int64) []byte { return signed(b, "/page", "evt_1") }, ""}
}

func fresh(addr string) load {
	return load{addr, func(b []byte, n int64) []byte {
		return signed(b, "/stripe/webhook", "evt_"+strconv.FormatInt(n, 10))
	}, "fresh"}
}

// replayed delivers an event once, and returns a load that sends duplicates of that event.
func replayed(t *testing.T, addr, id string) load {
	l := load{addr, func(b []byte, _ int64) []byte { return signed(b, "/stripe/webhook", id) }, "fresh"}
	l.closed(1)(t, 0)
	l.result = "replay"
	return l
}

// A sample contains the duration of a run and the latency of each operation.
type sample struct {
	took   time.Duration
	delays []time.Duration
}

func (s *sample) rate() float64 { return float64(len(s.delays)) / s.took.Seconds() }

// A workload runs for about the given duration, and performs at least one operation.
type workload func(*testing.T, time.Duration) sample

// A worker performs one operation at a time.
type worker interface {
	do() error
	Close() error
}

// work runs n concurrent workers. Before each operation, a worker calls due to get the
// operation's scheduled start, from which its latency is measured. The worker stops when due
// returns the zero time.
func work(t *testing.T, n int, open func() (worker, error), due func(first bool) time.Time) sample {
	workers := make([]worker, n)
	for i := range workers {
		var err error
		if workers[i], err = open(); err != nil {
			t.Fatal(err)
		}
		defer workers[i].Close()
	}
	delays, errs := make([][]time.Duration, n), make([]error, n)
	var wg sync.WaitGroup
	start := time.Now()
	for i, w := range workers {
		wg.Go(func() {
			for at := due(true); !at.IsZero() && errs[i] == nil; at = due(false) {
				errs[i] = w.do()
				delays[i] = append(delays[i], time.Since(at))
			}
		})
	}
	wg.Wait()
	if err := cmp.Or(errs...); err != nil {
		t.Fatal(err)
	}
	return sample{time.Since(start), slices.Concat(delays...)}
}

// closedLoop returns a workload in which each worker starts its next operation as soon as
// the last one finishes.
func closedLoop(n int, open func() (worker, error)) workload {
	return func(t *testing.T, d time.Duration) sample {
		end := sync.OnceValue(func() time.Time { return time.Now().Add(d) })
		return work(t, n, open, func(first bool) time.Time {
			if now := time.Now(); now.Before(end()) || first {
				return now
			}
			return time.Time{}
		})
	}
}

func (l load) closed(conns int) workload { return closedLoop(conns, l.dial) }

// paced returns a workload that sends requests at random times, at the given average rate.
// Latency is measured from the scheduled time, so it includes any wait for a connection.
func (l load) paced(perSecond float64) workload {
	return func(t *testing.T, d time.Duration) sample {
		moments := make(chan time.Time, 1+int(perSecond*d.Seconds()))
		var clock sync.WaitGroup
		defer clock.Wait()
		begin := sync.OnceFunc(func() { clock.Go(func() { pace(moments, perSecond) }) })
		return work(t, 8, l.dial, func(bool) time.Time { begin(); return <-moments })
	}
}

// pace generates cap(moments) Poisson-distributed times, and sends each when it is due.
func pace(moments chan<- time.Time, perSecond float64) {
	defer close(moments)
	at := time.Now()
	for range cap(moments) {
		for wait := time.Until(at); wait > 0; wait = time.Until(at) {
			runtime.Gosched() // let the woken worker run before this thread blocks
			pause := unix.NsecToTimeval(int64(max(time.Until(at), 0)))
			unix.Select(0, nil, nil, nil, &pause) // more precise than time.Sleep
		}
		moments <- at
		at = at.Add(time.Duration(rand.ExpFloat64() / perSecond * float64(time.Second)))
	}
}

// A client sends benchmark requests over one connection. It parses as little of each
// response as possible, because it shares the CPUs with the server.
type client struct {
	net.Conn
	load      load
	responses *bufio.Reader
	request   []byte
}

func (l load) dial() (worker, error) {
	conn, err := net.Dial("tcp", l.addr)
	return &client{Conn: conn, load: l, responses: bufio.NewReader(conn)}, err
}

func (c *client) do() error {
	c.request = c.load.next(c.request[:0], requests.Add(1))
	if _, err := c.Write(c.request); err != nil {
		return err
	}
	ok, result, length := false, "", -1
	for {
		line, err := c.responses.ReadSlice('\n')
		if err != nil {
			return err
		}
		switch name, value, _ := bytes.Cut(bytes.TrimSpace(line), []byte(" ")); string(name) {
		case "HTTP/1.1":
			ok = string(value) == "200 OK"
		case "Content-Length:":
			length, _ = strconv.Atoi(string(value))
		case "Oncegate-Result:":
			result = string(value)
		case "":
			if !ok || result != c.load.result && c.load.result != anyResult {
				return fmt.Errorf("got status 200 = %v and result %q, want 200 and %q", ok, result, c.load.result)
			}
			_, err := c.responses.Discard(length)
			return err
		}
	}
}

// quantile returns the q-th quantile of delays, which it sorts.
func quantile(delays []time.Duration, q float64) time.Duration {
	slices.Sort(delays)
	return delays[min(len(delays)-1, int(q*float64(len(delays))))]
}
