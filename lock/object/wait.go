package object

import (
	"time"

	"oncegate/internal/sleep"
	"oncegate/lock"
)

const (
	// poll is the polling interval for a lock that another process holds.
	poll = 25 * time.Millisecond
	// After a process has passed a lock among its own deliveries for streak, it leaves
	// the lock free for two polls. Otherwise other processes would starve.
	streak = 500 * time.Millisecond
	// An inbox worker stops waiting for a lock if the same delivery has been
	// first in line for workerStall. Otherwise one slow object could occupy all workers.
	workerStall = 250 * time.Millisecond
)

// await acquires a delivery's object locks in order. If a wait times out, it returns
// ErrLocked when the lock is required or the caller is an inbox worker, and otherwise
// skips the lock. Timeouts are measured from since, and awaitOne may extend them. await
// calls pause before each wait and stops if pause fails.
func (s *set) await(since time.Time, pause func() error) error {
	if err := s.takeUncontended(); err != nil {
		return err
	}
	var lost time.Duration
	for i, st := range s.locks {
		result := Taken
		if !st.held() {
			s.giveBack(s.locks[i+1:])
			var err error
			if result, err = s.awaitOne(st, since, lost, pause); err != nil {
				return err
			}
			if s.behindPage(st, since) {
				lost = max(lost, min(time.Since(since), 2*st.Wait))
			}
		}
		if !st.held() {
			s.locker.queues.leave(st)
		}
		s.count(st, result)
		s.bypassed = s.bypassed || result == Bypassed
		if result == Rejected || result == Postponed {
			return ErrLocked
		}
	}
	return nil
}

// takeUncontended tries to acquire the locks in one round trip. It stops at the first lock
// that another delivery in this process holds or waits for.
func (s *set) takeUncontended() error {
	n := 0
	for _, st := range s.locks {
		if !s.locker.queues.enter(st) || !st.place.head {
			break
		}
		n++
	}
	if n == 0 {
		return nil
	}
	return s.take(s.locker.client.Deadline(), s.locks[:n]...)
}

// awaitOne waits for one object lock, normally until st.Wait after since.
//
// Ordinary page requests can hold locks too (see [Locker.AwaitPage]). Anyone can send those,
// so they must not be able to make a delivery time out:
//   - If a page holds the lock when st.Wait has passed, the first waiting delivery takes the
//     lock away.
//   - The deliveries behind that one may wait for another st.Wait.
//   - If another delivery holds the lock, the wait is extended by lost, the time already
//     spent waiting for pages to free earlier locks.
//
// The sender needs a response, so the total is at most twice the longest Wait in s.
func (s *set) awaitOne(st *state, since time.Time, lost time.Duration, pause func() error) (Result, error) {
	queues := &s.locker.queues
	result := Taken
	queues.noteAwaited(s.locks, st.key())
	defer queues.noteAwaited(s.locks, lock.Key{})
	limit := 2 * s.longestWait()
	for queues.enter(st) {
		if st.place.head {
			if st.heldByPage() && time.Since(since) >= st.Wait {
				st.doc.Value = holder{} // take the lock from the page
				result = Bypassed
			}
			if err := s.takeIfFree(st); err != nil || st.held() {
				return result, err
			}
			if st.heldByPage() {
				queues.notePage(st.place.queue)
			}
		}
		left := st.Wait + lost - time.Since(since)
		if s.behindPage(st, since) && left <= 0 {
			left += st.Wait
		}
		left = min(left, limit-time.Since(since))
		// A worker stays first in line only for a required lock, or to take one from a page.
		patient := st.place.head && (st.Required || st.heldByPage())
		if s.worker && !patient {
			left = min(left, workerStall-queues.stalledFor(st.place.queue))
		}
		if left <= 0 {
			break
		}
		result = Waited
		if err := pause(); err != nil {
			return "", err
		}
		if err := s.moveUp(st, left); err != nil {
			return "", err
		}
	}
	// The lock was not acquired. An inbox worker never continues without it, because the
	// event can stay in the inbox and be retried later.
	if s.worker {
		return Postponed, nil
	}
	if st.Required {
		return Rejected, nil
	}
	return Bypassed, nil
}

func (s *set) longestWait() (longest time.Duration) {
	for _, st := range s.locks {
		longest = max(longest, st.Wait)
	}
	return longest
}

// behindPage reports whether a non-webhook request (see [Locker.AwaitPage]) has delayed the
// wait for lock st. If so, it records the delay on the other locks that s holds, because
// deliveries that wait for those were delayed too.
func (s *set) behindPage(st *state, since time.Time) bool {
	if !s.locker.queues.pageSince(st.key(), since.Add(-2*poll)) {
		return false
	}
	for _, other := range s.locks {
		if other != st && other.held() {
			s.locker.queues.notePage(other.place.queue)
		}
	}
	return true
}

// moveUp waits, for at most limit, until it is worth trying the lock again. The first
// delivery in line sleeps for one poll interval and rereads the lock. Any other delivery
// waits to become first.
func (s *set) moveUp(st *state, limit time.Duration) error {
	q := st.place.queue
	if st.place.head {
		if !sleep.For(s.locker.gate.Context(), min(poll, limit)) {
			return lock.ErrClosing
		}
		q.since = time.Now()
		return s.refresh(st)
	}
	select {
	case q.head <- struct{}{}:
		st.place.head = true
		if time.Since(q.since) >= streak {
			time.Sleep(2 * poll)
			q.since = time.Now()
		}
	case <-time.After(limit):
	case <-s.locker.gate.Context().Done():
		return lock.ErrClosing
	}
	return nil
}
