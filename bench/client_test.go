package bench

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"net"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

const secret = "whsec_of_the_benchmark"

// A load is what is asked of a server, over and over.
type load struct {
	addr string
	// next writes a request; n is another with each.
	next func(b []byte, n int64) []byte
	// result is the Oncegate-Result that each answer must have; empty: none.
	result string
}

var requests atomic.Int64

// item is what events are filled with: JSON of short names and values, as providers send it.
const item = `{"object":"line_item","amount":1999,"currency":"eur","description":"A course","livemode":true,"tax":null},`

// signed appends a delivery as Stripe signs it, with a body of about so many bytes.
func signed(b []byte, path, id string, size int) []byte {
	now := strconv.FormatInt(time.Now().Unix(), 10)
	start, end, items := `{"id":"`+id+`","type":"invoice.paid","data":{"object":{"id":"in_1","lines":[`, "{}]}}}", size/len(item)
	b = fmt.Appendf(b, "POST %s HTTP/1.1\r\nHost: shop.example\r\nUser-Agent: Stripe/1.0\r\nContent-Type: application/json\r\nContent-Length: %d\r\nStripe-Signature: t=%s,v1=",
		path, len(start)+items*len(item)+len(end), now)
	signature := len(b)
	b = append(append(b, make([]byte, 2*sha256.Size)...), "\r\n\r\n"...)
	body := len(b)
	b = append(b, start...)
	for range items {
		b = append(b, item...)
	}
	b = append(b, end...)
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write([]byte(now + "."))
	mac.Write(b[body:])
	hex.Encode(b[signature:], mac.Sum(nil))
	return b
}

const kib = 1 << 10

func event(b []byte, id string) []byte { return signed(b, "/stripe/webhook", id, kib) }

// passing sends deliveries to a path that is no route: all loads cost their client the same.
func passing(addr string, size int) load {
	return load{addr, func(b []byte, _ int64) []byte { return signed(b, "/page", "evt_1", size) }, ""}
}

func fresh(addr string, size int) load {
	return load{addr, func(b []byte, n int64) []byte {
		return signed(b, "/stripe/webhook", "evt_"+strconv.FormatInt(n, 10), size)
	}, "fresh"}
}

// replayed runs an event once, and returns the load of its duplicates.
func replayed(t *testing.T, addr, id string, size int) load {
	l := load{addr, func(b []byte, _ int64) []byte { return signed(b, "/stripe/webhook", id, size) }, "fresh"}
	l.closed(1)(t, 0)
	l.result = "replay"
	return l
}

// A sample is what was done in some time.
type sample struct {
	took   time.Duration
	delays []time.Duration
}

func (s *sample) rate() float64 { return float64(len(s.delays)) / s.took.Seconds() }

// A workload works for about as long as given, and does something at least once.
type workload func(*testing.T, time.Duration) sample

// A worker does one thing at a time.
type worker interface {
	do() error
	Close() error
}

// work has n workers do something at each moment that due returns, until that is zero.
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

// closedLoop has each worker go on as soon as it is done.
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

func (l load) open(rate func() float64) workload { return openLoop(rate, l.dial) }

// openLoop asks at random moments, so many a second, whatever the server does. Delays count from
// when a request was due, as those of pgbench -R do.
func openLoop(rate func() float64, open func() (worker, error)) workload {
	return func(t *testing.T, d time.Duration) sample {
		perSecond := rate()
		moments := make(chan time.Time, 1+int(perSecond*d.Seconds()))
		var clock sync.WaitGroup
		defer clock.Wait()
		begin := sync.OnceFunc(func() { clock.Go(func() { pace(moments, perSecond) }) })
		return work(t, 32, open, func(bool) time.Time { begin(); return <-moments })
	}
}

// pace sends as many moments as the channel holds, each when it has come.
func pace(moments chan<- time.Time, perSecond float64) {
	defer close(moments)
	at := time.Now()
	for range cap(moments) {
		for wait := time.Until(at); wait > 0; wait = time.Until(at) {
			runtime.Gosched() // who was just woken would wait for this thread
			pause := unix.NsecToTimeval(int64(max(time.Until(at), 0)))
			unix.Select(0, nil, nil, nil, &pause) // time.Sleep takes a millisecond at least
		}
		moments <- at
		at = at.Add(time.Duration(rand.ExpFloat64() / perSecond * float64(time.Second)))
	}
}

// A client is one connection of a load. It shares the machine with what it measures, and so
// reads no more of an answer than it must.
type client struct {
	net.Conn
	load    load
	answers *bufio.Reader
	request []byte
}

func (l load) dial() (worker, error) {
	conn, err := net.Dial("tcp", l.addr)
	return &client{Conn: conn, load: l, answers: bufio.NewReader(conn)}, err
}

func (c *client) do() error {
	c.request = c.load.next(c.request[:0], requests.Add(1))
	if _, err := c.Write(c.request); err != nil {
		return err
	}
	ok, result, length := false, "", -1
	for {
		line, err := c.answers.ReadSlice('\n')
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
			if !ok || result != c.load.result {
				return fmt.Errorf("answered 200: %v, as %q; want %q", ok, result, c.load.result)
			}
			_, err := c.answers.Discard(length)
			return err
		}
	}
}

// quantile returns the q-th quantile of delays, which it sorts.
func quantile(delays []time.Duration, q float64) time.Duration {
	slices.Sort(delays)
	return delays[min(len(delays)-1, int(q*float64(len(delays))))]
}
