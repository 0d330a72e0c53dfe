package connlimit

import (
	"cmp"
	"slices"
	"time"
)

// A stranger may take every slot with what costs him nothing: heads, bodies and
// readers of answers that come to no end. So whoever needs a slot gets that of a
// connection that waits for its client, and of those that of the one which has waited
// longest: an honest client is quick to do its part.
const (
	// longWait is how long one that was refused may be read on before it goes first.
	longWait = time.Second
	// minRate is how many bytes a second a client has to move so that its body or its
	// answer counts as under way.
	minRate = 1 << 10
	// looks is how many of those that work are looked at for one slot; the others'
	// turn comes with the next.
	looks = 64
)

// victim returns who is to make room: one that was refused and is only read on, or
// whose request or answer its client keeps waiting, for long or at least for a while;
// and one that is idle only where there is none, since a request may just be coming
// there. None of them is in the app. To be called with the mutex.
func (l *Listener) victim(at time.Duration) *Conn {
	lingered, still := l.first(lingering), l.first(idle)
	waited := longest(at, l.first(inHead), l.slowest(at))
	for _, limit := range []time.Duration{longWait, l.Grace} {
		for _, c := range []*Conn{lingered, waited} {
			if c != nil && c.kept(at) >= limit {
				return c
			}
		}
	}
	if still != nil && still.kept(at) >= l.Grace {
		return still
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

// EvictStalled closes one of those whose requests have begun and whose clients keep them
// waiting, and reports whether there was one.
func (l *Listener) EvictStalled() bool {
	l.mu.Lock()
	at := now()
	c := l.slowest(at)
	found := c != nil && c.kept(at) >= l.Grace
	if found {
		l.dismiss(c)
	}
	l.mu.Unlock()
	if found {
		c.evict()
	}
	return found
}

// longest returns which of the connections has been waited for longest, if there is any.
func longest(at time.Duration, conns ...*Conn) *Conn {
	conns = slices.DeleteFunc(conns, func(c *Conn) bool { return c == nil })
	if len(conns) == 0 {
		return nil
	}
	return slices.MaxFunc(conns, func(a, b *Conn) int { return cmp.Compare(a.kept(at), b.kept(at)) })
}

// slowest returns, of some that work, the one which keeps waiting longest, if any
// does.
func (l *Listener) slowest(at time.Duration) (worst *Conn) {
	q := &l.queues[working]
	for range min(looks, q.Len()) {
		c := l.first(working)
		q.MoveToBack(c.element)
		if c.in.waits() || c.out.waits() {
			worst = longest(at, c, worst)
		}
	}
	return worst
}

// kept is how long a connection's client has been waited for.
func (c *Conn) kept(at time.Duration) time.Duration {
	if c.phase == working {
		return max(c.in.outstanding(at), c.out.outstanding(at))
	}
	return at - c.since
}
