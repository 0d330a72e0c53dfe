package connlimit

import (
	"cmp"
	"slices"
	"time"
)

// An attacker can cheaply fill every slot by sending or reading very slowly. A new
// connection therefore evicts one that has been waiting for its client, starting with the
// longest wait. Legitimate clients rarely keep the server waiting.
const (
	// Connections that have waited at least longWait for their client are evicted first. If
	// there are none, a wait of Options.Grace is enough.
	longWait = time.Second
	// minRate is the rate in bytes per second below which a transfer counts as stalled.
	minRate = 1 << 10
	// scanLimit is the number of active connections examined for one eviction. The next
	// eviction continues with the others.
	scanLimit = 64
)

// victim returns the connection to evict, or nil. It prefers connections that are about to
// close or whose client has stalled. Idle connections come last, because a request may
// already be on its way over them. It never picks a connection that is only waiting for the
// app. The caller must hold l.mu.
func (l *Listener) victim(at time.Duration) *Conn {
	lingered, oldestIdle := l.first(lingering), l.first(idle)
	waited := longest(at, l.first(inHeader), l.slowest(at))
	for _, limit := range []time.Duration{longWait, l.Grace} {
		for _, c := range []*Conn{lingered, waited} {
			if c != nil && c.waitTime(at) >= limit {
				return c
			}
		}
	}
	if oldestIdle != nil && oldestIdle.waitTime(at) >= l.Grace {
		return oldestIdle
	}
	return nil
}

// first returns the connection at the front of a phase's queue, or nil if the queue is empty.
func (l *Listener) first(p phase) *Conn {
	e := l.queues[p].Front()
	if e == nil {
		return nil
	}
	c, _ := e.Value.(*Conn)
	return c
}

// EvictStalled closes one connection whose client has stalled during a request or response.
// It reports whether it found one.
func (l *Listener) EvictStalled() bool {
	l.mu.Lock()
	at := now()
	c := l.slowest(at)
	found := c != nil && c.waitTime(at) >= l.Grace
	if found {
		l.markEvicted(c)
	}
	l.mu.Unlock()
	if found {
		c.evict()
	}
	return found
}

// longest returns the connection that has waited longest for its client. It ignores nil
// arguments.
func longest(at time.Duration, conns ...*Conn) *Conn {
	conns = slices.DeleteFunc(conns, func(c *Conn) bool { return c == nil })
	if len(conns) == 0 {
		return nil
	}
	return slices.MaxFunc(conns, func(a, b *Conn) int { return cmp.Compare(a.waitTime(at), b.waitTime(at)) })
}

// slowest examines up to scanLimit active connections and returns the most stalled one, or
// nil.
func (l *Listener) slowest(at time.Duration) (worst *Conn) {
	q := &l.queues[working]
	for range min(scanLimit, q.Len()) {
		c := l.first(working)
		q.MoveToBack(c.element)
		if c.in.waits() || c.out.waits() {
			worst = longest(at, c, worst)
		}
	}
	return worst
}

// waitTime returns how long the connection has been waiting for its client.
func (c *Conn) waitTime(at time.Duration) time.Duration {
	if c.phase == working {
		return max(c.in.outstanding(at), c.out.outstanding(at))
	}
	return at - c.since
}
