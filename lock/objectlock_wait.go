package lock

import (
	"errors"
	"time"
)

const (
	// lockPoll is the polling interval for a lock that another process holds.
	lockPoll = 25 * time.Millisecond
	// After a process has passed a lock among its own deliveries for lockStreak, it leaves
	// the lock free for two polls. Otherwise other processes would starve.
	lockStreak = 500 * time.Millisecond
	// An inbox worker leaves a queue that has not moved for workerStall. Otherwise one slow
	// object could occupy all workers.
	workerStall = 250 * time.Millisecond
)

// ErrClosing means that the Gate was closed before anything was sent.
var ErrClosing = errors.New("the gate is closing")

// await acquires a delivery's locks in order, and skips optional locks that time out. Waits
// are measured from since, excluding time spent behind page requests. It calls pause before
// each wait and stops if that fails.
func (s *lockSet) await(since time.Time, pause func() error) error {
	var lost time.Duration
	for i, t := range s.locks {
		result := ObjectLockTaken
		if !t.held() {
			s.giveBack(s.locks[i+1:])
			var err error
			if result, err = s.awaitOne(t, since, lost, pause); err != nil {
				return err
			}
			if s.behindPage(t, since) {
				lost = max(lost, min(time.Since(since), 2*t.Wait))
			}
		}
		if !t.held() {
			s.g.lockQueues.leave(t)
		}
		s.count(t, result, time.Since(since))
		if result == ObjectLockRejected || result == ObjectLockPostponed {
			return ErrObjectLocked
		}
	}
	return nil
}

// awaitOne waits for one lock.
//
// Anyone can load a page, so a page request must not use up a delivery's wait. Therefore:
//   - When its wait ends, the head of the queue takes the lock away from a page.
//   - Deliveries behind the head get a second wait.
//   - The time already lost behind pages extends a wait for a delivery, but not a wait for
//     another page.
//
// Because a sender is waiting, the total is capped at twice the longest Wait.
func (s *lockSet) awaitOne(t *lockState, since time.Time, lost time.Duration, pause func() error) (ObjectLockResult, error) {
	queues, result := &s.g.lockQueues, ObjectLockTaken
	queues.noteAwaited(s.locks, t.key)
	defer queues.noteAwaited(s.locks, Key{})
	limit := 2 * s.longestWait()
	for queues.enter(t) {
		if t.place.head {
			if t.heldByPage() && time.Since(since) >= t.Wait {
				t.current.Reason, result = holderNobody, ObjectLockBypassed
			}
			if err := s.takeIfFree(t); err != nil || t.held() {
				return result, err
			}
			if t.heldByPage() {
				queues.notePage(t.place.queue)
			}
		}
		left := t.Wait + lost - time.Since(since)
		if s.behindPage(t, since) && left <= 0 {
			left += t.Wait
		}
		left = min(left, limit-time.Since(since))
		if s.worker && !t.place.head {
			left = min(left, workerStall-queues.stalledFor(t.place.queue))
		}
		if left <= 0 {
			break
		}
		result = ObjectLockWaited
		if err := pause(); err != nil {
			return "", err
		}
		if err := s.moveUp(t, left); err != nil {
			return "", err
		}
	}
	// No sender is waiting, so the event can be retried later.
	if s.worker {
		return ObjectLockPostponed, nil
	}
	if t.Required {
		return ObjectLockRejected, nil
	}
	return ObjectLockBypassed, nil
}

func (s *lockSet) longestWait() (longest time.Duration) {
	for _, t := range s.locks {
		longest = max(longest, t.Wait)
	}
	return longest
}

// behindPage reports whether a page request has delayed the wait for t. If so, it marks the
// queues of the locks that s holds, because their waiters were delayed too.
func (s *lockSet) behindPage(t *lockState, since time.Time) bool {
	if !s.g.lockQueues.pageSince(t.key, since.Add(-2*lockPoll)) {
		return false
	}
	for _, other := range s.locks {
		if other != t && other.held() {
			s.g.lockQueues.notePage(other.place.queue)
		}
	}
	return true
}

func (s *lockSet) takeIfFree(t *lockState) (err error) {
	for round := 0; round < maxRounds && t.free() && err == nil; round++ {
		_, err = s.take(s.g.deadline(), nil, t)
	}
	return err
}

// moveUp waits for at most limit until the lock may be free.
func (s *lockSet) moveUp(t *lockState, limit time.Duration) error {
	q := t.place.queue
	if t.place.head {
		if !sleep(s.g.shutdown, min(lockPoll, limit)) {
			return ErrClosing
		}
		q.since = time.Now()
		return s.refresh(t)
	}
	select {
	case q.head <- struct{}{}:
		t.place.head = true
		if time.Since(q.since) >= lockStreak {
			time.Sleep(2 * lockPoll)
			q.since = time.Now()
		}
	case <-time.After(limit):
	case <-s.g.shutdown.Done():
		return ErrClosing
	}
	return nil
}
