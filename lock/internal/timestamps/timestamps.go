// Package timestamps turns the durations that cross a store's interface into readings of
// the store's clock, and back.
package timestamps

import (
	"time"

	"oncegate/lock"
)

// Moments are the times of one record, in microseconds since 1970 by the store's clock.
// Zero Due and Expires mean none.
type Moments struct {
	Lease, Runs          int64
	Due, Expires         int64
	First, Last, Written int64
}

// Of returns the times of the record that c writes at now over one with the old ones.
// These are not looked at where c expects that there is no record.
func Of(c *lock.Change, old Moments, now int64) Moments {
	n := &c.Next
	m := Moments{Lease: now + n.Lease.Microseconds(), Runs: now + n.RunsUntil.Microseconds(), First: now, Last: now, Written: now}
	if n.Due != 0 {
		m.Due = now + n.Due.Microseconds()
	}
	if n.Expires() {
		m.Expires = now + n.Retain.Microseconds()
	}
	if c.Expect != lock.None {
		m.First = old.First
		if !c.Seen {
			m.Last = old.Last
		}
	}
	return m
}

// Over reports whether the record's retention has run out.
func (m Moments) Over(now int64) bool { return m.Expires != 0 && m.Expires <= now }

// Publish sets the durations of r to what is left, or how long ago, at now.
func (m Moments) Publish(r *lock.Record, now int64) {
	r.Lease, r.RunsUntil = micros(m.Lease-now), micros(m.Runs-now)
	r.Due, r.Retain = left(m.Due, now), left(m.Expires, now)
	r.FirstSeen, r.LastSeen, r.Written = micros(now-m.First), micros(now-m.Last), micros(now-m.Written)
}

// Applied returns what stands right after c was applied: what it asked, with the ages
// that the store keeps. Only First, Last and Written count.
func (m Moments) Applied(c *lock.Change) lock.Record {
	r := c.Next
	r.FirstSeen, r.LastSeen, r.Written = micros(m.Written-m.First), micros(m.Written-m.Last), 0
	if !r.Expires() {
		r.Retain = 0
	}
	return r
}

// left returns what is left until a moment that may be none. Only none is zero: a moment
// that is just now is one microsecond ago.
func left(moment, now int64) time.Duration {
	switch moment {
	case 0:
		return 0
	case now:
		return -time.Microsecond
	}
	return micros(moment - now)
}

func micros(n int64) time.Duration { return time.Duration(n) * time.Microsecond }
