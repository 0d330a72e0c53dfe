package flood

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"oncegate/internal/sleep"
)

// An attack is one kind of hostile traffic, with counters for its results.
type attack struct {
	name string
	// open means that the attack's requests need no signature and may succeed.
	open bool
	run  func(context.Context, *attack)

	begun     atomic.Int64 // requests or connections started
	rejected  atomic.Int64 // 4xx and 5xx
	ended     atomic.Int64 // closed without a response
	succeeded atomic.Int64 // 2xx and 3xx
}

func (a *attack) got(status int) {
	switch {
	case status >= 400:
		a.rejected.Add(1)
	case status >= 200:
		a.succeeded.Add(1)
	default:
		a.ended.Add(1)
	}
}

// A slowAttack keeps n connections open with unfinished exchanges. It reopens closed
// connections after a pause.
type slowAttack struct {
	addr, from string
	n          int
	begin      func(i int) []byte
	drip       time.Duration // interval between extra bytes; 0 sends none
	noRead     bool          // never read the response
	pause      time.Duration
}

func (s *slowAttack) run(ctx context.Context, a *attack) {
	var all sync.WaitGroup
	defer all.Wait()
	for i := range s.n {
		all.Go(func() {
			sleep.For(ctx, s.pause*time.Duration(i)/time.Duration(s.n)) // stagger the connections
			for ctx.Err() == nil {
				a.got(s.one(ctx, a, i))
				sleep.For(ctx, s.pause)
			}
		})
	}
}

// noReadTime is how long a client that never reads keeps its connection, since it cannot
// detect that the server closed it.
const noReadTime = 10 * time.Second

// one keeps a connection open until the server closes it. It returns the response status, or
// 0.
func (s *slowAttack) one(ctx context.Context, a *attack, i int) (status int) {
	d := dialerFrom(s.from)
	c, err := d.DialContext(ctx, "tcp", s.addr)
	if err != nil {
		return 0
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	a.begun.Add(1)
	if tcp, ok := c.(*net.TCPConn); ok && s.noRead {
		_ = tcp.SetReadBuffer(4 << 10)
	}
	if _, err := c.Write(s.begin(i)); err != nil {
		return 0
	}
	if s.noRead {
		sleep.For(ctx, noReadTime)
		return 0
	}
	line := make([]byte, 0, 16)
	for {
		if s.drip > 0 {
			_ = c.SetReadDeadline(time.Now().Add(s.drip))
		}
		var piece [512]byte
		n, err := c.Read(piece[:])
		line = append(line, piece[:min(n, cap(line)-len(line))]...)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			_, err = c.Write([]byte("x"))
		}
		if err != nil {
			return statusOf(line)
		}
	}
}

// statusOf returns the code in an HTTP status line, or 0.
func statusOf(line []byte) int {
	rest, ok := bytes.CutPrefix(line, []byte("HTTP/1.1 "))
	if !ok || len(rest) < 3 {
		return 0
	}
	n, err := strconv.Atoi(string(rest[:3]))
	if err != nil {
		return 0
	}
	return n
}

// A wave repeatedly posts n concurrent requests.
type wave struct {
	url, from string
	n         int
	request   func(i int) (path string, header http.Header, body []byte)
	pause     time.Duration
}

func (w *wave) run(ctx context.Context, a *attack) {
	d := dialerFrom(w.from)
	client := &http.Client{Timeout: time.Minute, Transport: &http.Transport{DialContext: d.DialContext, DisableKeepAlives: true}}
	for i := 0; ctx.Err() == nil; {
		var all sync.WaitGroup
		for range w.n {
			number := i
			i++
			all.Go(func() { a.got(w.post(ctx, client, a, number)) })
		}
		all.Wait()
		sleep.For(ctx, w.pause)
	}
}

func (w *wave) post(ctx context.Context, client *http.Client, a *attack, i int) (status int) {
	path, header, body := w.request(i)
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, w.url+path, bytes.NewReader(body))
	if err != nil {
		return 0
	}
	request.Header = header
	a.begun.Add(1)
	response, err := client.Do(request)
	if err != nil {
		return 0
	}
	defer response.Body.Close()
	_, _ = io.Copy(io.Discard, response.Body)
	return response.StatusCode
}
