// Package inflight bounds what a server has in flight at a time: deliveries, the bytes
// that they hold, and who may be at the app without a signature.
package inflight

import (
	"container/list"
	"errors"
	"sync"
	"time"
)

var (
	// ErrOverload: as many deliveries, or bytes of them, are in flight as may be.
	ErrOverload = errors.New("too much in flight")
	// ErrUnread: there is no room to read and verify the body; or it was dropped,
	// since it held much for long, for another. It is forwarded on no account.
	ErrUnread = errors.New("no room to read and verify the delivery")
)

// A Share is a part of what may be in flight, with bounds of its own: what one of
// them holds is not taken from the others.
type Share int

const (
	// Unread deliveries are being read and verified. Whoever they are from, one
	// that holds much for long makes room for another.
	Unread Share = iota
	// Claims are verified deliveries.
	Claims
	// Aside are verified ones for which Claims has no room: forwarded all the same,
	// without a claim, where their route says so.
	Aside
	// Open are deliveries that go on without a signature, since their route asks
	// for none, or of a handshake none.
	Open
	// Spare is for bodies that are no delivery's, or only watched.
	Spare
	shares
)

// A Limiter counts the deliveries in flight, and the bytes of their bodies, of what is
// read out of them, and of their answers, against limits: that on all of them, and
// each share's. The zero Limiter takes nothing. It is safe for concurrent use.
type Limiter struct {
	mu     sync.Mutex // guards what follows
	total  int64      // bytes
	most   int64
	shares [shares]holding

	unread list.List // oldest first, but for those that were dropped
	// leaving are bytes of those, which they give back in a moment.
	leaving int64
	freed   chan struct{} // closed when something is given back; nil: nobody waits
}

// A holding is what a share holds, and may hold. One delivery alone may hold more
// bytes: it would fit never else.
type holding struct {
	deliveries, mostDeliveries int
	bytes, mostBytes           int64
}

// leastUnread is how many may be read at once, however few may be in flight.
const leastUnread = 64

// Limit sets the limits. Each share that is needed has a part; Claims has the rest.
func (l *Limiter) Limit(deliveries int, bytes int64, need Needs) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.most = bytes
	set := func(s Share, deliveries int, bytes int64) {
		l.shares[s].mostDeliveries, l.shares[s].mostBytes = deliveries, bytes
	}
	rest := bytes
	part := func(s Share, needed bool, deliveries int, bytes int64) {
		if !needed {
			deliveries, bytes = 0, 0
		}
		set(s, deliveries, bytes)
		rest -= bytes
	}
	part(Unread, true, max(deliveries, leastUnread), bytes/4)
	// The largest body has to be read, while there is room for it in all.
	l.shares[Unread].mostBytes = max(bytes/4, need.Largest)
	part(Aside, need.Aside, max(deliveries/4, 1), bytes/8)
	part(Spare, need.Spare, 0, bytes/4)
	switch {
	case !need.Claims: // there is nobody to keep anything for
		part(Open, need.Open, deliveries, rest)
	case need.Open:
		part(Open, true, max(deliveries/2, 1), bytes/8)
	default: // handshakes at most
		part(Open, true, max(deliveries/16, 1), bytes/16)
	}
	set(Claims, deliveries, rest)
}

// Needs says which shares a configuration can use.
type Needs struct {
	Claims, Aside, Open, Spare bool
	Largest                    int64 // body, in bytes
}

// Enter takes a delivery in, unread. Where as many as may be are, that which came
// first is dropped.
func (l *Limiter) Enter(s *Slot) {
	l.mu.Lock()
	defer l.mu.Unlock()
	own := &l.shares[Unread]
	for own.deliveries > 0 && own.deliveries >= own.mostDeliveries {
		oldest, _ := l.unread.Front().Value.(*Slot)
		l.drop(oldest)
	}
	s.limiter, s.in, s.reading, s.share = l, true, true, Unread
	own.deliveries++
	s.element = l.unread.PushBack(s)
}

// Admit takes in what was verified long ago, if there is room.
func (l *Limiter) Admit(s *Slot, bytes int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	own := &l.shares[Claims]
	if own.deliveries >= own.mostDeliveries || l.total+bytes > l.most || !own.fits(0, bytes, 0) {
		return false
	}
	s.limiter, s.in, s.share = l, true, Claims
	own.deliveries++
	l.add(s, bytes)
	return true
}

// drop makes an unread delivery end: its reading fails, its questions are given up.
func (l *Limiter) drop(s *Slot) {
	l.unread.Remove(s.element)
	l.shares[Unread].deliveries--
	s.dropped = true
	l.leaving += s.bytes
	if s.cancel != nil {
		s.cancel()
	}
	l.wake() // it may be waiting for room
	if s.reading {
		// An error says that this connection has no deadlines; then its own ends it.
		_ = s.control.SetReadDeadline(time.Unix(1, 0))
	}
}

// fits reports whether there is room for n more bytes of a delivery once so many
// others are given back.
func (l *Limiter) fits(s *Slot, n, leaving int64) bool {
	own := &l.shares[s.share]
	if s.share == Unread {
		return l.total-leaving+n <= l.most && own.fits(s.bytes, n, leaving)
	}
	return l.total-leaving+n <= l.most && own.fits(s.bytes, n, 0)
}

func (own *holding) fits(mine, n, leaving int64) bool {
	return own.bytes-leaving+n <= own.mostBytes || own.bytes-leaving == mine
}

// costliest returns the unread delivery that has held most for longest.
func (l *Limiter) costliest(now time.Time) (worst *Slot) {
	var cost float64
	for e := l.unread.Front(); e != nil; e = e.Next() {
		s, _ := e.Value.(*Slot)
		if c := float64(s.bytes) * float64(now.Sub(s.arrived)+time.Millisecond); worst == nil || c > cost {
			worst, cost = s, c
		}
	}
	return worst
}

// await waits, without the mutex, until something is given back or dropped.
func (l *Limiter) await(limit <-chan time.Time) bool {
	if l.freed == nil {
		l.freed = make(chan struct{})
	}
	freed := l.freed
	l.mu.Unlock()
	defer l.mu.Lock()
	select {
	case <-freed:
		return true
	case <-limit:
		return false
	}
}

func (l *Limiter) wake() {
	if l.freed != nil {
		close(l.freed)
		l.freed = nil
	}
}

func (l *Limiter) add(s *Slot, n int64) {
	s.bytes += n
	l.shares[s.share].bytes += n
	l.total += n
	if s.dropped {
		l.leaving += n
	}
}

// Take takes n bytes for a body that is no delivery's, or is only watched, if there
// is room to spare. It implements forward.Room.
func (l *Limiter) Take(n int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	own := &l.shares[Spare]
	if own.bytes+n > own.mostBytes || l.total+n > l.most {
		return false
	}
	own.bytes += n
	l.total += n
	return true
}

// GiveBack gives back what Take took.
func (l *Limiter) GiveBack(n int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.shares[Spare].bytes -= n
	l.total -= n
	l.wake()
}

// A Count is a number of deliveries, and what they hold in bytes.
type Count struct{ Deliveries, Bytes int64 }

// InFlight counts what is in flight, and what of that is unread.
func (l *Limiter) InFlight() (all, unread Count) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for s := range l.shares {
		all.Deliveries += int64(l.shares[s].deliveries)
	}
	all.Bytes = l.total
	return all, Count{int64(l.shares[Unread].deliveries), l.shares[Unread].bytes}
}
