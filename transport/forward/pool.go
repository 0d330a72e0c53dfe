package forward

import (
	"sync"
	"time"
)

// A pool is a stack of idle connections. The most recently used one is reused first, so that
// surplus connections expire.
type pool struct {
	max     int
	timeout time.Duration

	mu     sync.Mutex // guards the fields below
	idle   []*conn
	sweep  *time.Timer // nil if no expiry is scheduled
	closed bool
}

// newPool returns a pool of up to max idle connections. A timeout of 0 disables pooling.
func newPool(max int, timeout time.Duration) *pool {
	if timeout == 0 {
		max = 0
	}
	return &pool{max: max, timeout: timeout}
}

// get returns a reusable connection, or nil. It closes any unusable connections that it
// finds.
func (p *pool) get() *conn {
	for {
		c := p.pop()
		if c == nil {
			return nil
		}
		if time.Since(c.idle) < p.timeout && c.reusable() {
			return c
		}
		c.abort()
	}
}

func (p *pool) pop() *conn {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := len(p.idle)
	if n == 0 {
		return nil
	}
	c := p.idle[n-1]
	p.idle[n-1] = nil
	p.idle = p.idle[:n-1]
	return c
}

// put adds c to the pool, or closes it if the pool is full.
func (p *pool) put(c *conn) {
	c.idle = time.Now()
	c.socket.sent.Store(false)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || len(p.idle) >= p.max {
		c.abort()
		return
	}
	p.idle = append(p.idle, c)
	if p.sweep == nil {
		p.sweep = time.AfterFunc(p.timeout, p.expire)
	}
}

// expire closes connections that have been idle too long, and schedules the next expiry.
func (p *pool) expire() {
	p.mu.Lock()
	defer p.mu.Unlock()
	old := 0
	for old < len(p.idle) && time.Since(p.idle[old].idle) >= p.timeout {
		p.idle[old].abort()
		old++
	}
	kept := copy(p.idle, p.idle[old:])
	clear(p.idle[kept:])
	p.idle = p.idle[:kept]
	p.sweep = nil
	if kept > 0 && !p.closed {
		p.sweep = time.AfterFunc(p.timeout-time.Since(p.idle[0].idle), p.expire)
	}
}

func (p *pool) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
	for _, c := range p.idle {
		c.abort()
	}
	p.idle = nil
	if p.sweep != nil {
		p.sweep.Stop()
		p.sweep = nil
	}
}
