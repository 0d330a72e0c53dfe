package lock

import (
	"math/rand/v2"
	"time"
)

// Values of Record.Due that are no time.
const (
	// DueNow is what is due at once, for zero says that there is no due time.
	DueNow = time.Nanosecond
	// Never is what waits for a person or a witness. It is a due time all the same, so that
	// one index finds all that is acknowledged.
	Never = 100 * 365 * 24 * time.Hour
)

// Acknowledged reports whether the event is the inbox's: its sender has had its 2xx and will
// not come again, and it is not done. Such a record is the only copy of the event.
func (r *Record) Acknowledged() bool { return r.Mark&MarkAcknowledged != 0 }

// Scheduled reports whether a worker will come to an acknowledged event without anybody's
// doing.
func (r *Record) Scheduled() bool { return r.Acknowledged() && r.Due < Never/2 }

// isDue reports whether it is time for a worker to look at the record.
func (r *Record) isDue() bool { return r.Acknowledged() && r.Due <= DueNow && !r.Newer() }

// failingFor is how long ago an acknowledged event failed first; zero: it has not.
func (r *Record) failingFor() time.Duration {
	if r.FailedAt == 0 {
		return 0
	}
	return max(r.FirstSeen-r.FailedAt, 1)
}

// delayLeft is when an event that has not been tried may be.
func (r *Record) delayLeft() time.Duration { return max(r.ReadyAt-r.FirstSeen, DueNow) }

// Normalize makes a record that is about to be written keep the inbox's promise: what is
// acknowledged is never released, never expires, and always has a due time. So no step of
// the protocol need know of the inbox to be right with it. A Gate does this to each change;
// whoever else writes a claim calls it.
func (r *Record) Normalize() {
	if !r.Acknowledged() {
		return
	}
	switch r.State {
	case StateDone: // a record like any other
		r.Mark &^= inboxMarks
		r.Due, r.Group, r.Tries, r.ReadyAt, r.FailedAt = 0, "", 0, 0, 0
		return
	case StateRunning: // a worker comes when the lease has lapsed
		r.Due = r.Lease
	case StateUnknown:
		r.Due = max(r.Due, r.RunsUntil)
		r.noteFailure()
	default:
		if r.State == StateDead || r.Mark&markExhausted != 0 {
			r.State, r.Due = StateDead, Never
			r.Mark &^= markQueued
			r.noteFailure()
		} else {
			r.State = StateAccepted
			if !r.Scheduled() {
				r.Due = DueNow
			}
		}
	}
	r.Retain = 0
	if r.Due == 0 {
		r.Due = DueNow
	}
}

func (r *Record) noteFailure() {
	if r.FailedAt == 0 {
		r.FailedAt = max(r.FirstSeen, 1)
	}
}

// Reschedule makes an acknowledged event due at once, with all of its tries before it.
func (r *Record) Reschedule() {
	r.Mark = r.Mark&^inboxMarks | MarkAcknowledged
	r.Due, r.Tries, r.ReadyAt, r.FailedAt = DueNow, 0, 0, 0
}

// A Schedule says when an acknowledged event that has failed is tried again, and until when.
type Schedule struct {
	// Backoff holds the pause after each failure, at least one; the last is repeated. Each is
	// up to a tenth longer, at random, so that what failed together does not come together.
	Backoff []time.Duration
	// MaxTries and MaxAge end the trying: a failure makes the event dead if it is that
	// many-th, or comes so long after the first. Zero: no such limit.
	MaxTries int
	MaxAge   time.Duration
	// StuckFor is how long after its first failure an event holds back its object's others.
	StuckFor time.Duration
}

// failed notes in r, whose ages are as of now, that an attempt has ended without success.
func (s *Schedule) failed(r *Record, e *Ending) {
	step := 0
	if e.Reason != ReasonUnsent || e.GiveUp { // what the app has not seen spends no try
		step = min(r.Tries, len(s.Backoff)-1)
		r.Tries++
		r.noteFailure()
		if e.GiveUp || s.MaxTries > 0 && r.Tries >= s.MaxTries || s.MaxAge > 0 && r.failingFor() >= s.MaxAge {
			r.Mark |= markExhausted
		}
	}
	pause := s.Backoff[step]
	r.Mark &^= markQueued
	r.Due = max(pause+rand.N(pause/10+1), e.RetryAfter)
}

// afterFailure says in r, the record of an ending that is no success, what follows.
func (p *Policy) afterFailure(r *Record, e *Ending) {
	p.Schedule.failed(r, e)
	if r.State != StateUnknown || p.OnUnknown == WitnessUnknown {
		return
	}
	if p.holds(r) {
		r.Due = Never
	} else if r.Mark&markExhausted != 0 {
		r.State = StateDead
	}
}
