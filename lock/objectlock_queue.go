package lock

import (
	"sync"
	"time"
)

// maxLockWaiters limits how many deliveries in one process wait for one object lock.
const maxLockWaiters = 64

// lockQueues queues this process's deliveries by the object lock that they need. Only the
// first delivery in each queue, called the head, polls the store, so additional waiters do
// not add to the store's load.
type lockQueues struct {
	mu     sync.Mutex // guards the map and each queue's length, moved, pageSeen and awaits
	queues map[Key]*lockQueue
}

type lockQueue struct {
	head     chan struct{} // semaphore held by the head; waiters acquire it in order
	length   int
	moved    time.Time // when the head last changed
	pageSeen time.Time // when a page request was last seen holding the lock
	awaits   Key       // another lock that the head waits for while holding this one, or zero
	since    time.Time // when other processes last had a chance at the lock; used only by the head
}

// A place is a position in a lockQueue. The zero value is not in any queue.
type place struct {
	queue *lockQueue
	head  bool
}

// enter adds t to this process's queue for its object lock, unless t is already there. If no
// other delivery is at the front of the queue, t takes that place. enter returns false if
// the queue is full.
func (qs *lockQueues) enter(t *lockState) bool {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	if t.place.queue == nil {
		q := qs.queues[t.key]
		if q == nil {
			q = &lockQueue{head: make(chan struct{}, 1), moved: time.Now(), since: time.Now()}
			qs.queues[t.key] = q
		}
		if q.length > maxLockWaiters {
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

// leave removes t from its queue, if it is in one.
func (qs *lockQueues) leave(t *lockState) {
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

// wanted reports whether a delivery in this process holds or waits for the lock.
func (qs *lockQueues) wanted(k Key) bool {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	return qs.queues[k] != nil
}

// stalledFor returns how long the same delivery has been at the front of q.
func (qs *lockQueues) stalledFor(q *lockQueue) time.Duration {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	return time.Since(q.moved)
}

func (qs *lockQueues) notePage(q *lockQueue) {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	q.pageSeen = time.Now()
}

// noteAwaited records on each held lock that its holder is waiting for the lock k.
func (qs *lockQueues) noteAwaited(locks []*lockState, k Key) {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	for _, t := range locks {
		if t.held() && t.key != k {
			t.place.queue.awaits = k
		}
	}
}

// pageSince reports whether a non-webhook request (see [Gate.AwaitPage]) has delayed the
// deliveries that wait for lock k since the given time. The request may have held k itself,
// or another lock that k's holder is waiting for. Locks are acquired in a fixed order, so
// this chain of waits has no cycle.
func (qs *lockQueues) pageSince(k Key, since time.Time) bool {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	q := qs.queues[k]
	for q != nil && q.pageSeen.Before(since) {
		q = qs.queues[q.awaits]
	}
	return q != nil
}
