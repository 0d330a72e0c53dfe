package consume

import (
	"container/list"
	"context"
	"sync"
	"time"
)

// windowBytes is how much of a queue may be in flight before no more is received.
const windowBytes = 16 << 20

// headerSize is what an empty header takes, in a message and in its source's own form of it.
const headerSize = 72

// A window holds the messages that are in flight. Its zero value is empty.
type window struct {
	monitor            // guards what follows
	seats    list.List // of *seat, the oldest first
	last     map[string]*seat
	reserved int
	bytes    int
	lowWater int // the most seats that leave room for a receive
}

// A seat is one message's place in a window.
type seat struct {
	element  *list.Element
	object   string
	size     int
	received time.Time
	// turn is closed when the message before it of its object has left; nil: there was none.
	turn chan struct{}
	next *seat
}

// reserve waits for room for n messages among size, and reports whether ctx has lasted. All
// callers at a time say the same numbers.
func (w *window) reserve(ctx context.Context, n, size int) bool {
	w.Lock()
	defer w.Unlock()
	w.lowWater = size - n
	for ctx.Err() == nil {
		if w.hasRoom() {
			w.reserved += n
			return true
		}
		w.wait(ctx, 0)
	}
	return false
}

func (w *window) hasRoom() bool {
	return w.seats.Len()+w.reserved <= w.lowWater && w.bytes < windowBytes
}

func (w *window) unreserve(n int) {
	w.Lock()
	defer w.Unlock()
	w.reserved -= n
	w.broadcast()
}

func (w *window) enter(m *Message) *seat {
	s := &seat{object: m.Object, size: len(m.Key) + len(m.Body), received: time.Now()}
	for _, h := range m.Headers {
		s.size += headerSize + len(h.Name) + len(h.Value)
	}
	w.Lock()
	defer w.Unlock()
	s.element = w.seats.PushBack(s)
	w.bytes += s.size
	if s.object == "" {
		return s
	}
	if before := w.last[s.object]; before != nil {
		s.turn, before.next = make(chan struct{}), s
	}
	if w.last == nil {
		w.last = map[string]*seat{}
	}
	w.last[s.object] = s
	return s
}

// leave is for a seat whose turn has come.
func (w *window) leave(s *seat) {
	w.Lock()
	defer w.Unlock()
	w.seats.Remove(s.element)
	w.bytes -= s.size
	if s.next != nil {
		close(s.next.turn)
	} else {
		delete(w.last, s.object)
	}
	if w.hasRoom() {
		w.broadcast()
	}
}

func (w *window) inFlight() (n int, oldest time.Duration) {
	w.Lock()
	defer w.Unlock()
	if first := w.seats.Front(); first != nil {
		oldest = time.Since(first.Value.(*seat).received)
	}
	return w.seats.Len(), oldest
}

// A monitor is a mutex with a condition variable whose waits can end early.
type monitor struct {
	sync.Mutex
	changed chan struct{} // nil while nobody waits
}

// wait unlocks until a broadcast, the end of ctx, or the limit if that is positive.
func (m *monitor) wait(ctx context.Context, limit time.Duration) {
	if m.changed == nil {
		m.changed = make(chan struct{})
	}
	changed := m.changed
	m.Unlock()
	defer m.Lock()
	var timeout <-chan time.Time
	if limit > 0 {
		timeout = time.After(limit)
	}
	select {
	case <-changed:
	case <-timeout:
	case <-ctx.Done():
	}
}

func (m *monitor) broadcast() {
	if m.changed != nil {
		close(m.changed)
		m.changed = nil
	}
}
