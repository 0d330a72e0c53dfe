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

// A Conn is a connection with a slot.
type Conn struct {
	net.Conn
	listener *Listener
	once     sync.Once
	unread   []byte // see Unread

	// guarded by the Listener's mutex
	phase   phase
	since   time.Duration // on the clock of now
	element *list.Element
	evicted bool // for another
	cut     bool // in the middle of its request or answer

	// lines of the head that is being read, as far as it has come; noHead while
	// none is. http.Server says that a connection is active when it has the head.
	lines atomic.Int64
	// between says that http.Server takes it for idle, early that a byte of the next
	// head came before it was; deadlines are how many were set since.
	between, early atomic.Bool
	deadlines      atomic.Int64
	in, out        stall

	active, wrote, ended, closing atomic.Bool // see lingers
}

// A line of a head takes some 120 bytes beside its own, which may be four; Apache
// takes a hundred lines. What stands after the head's end in what was read with
// it is counted too, and does no harm: then nothing more is read for the head.
const (
	headLines = 256
	noHead    = math.MinInt64
)

var errHeadLines = errors.New("the head has too many lines")

// Read implements net.Conn, and bounds the lines of a head.
func (c *Conn) Read(b []byte) (int, error) {
	// A server reads one byte at a time where it wants nothing of the client and only
	// watches whether it leaves.
	return c.accountedRead(b, len(b) == 1)
}

func (c *Conn) accountedRead(b []byte, watches bool) (int, error) {
	before := c.lines.Load()
	if before > headLines {
		return 0, errHeadLines
	}
	if !watches {
		c.in.open()
	}
	n, err := c.read(b)
	if !watches {
		c.in.close(n)
	}
	if before >= 0 {
		c.lines.CompareAndSwap(before, before+int64(bytes.Count(b[:n], []byte{'\n'})))
	}
	switch {
	case n == 0:
	case watches:
		c.early.Store(true)
	case before >= 0:
		c.beginHead(n)
	}
	if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
		c.ended.Store(true)
	}
	return n, err
}

// ReadBody is Read for who waits for a request's body, even for its last byte.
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

// Unread puts a copy of b before what is still to be read, for a server that takes the
// connection over. Nobody may be reading meanwhile.
func (c *Conn) Unread(b []byte) { c.unread = slices.Concat(b, c.unread) }

// beginHead notes that a head has begun on an idle connection. http.Server does
// when it has four bytes, however long the rest of them takes.
func (c *Conn) beginHead(n int) {
	const enough = 4
	if n < enough && c.between.Load() && c.listener.move(c, inHead) {
		_ = c.Conn.SetReadDeadline(time.Now().Add(c.listener.HeadTimeout))
	}
}

// SetReadDeadline implements net.Conn. Of an idle connection http.Server sets it
// twice: when it has become idle, and when the next head has begun.
func (c *Conn) SetReadDeadline(t time.Time) error {
	if c.between.Load() {
		switch c.deadlines.Add(1) {
		case 1:
			if limit := time.Now().Add(c.listener.HeadTimeout); c.early.Load() && limit.Before(t) {
				t = limit
			}
		case 2:
			c.listener.move(c, inHead)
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

// Close implements net.Conn, and gives the slot back.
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

// evict closes a connection that was dismissed. What one has not taken of its answer is
// thrown away: the kernel would keep it for minutes.
func (c *Conn) evict() {
	c.closing.Store(true)
	if c.cut {
		_ = c.SetLinger(0)
	}
	_ = c.end()
}

// SetLinger is net.TCPConn's: proxy resets a connection with it.
func (c *Conn) SetLinger(sec int) error {
	if tcp, ok := c.Conn.(interface{ SetLinger(sec int) error }); ok {
		return tcp.SetLinger(sec)
	}
	return net.ErrClosed
}

// A stall says how long a client has been waited for in one direction, less what it
// has had to do there at a decent pace.
type stall struct {
	since, pending atomic.Int64 // nanoseconds; since is 0 while nothing is waited for
}

var clock = time.Now()

// now is a clock whose zero is before everything.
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
