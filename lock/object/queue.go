package object

import (
	"sync"
	"time"

	"oncegate/lock"
)

// maxWaiters limits how many deliveries in one process wait for one object lock.
const maxWaiters = 64

// queues queues this process's deliveries by the object lock that they need. Only the
// first delivery in each queue, called the head, polls the store, so additional waiters do
// not add to the store's load.
type queues struct {
	mu    sync.Mutex // guards the map and each queue's length, moved, pageSeen and awaits
	byKey map[lock.Key]*queue
}

type queue struct {
	head     chan struct{} // semaphore held by the head; waiters acquire it in order
	length   int
	moved    time.Time // when the head last changed
	pageSeen time.Time // when a page request was last seen holding the lock
	awaits   lock.Key  // another lock that the head waits for while holding this one, or zero
	since    time.Time // when other processes last had a chance at the lock; used only by the head
}

// A place is a position in a queue. The zero value is not in any queue.
type place struct {
	queue *queue
	head  bool
}

// enter adds st to this process's queue for its object lock, unless st is already there. If no
// other delivery is at the front of the queue, st takes that place. enter returns false if
// the queue is full.
func (qs *queues) enter(st *state) bool {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	if st.place.queue == nil {
		q := qs.byKey[st.key()]
		if q == nil {
			q = &queue{head: make(chan struct{}, 1), moved: time.Now(), since: time.Now()}
			qs.byKey[st.key()] = q
		}
		if q.length > maxWaiters {
			return false
		}
		q.length++
		st.place.queue = q
	}
	select {
	case st.place.queue.head <- struct{}{}:
		st.place.head = true
	default:
	}
	return true
}

// leave removes st from its queue, if it is in one.
func (qs *queues) leave(st *state) {
	q := st.place.queue
	if q == nil {
		return
	}
	qs.mu.Lock()
	defer qs.mu.Unlock()
	if st.place.head {
		<-q.head
		q.moved = time.Now()
	}
	q.length--
	if q.length == 0 {
		delete(qs.byKey, st.key())
	}
	st.place = place{}
}

// wanted reports whether a delivery in this process holds or waits for the lock.
func (qs *queues) wanted(k lock.Key) bool {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	return qs.byKey[k] != nil
}

// stalledFor returns how long the same delivery has been at the front of q.
func (qs *queues) stalledFor(q *queue) time.Duration {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	return time.Since(q.moved)
}

func (qs *queues) notePage(q *queue) {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	q.pageSeen = time.Now()
}

// noteAwaited records on each held lock that its holder is waiting for the lock k.
func (qs *queues) noteAwaited(locks []*state, k lock.Key) {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	for _, st := range locks {
		if st.held() && st.key() != k {
			st.place.queue.awaits = k
		}
	}
}

// pageSince reports whether a non-webhook request (see [Locker.AwaitPage]) has delayed the
// deliveries that wait for lock k since the given time. The request may have held k itself,
// or another lock that k's holder is waiting for. Locks are acquired in a fixed order, so
// this chain of waits has no cycle.
func (qs *queues) pageSince(k lock.Key, since time.Time) bool {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	q := qs.byKey[k]
	for q != nil && q.pageSeen.Before(since) {
		q = qs.byKey[q.awaits]
	}
	return q != nil
}
