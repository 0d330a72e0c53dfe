package lock

import (
	"sync"
	"time"
)

// maxTurnWaiters bounds the deliveries of one process that wait for one turn.
const maxTurnWaiters = 64

// turnQueues line up the deliveries of this process by the turn that they want. Only the
// head of a queue asks the store, so that a hot object costs no more than another.
type turnQueues struct {
	mu     sync.Mutex // guards the map, and length, moved, pageSeen and awaits of each queue
	queues map[Key]*turnQueue
}

type turnQueue struct {
	head     chan struct{} // who has sent to it is the head; senders are served in order
	length   int
	moved    time.Time // when the head last changed
	pageSeen time.Time // when a page was last found to have the turn
	awaits   Key       // the later turn for which the head, who has this one, waits; zero: none
	since    time.Time // when other processes last had their chance; the head's to touch
}

// A place is one in a turnQueue; the zero place is in none.
type place struct {
	queue *turnQueue
	head  bool
}

// enter gives t a place unless it has one, the head's if that is vacant. It reports false
// where the queue is full.
func (qs *turnQueues) enter(t *turnState) bool {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	if t.place.queue == nil {
		q := qs.queues[t.key]
		if q == nil {
			q = &turnQueue{head: make(chan struct{}, 1), moved: time.Now(), since: time.Now()}
			qs.queues[t.key] = q
		}
		if q.length > maxTurnWaiters {
			return false
		}
		q.length++
		t.place.queue = q
	}
	select {
	case t.place.queue.head <- struct{}{}:
		t.place.head = true
	default:
	}
	return true
}

// leave gives up t's place, if it has one.
func (qs *turnQueues) leave(t *turnState) {
	q := t.place.queue
	if q == nil {
		return
	}
	qs.mu.Lock()
	defer qs.mu.Unlock()
	if t.place.head {
		<-q.head
		q.moved = time.Now()
	}
	q.length--
	if q.length == 0 {
		delete(qs.queues, t.key)
	}
	t.place = place{}
}

// wanted reports whether a delivery of this process has the turn, or waits for it.
func (qs *turnQueues) wanted(k Key) bool {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	return qs.queues[k] != nil
}

// stalledFor is how long a queue has had the same head.
func (qs *turnQueues) stalledFor(q *turnQueue) time.Duration {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	return time.Since(q.moved)
}

func (qs *turnQueues) notePage(q *turnQueue) {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	q.pageSeen = time.Now()
}

// noteAwaited says of those turns that are held for which their holder waits.
func (qs *turnQueues) noteAwaited(turns []*turnState, k Key) {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	for _, t := range turns {
		if t.held() && t.key != k {
			t.place.queue.awaits = k
		}
	}
}

// pageSince reports whether a page has held up the turn's queue since a moment, or one in which
// its head waits. Turns are asked for in one order, so that this is no circle.
func (qs *turnQueues) pageSince(k Key, since time.Time) bool {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	q := qs.queues[k]
	for q != nil && q.pageSeen.Before(since) {
		q = qs.queues[q.awaits]
	}
	return q != nil
}
