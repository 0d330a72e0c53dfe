package lock

import "time"

// A Schedule tells workers when to run an acknowledged event. In other claims, only Exhausted
// may be set; see [Record.DeadAtBroker].
type Schedule struct {
	// Due is the time until a worker next processes the event.
	Due time.Duration
	// Tries counts the event's failures. FailedAt is the claim's age (Ages.FirstSeen) at the
	// first one, or zero.
	Tries    int
	FailedAt time.Duration
	// Exhausted is true if the event has no retries left.
	Exhausted bool
	// Queue, if not zero, is the queue that the event joined. Blocked is true if the event was
	// waiting behind others there when it was last checked. Its due time then only schedules
	// the next check.
	Queue   Queue
	Blocked bool
}

// A Queue names a list of events that run in order of arrival. Its fields are visible ASCII.
type Queue struct {
	// Object is the object that the events concern, such as "order:7".
	Object string
	// Route is the route that owns a lenient queue. It is empty for the object's strict queue,
	// which all routes share. Package inbox describes both kinds.
	Route string
}

// IsZero reports whether q names no queue.
func (q Queue) IsZero() bool { return q.Object == "" }

// Lenient reports whether the queue orders only first attempts.
func (q Queue) Lenient() bool { return q.Route != "" }

// Special values of Schedule.Due.
const (
	// DueNow makes an event due immediately. Zero would mean that it has no due time.
	DueNow = time.Nanosecond
	// Never is the due time of an event that waits for an operator or a marker. Such events
	// still have a due time, so that one index covers all acknowledged events.
	Never = 100 * 365 * 24 * time.Hour
)

// Acknowledged reports whether the sender has received a 2xx although the event is not done.
// The sender will not retry, so the record is the only copy of the event.
func (r *Record) Acknowledged() bool { return r.Flags.Has(FlagAcknowledged) }

// DeadAtBroker reports whether the event is unfinished, and its message has been moved to the broker's
// dead-letter queue. That does not affect the protocol: the message runs if it is moved back.
func (r *Record) DeadAtBroker() bool {
	return r.Schedule.Exhausted && !r.Acknowledged() && r.State.Waiting()
}

// Scheduled reports whether the event is acknowledged and a worker will pick it up
// automatically.
func (r *Record) Scheduled() bool { return r.Acknowledged() && r.Schedule.Due < Never/2 }

// IsDue reports whether a worker should process the event now.
func (r *Record) IsDue() bool { return r.Acknowledged() && r.Schedule.Due <= DueNow }

// Reschedule marks the event as acknowledged, makes it due immediately and resets its retry
// count.
func (r *Record) Reschedule() {
	r.Flags |= FlagAcknowledged
	r.Schedule = Schedule{Due: DueNow, Queue: r.Schedule.Queue}
}

// NoteFailure sets Schedule.FailedAt if this is the event's first failure.
func (r *Record) NoteFailure() {
	if r.Schedule.FailedAt == 0 {
		r.Schedule.FailedAt = max(r.FirstSeen, 1)
	}
}

// FailingFor returns the time since an event first failed, or zero for an inbox event that has not
// failed. An event outside the inbox is first tried when it arrives, so its age is used.
func (r *Record) FailingFor() time.Duration {
	if r.Acknowledged() && r.Schedule.FailedAt == 0 {
		return 0
	}
	return max(r.FirstSeen-r.Schedule.FailedAt, 1)
}

// Normalize adjusts the claim of an acknowledged event before it is written. Until the event
// is done, the claim must never expire and must always have a due time. For example, a
// released event becomes StateAccepted, so that a worker retries it. In any record without
// a request, Normalize also deletes Detail.Private.
//
// A [Client] normalizes its writes. Other code that writes claims must call Normalize.
func (r *Record) Normalize() {
	if r.Request == nil {
		r.Detail.Private = nil
	}
	if !r.Acknowledged() {
		return
	}
	s := &r.Schedule
	switch {
	case r.State == StateDone:
		r.Flags &^= FlagAcknowledged
		*s = Schedule{}
		return
	case r.State == StateRunning:
		s.Due = r.Lease // a worker takes over if the lease expires
	case r.State == StateUnknown:
		s.Due = max(s.Due, r.MayRunFor)
		r.NoteFailure()
	case r.State == StateDead || s.Exhausted:
		r.State = StateDead
		s.Due = Never
		s.Blocked = false
		r.IgnoreMarker()
		r.NoteFailure()
	default:
		r.State = StateAccepted
		if !r.Scheduled() {
			s.Due = DueNow
		}
	}
	r.Retain = 0
	if s.Due == 0 {
		s.Due = DueNow
	}
}

// stillDue reports whether a worker's event still has the claim that it found due, or we have
// already acquired that claim. It is true if due is nil.
func (acq *acquisition) stillDue(due *Record) bool {
	if due == nil {
		return true
	}
	c := acq.find(due.Key)
	if c == nil {
		return false
	}
	// Reuse the worker's record to save a round trip.
	if c.status == claimUnread {
		c.update(*due, time.Now())
	}
	return c.status == claimAcquired || c.record.Version == due.Version
}

// FindDue calls [Catalog.Due], and waits for at most the store timeout. Whether the query
// succeeds also helps the Gate to detect store outages.
func (g *Gate) FindDue(c Catalog, namespace, scope string, limit int) ([]Record, error) {
	due, err := c.Due(g.client.Deadline(), namespace, scope, limit)
	if err != nil {
		g.contact.failed(false)
		return nil, err
	}
	g.contact.succeeded(false)
	return due, nil
}
