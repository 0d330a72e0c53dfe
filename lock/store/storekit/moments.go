package storekit

import (
	"time"

	"oncegate/lock"
)

// Moments are the times of one record, in microseconds since 1970 by the store's clock. Due
// is zero if the record has no due time, and Expires is zero if it never expires.
type Moments struct {
	Lease, Runs          int64
	Due, Expires         int64
	First, Last, Written int64
}

// MomentsOf returns the times to store when c is applied at now. old contains the previous
// record's times, and is ignored if c expects no record.
func MomentsOf(c *lock.Change, old Moments, now int64) Moments {
	n := &c.Next
	m := Moments{Lease: now + n.Lease.Microseconds(), Runs: now + n.MayRunFor.Microseconds(), First: now, Last: now, Written: now}
	if n.Schedule.Due != 0 {
		m.Due = now + n.Schedule.Due.Microseconds()
	}
	if n.Expires() {
		m.Expires = now + n.Retain.Microseconds()
	}
	if c.KeepAges {
		m.First -= n.FirstSeen.Microseconds()
		m.Last -= n.LastSeen.Microseconds()
		m.Written -= n.Written.Microseconds()
	}
	if c.Expect != lock.None {
		m.First = old.First
		if !c.Seen {
			m.Last = old.Last
		}
	}
	return m
}

// Expired reports whether the record's retention has ended.
func (m Moments) Expired(now int64) bool { return m.Expires != 0 && m.Expires <= now }

// Publish converts the times in m to durations relative to now, and stores them in r. For
// example, r.Lease becomes the time left on the lease, and r.FirstSeen becomes the record's
// age.
func (m Moments) Publish(r *lock.Record, now int64) {
	r.Lease = micros(m.Lease - now)
	r.MayRunFor = micros(m.Runs - now)
	r.Schedule.Due = left(m.Due, now)
	r.Retain = left(m.Expires, now)
	r.FirstSeen = micros(now - m.First)
	r.LastSeen = micros(now - m.Last)
	r.Written = micros(now - m.Written)
}

// Applied returns the record as a read would find it immediately after c was written. The
// result is c.Next, with FirstSeen and LastSeen measured back from the time of the write.
// Only m.First, m.Last and m.Written need to be set.
func (m Moments) Applied(c *lock.Change) lock.Record {
	r := c.Next
	if !c.KeepAges {
		r.FirstSeen = micros(m.Written - m.First)
		r.LastSeen = micros(m.Written - m.Last)
		r.Written = 0
	}
	if !r.Expires() {
		r.Retain = 0
	}
	return r
}

// left returns the time until moment, or zero if moment is unset. To keep zero unambiguous,
// a moment equal to now is reported as one microsecond ago.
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
