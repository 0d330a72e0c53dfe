package lock

import (
	"errors"
	"time"
)

const (
	// turnPoll is how often one who waits for another process's turn looks.
	turnPoll = 25 * time.Millisecond
	// A process that has passed a turn among its own for so long leaves it free for two
	// polls: else no other would ever find it so.
	turnStreak = 500 * time.Millisecond
	// A worker of the inbox leaves a queue that has not moved for so long: one slow object
	// would else occupy them all.
	workerStall = 250 * time.Millisecond
)

// ErrClosing says that the Gate was closed before anything was sent.
var ErrClosing = errors.New("the gate is closing")

// await gets a delivery's turns, or goes without those that it may. The waits count from
// since, but for the time that pages have cost. Before it waits it calls pause, whose error
// ends it.
func (s *turnSet) await(since time.Time, pause func() error) error {
	var lost time.Duration
	for i, t := range s.turns {
		result := TurnTaken
		if !t.held() {
			s.giveBack(s.turns[i+1:])
			var err error
			if result, err = s.awaitOne(t, since, lost, pause); err != nil {
				return err
			}
			if s.behindPage(t, since) {
				lost = max(lost, min(time.Since(since), 2*t.Wait))
			}
		}
		if !t.held() {
			s.g.turnQueues.leave(t)
		}
		s.count(t, result, time.Since(since))
		if result == TurnRefused || result == TurnPostponed {
			return ErrNoTurn
		}
	}
	return nil
}

// awaitOne waits for one turn. Anybody can load a page, so that none may make a delivery
// fail, or make two run at once: when the wait is over the head of the queue takes a page's
// turn away, and those behind it have their wait once more, and are not refused. What was
// lost behind pages before is added to the wait, but no page is waited for any longer. All of it
// ends at twice the longest wait, for a sender is waiting; who is cut short so is not refused.
func (s *turnSet) awaitOne(t *turnState, since time.Time, lost time.Duration, pause func() error) (TurnResult, error) {
	queues, result := &s.g.turnQueues, TurnTaken
	queues.noteAwaited(s.turns, t.key)
	defer queues.noteAwaited(s.turns, Key{})
	most := 2 * s.longestWait()
	for queues.enter(t) {
		if t.place.head {
			if t.heldByPage() && time.Since(since) >= t.Wait {
				t.standing.Reason, result = holderNobody, TurnOvertook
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
		left = min(left, most-time.Since(since))
		if s.worker && !t.place.head {
			left = min(left, workerStall-queues.stalledFor(t.place.queue))
		}
		if left <= 0 {
			break
		}
		result = TurnWaited
		if err := pause(); err != nil {
			return "", err
		}
		if err := s.moveUp(t, left); err != nil {
			return "", err
		}
	}
	if s.worker { // no sender waits, so there is no need to overtake
		return TurnPostponed, nil
	}
	if cut := t.Wait+lost > most+2*turnPoll; t.Refuse && !cut && !s.behindPage(t, since) {
		return TurnRefused, nil
	}
	return TurnOvertook, nil
}

func (s *turnSet) longestWait() (longest time.Duration) {
	for _, t := range s.turns {
		longest = max(longest, t.Wait)
	}
	return longest
}

// behindPage reports whether a page has held up the wait for t. Then it has held up those too
// who wait for the turns that the set has meanwhile.
func (s *turnSet) behindPage(t *turnState, since time.Time) bool {
	if !s.g.turnQueues.pageSince(t.key, since.Add(-2*turnPoll)) {
		return false
	}
	for _, other := range s.turns {
		if other != t && other.held() {
			s.g.turnQueues.notePage(other.place.queue)
		}
	}
	return true
}

func (s *turnSet) takeIfFree(t *turnState) (err error) {
	for round := 0; round < maxRounds && t.free() && err == nil; round++ {
		_, err = s.take(s.g.deadline(), nil, t)
	}
	return err
}

// moveUp waits, for no longer than limit, until the turn may be free.
func (s *turnSet) moveUp(t *turnState, limit time.Duration) error {
	q := t.place.queue
	if t.place.head {
		if !sleep(s.g.shutdown, min(turnPoll, limit)) {
			return ErrClosing
		}
		q.since = time.Now()
		return s.look(t)
	}
	select {
	case q.head <- struct{}{}:
		t.place.head = true
		if time.Since(q.since) >= turnStreak {
			time.Sleep(2 * turnPoll)
			q.since = time.Now()
		}
	case <-time.After(limit):
	case <-s.g.shutdown.Done():
		return ErrClosing
	}
	return nil
}
