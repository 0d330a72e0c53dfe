package connlimit

import (
	"bytes"
	"container/list"
	"errors"
	"math"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// A Conn is a connection that occupies one of a Listener's slots.
type Conn struct {
	net.Conn
	listener *Listener
	once     sync.Once
	unread   []byte // see Unread

	// These fields are guarded by listener.mu.
	phase       phase
	since       time.Duration // when the phase began; see now
	element     *list.Element
	evicted     bool // closed to free its slot
	interrupted bool // evicted during a request or response

	// lines counts the header lines read so far. It is notReadingHeader once the server has
	// all the headers.
	lines atomic.Int64
	// betweenRequests is true while the server considers the connection idle. early is true
	// if the next request's first byte arrived before that. deadlines counts the calls to
	// SetReadDeadline since the connection became idle.
	betweenRequests, early atomic.Bool
	deadlines              atomic.Int64
	in, out                stall

	active, wrote, ended, closing atomic.Bool // see lingers
}

// A four-byte header line costs about 120 bytes of memory, so the number of lines is
// limited. The count may include body lines that arrive with the end of the headers. That is
// harmless, because the limit is only checked before reading more headers.
const (
	maxHeaderLines   = 256
	notReadingHeader = math.MinInt64
)

var errHeaderLines = errors.New("request has too many header lines")

// Read implements net.Conn. It fails if a request has too many header lines.
func (c *Conn) Read(b []byte) (int, error) {
	// The server uses one-byte reads to detect disconnects. They do not count as waiting for
	// the client.
	return c.accountedRead(b, len(b) == 1)
}

func (c *Conn) accountedRead(b []byte, disconnectCheck bool) (int, error) {
	before := c.lines.Load()
	if before > maxHeaderLines {
		return 0, errHeaderLines
	}
	if !disconnectCheck {
		c.in.open()
	}
	n, err := c.read(b)
	if !disconnectCheck {
		c.in.close(n)
	}
	if before >= 0 {
		c.lines.CompareAndSwap(before, before+int64(bytes.Count(b[:n], []byte{'\n'})))
	}
	switch {
	case n == 0:
	case disconnectCheck:
		c.early.Store(true)
	case before >= 0:
		c.beginHeader(n)
	}
	if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
		c.ended.Store(true)
	}
	return n, err
}

// ReadBody is like Read, but even a one-byte read counts as waiting for the client.
func (c *Conn) ReadBody(b []byte) (int, error) { return c.accountedRead(b, false) }

func (c *Conn) read(b []byte) (int, error) {
	if len(c.unread) == 0 {
		return c.Conn.Read(b)
	}
	n := copy(b, c.unread)
	c.unread = c.unread[n:]
	if len(c.unread) == 0 {
		c.unread = nil
	}
	return n, nil
}

// Unread pushes a copy of b back, so that the next Read returns it. It must not be called
// concurrently with Read.
func (c *Conn) Unread(b []byte) { c.unread = slices.Concat(b, c.unread) }

// beginHeader starts the header timeout when the first n bytes of a request arrive on an
// idle connection. http.Server would not start it until it has four bytes.
func (c *Conn) beginHeader(n int) {
	const enough = 4
	if n < enough && c.betweenRequests.Load() && c.listener.move(c, inHeader) {
		_ = c.Conn.SetReadDeadline(time.Now().Add(c.listener.HeaderTimeout))
	}
}

// SetReadDeadline implements net.Conn. It also detects the start of a request, because
// http.Server calls it twice between requests: first when the connection becomes idle, and
// again when the next request begins.
func (c *Conn) SetReadDeadline(t time.Time) error {
	if c.betweenRequests.Load() {
		switch c.deadlines.Add(1) {
		case 1:
			if limit := time.Now().Add(c.listener.HeaderTimeout); c.early.Load() && limit.Before(t) {
				t = limit
			}
		case 2:
			c.listener.move(c, inHeader)
		}
	}
	return c.Conn.SetReadDeadline(t)
}

// Write implements net.Conn.
func (c *Conn) Write(b []byte) (int, error) {
	c.wrote.Store(true)
	c.out.open()
	n, err := c.Conn.Write(b)
	c.out.close(n)
	return n, err
}

// Close implements net.Conn. It frees the connection's slot.
func (c *Conn) Close() error {
	if !c.closing.Swap(true) && c.lingers() {
		c.linger()
	}
	return c.end()
}

func (c *Conn) end() error {
	err := c.Conn.Close()
	c.once.Do(func() {
		c.listener.move(c, untracked)
		<-c.listener.slots
	})
	return err
}

// evict closes a connection that markEvicted has marked. It discards the unsent part of an
// interrupted response, which the kernel would otherwise keep for minutes.
func (c *Conn) evict() {
	c.closing.Store(true)
	if c.interrupted {
		_ = c.SetLinger(0)
	}
	_ = c.end()
}

// SetLinger calls [net.TCPConn.SetLinger], so that a handler can reset the connection.
func (c *Conn) SetLinger(sec int) error {
	if tcp, ok := c.Conn.(interface{ SetLinger(sec int) error }); ok {
		return tcp.SetLinger(sec)
	}
	return net.ErrClosed
}

// A stall measures how long reads or writes have waited for the client, minus the time that
// the transferred bytes would take at minRate.
type stall struct {
	since, pending atomic.Int64 // nanoseconds; since is 0 when not waiting
}

var clock = time.Now()

// now returns a monotonic time that is always positive.
func now() time.Duration { return time.Since(clock) + 1 }

func (t *stall) open() { t.since.Store(int64(now())) }

func (t *stall) close(n int) {
	pending := t.pending.Load() + int64(now()) - t.since.Load() - int64(n)*int64(time.Second)/minRate
	t.pending.Store(max(pending, 0))
	t.since.Store(0)
}

func (t *stall) reset() { t.pending.Store(0) }

func (t *stall) waits() bool { return t.since.Load() > 0 }

func (t *stall) outstanding(at time.Duration) time.Duration {
	since := t.since.Load()
	if since == 0 {
		return 0
	}
	return time.Duration(t.pending.Load()) + max(at-time.Duration(since), 0)
}
