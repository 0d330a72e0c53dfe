package consume

import (
	"container/list"
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// windowBytes is the total size of in-flight messages at which a consumer stops receiving.
const windowBytes = 16 << 20

// maxQueued is the number of queued messages at which a consumer stops receiving.
const maxQueued = 2048

// headerSize is the fixed memory cost of a header, including the client library's copy.
const headerSize = 72

// A window holds the messages that are in flight. Its zero value is empty.
//
// A message is queued while it waits behind another message of its object. It does not count towards
// the window's size then, which leaves room for messages that can run.
type window struct {
	monitor            // guards the fields below
	entries  list.List // of *windowEntry, oldest first
	last     map[string]*windowEntry
	reserved int
	queued   int
	bytes    int
	lowWater int // a receive may start if at most this many entries are reserved, or exist and are not queued
}

// A windowEntry tracks one message in a window.
type windowEntry struct {
	element  *list.Element
	object   string
	size     int
	received time.Time
	trying   atomic.Pointer[time.Time] // when the current try began, or nil
	// ready is closed when the previous message for the same object leaves the window. It is
	// nil if there was no such message.
	ready chan struct{}
	next  *windowEntry
}

// reserve waits until n more messages fit into a window of the given size, and returns false
// if ctx ends first. Concurrent callers must pass the same n and size.
func (w *window) reserve(ctx context.Context, n, size int) bool {
	w.Lock()
	defer w.Unlock()
	w.lowWater = size - n
	for ctx.Err() == nil {
		if w.hasCapacity() {
			w.reserved += n
			return true
		}
		w.wait(ctx, 0)
	}
	return false
}

func (w *window) hasCapacity() bool {
	active := w.entries.Len() - w.queued + w.reserved
	return active <= w.lowWater && w.queued < maxQueued && w.bytes < windowBytes
}

func (w *window) unreserve(n int) {
	w.Lock()
	defer w.Unlock()
	w.reserved -= n
	w.broadcast()
}

func (w *window) enter(m *Message) *windowEntry {
	e := &windowEntry{object: m.Object, size: len(m.Key) + len(m.Body), received: time.Now()}
	for _, h := range m.Headers {
		e.size += headerSize + len(h.Name) + len(h.Value)
	}
	w.Lock()
	defer w.Unlock()
	e.element = w.entries.PushBack(e)
	w.bytes += e.size
	if e.object == "" {
		return e
	}
	if before := w.last[e.object]; before != nil {
		e.ready = make(chan struct{})
		before.next = e
		w.queued++
	}
	if w.last == nil {
		w.last = map[string]*windowEntry{}
	}
	w.last[e.object] = e
	return e
}

// leave removes e and unblocks the next message for the same object. e must be the oldest
// entry for its object.
func (w *window) leave(e *windowEntry) {
	w.Lock()
	defer w.Unlock()
	w.entries.Remove(e.element)
	w.bytes -= e.size
	if e.next != nil {
		w.queued--
		close(e.next.ready)
	} else {
		delete(w.last, e.object)
	}
	if w.hasCapacity() {
		w.broadcast()
	}
}

func (w *window) inFlight() (n int, oldest time.Duration) {
	w.Lock()
	defer w.Unlock()
	if first := w.entries.Front(); first != nil {
		oldest = time.Since(first.Value.(*windowEntry).received)
	}
	return w.entries.Len(), oldest
}

// longestTry returns how long the oldest running try has lasted, or 0.
func (w *window) longestTry() (longest time.Duration) {
	w.Lock()
	defer w.Unlock()
	for e := w.entries.Front(); e != nil; e = e.Next() {
		if began := e.Value.(*windowEntry).trying.Load(); began != nil {
			longest = max(longest, time.Since(*began))
		}
	}
	return longest
}

// A monitor is a mutex with a condition variable whose waits can end early.
type monitor struct {
	sync.Mutex
	changed chan struct{} // nil while nobody waits
}

// wait releases the mutex until broadcast is called, ctx ends, or a positive limit elapses.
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
