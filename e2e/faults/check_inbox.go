package faults

import (
	"slices"
	"time"
)

// Additional invariants for inbox scenarios.
const (
	Kept         Invariant = "an acknowledged event is never forgotten"
	Delivered    Invariant = "an acknowledged event takes effect and becomes done without redelivery"
	InOrder      Invariant = "an object's events run in arrival order unless marked out of order"
	FirstInOrder Invariant = "an object's first attempts run in arrival order"
	NoOvertake   Invariant = "nothing is out of order unless an event was stuck"
	Exclusive    Invariant = "an object's events never run concurrently"
)

// inbox checks the inbox invariants.
func (c *checker) inbox() {
	byObject := map[string][]string{}
	for _, event := range c.Events {
		c.delivered(event)
		if c.Inbox != Overtaking && slices.ContainsFunc(c.runs[event], func(r *Run) bool { return r.OutOfOrder }) {
			c.violated(NoOvertake, event, "a run is marked out of order")
		}
		if object := c.Objects[event]; object != "" {
			byObject[object] = append(byObject[object], event)
		}
	}
	for _, event := range c.Events {
		for _, other := range byObject[c.Objects[event]] {
			if other == event {
				continue
			}
			c.exclusive(other, event)
			switch {
			case c.Inbox == Switching, !c.precedes(other, event):
			case c.Inbox == Lenient:
				c.firstInOrder(other, event)
			default:
				c.inOrder(other, event)
			}
		}
	}
}

func (c *checker) delivered(event string) {
	all := c.deliveries[event]
	for _, d := range all {
		if d.OK() && !d.Known && slices.ContainsFunc(all, func(ack *Delivery) bool { return ack.OK() && ack.Finished.Before(d.Sent) }) {
			c.violated(Kept, event, "gate %d treated a duplicate as new (%s)", d.Gate, d.Result)
		}
	}
	switch {
	case !slices.ContainsFunc(all, (*Delivery).OK): // already reported as NoneLost
	case !c.tookEffect(event, c.Drained):
		c.violated(Delivered, event, "no effect after %d runs", len(c.runs[event]))
	case !slices.ContainsFunc(all, (*Delivery).Done):
		c.violated(Delivered, event, "the event never became done; last response: %s", last(all))
	}
}

// tookEffect reports whether an event had an effect before a moment.
func (c *checker) tookEffect(event string, before time.Time) bool {
	return slices.ContainsFunc(c.runs[event], func(r *Run) bool { return !r.Effect.IsZero() && r.Effect.Before(before) })
}

// precedes reports whether one event was acknowledged before the other was first sent.
func (c *checker) precedes(earlier, later string) bool {
	return slices.ContainsFunc(c.deliveries[earlier], func(ack *Delivery) bool {
		return ack.OK() && !slices.ContainsFunc(c.deliveries[later], func(d *Delivery) bool { return !d.Sent.After(ack.Finished) })
	})
}

// inOrder checks that the earlier event finished before each run of the later one, unless
// that run is marked out of order.
func (c *checker) inOrder(earlier, later string) {
	for _, r := range c.runs[later] {
		switch {
		case r.OutOfOrder:
		case !c.tookEffect(earlier, r.Began):
			c.violated(InOrder, later, "attempt %d begins before %s has had its effect", r.Attempt, earlier)
		case slices.ContainsFunc(c.runs[earlier], func(again *Run) bool { return again.Began.After(r.Began) }):
			c.violated(InOrder, later, "%s runs again after attempt %d", earlier, r.Attempt)
		}
	}
}

// firstInOrder checks that the later event does not run before the earlier one's first attempt.
// If that attempt never reached the app, it may have failed at any time.
func (c *checker) firstInOrder(earlier, later string) {
	first := slices.IndexFunc(c.runs[earlier], func(r *Run) bool { return r.Attempt == 1 })
	if first < 0 || c.mayHaveSkippedQueue(earlier) || c.mayHaveSkippedQueue(later) {
		return
	}
	for _, r := range c.runs[later] {
		if r.Began.Before(c.runs[earlier][first].Began) && !c.mayHaveExpired(earlier, r.Began) {
			c.violated(FirstInOrder, later, "attempt %d begins before the first attempt of %s", r.Attempt, earlier)
		}
	}
}

// mayHaveSkippedQueue reports whether storing the event may have taken so long that the inbox gave
// up on its order.
func (c *checker) mayHaveSkippedQueue(event string) bool {
	return slices.ContainsFunc(c.deliveries[event], func(d *Delivery) bool {
		slow := d.Status == 0 || d.Finished.Sub(d.Sent) >= storeTimeout/4
		return slow && d.Sent.Before(c.Drained)
	})
}

// mayHaveExpired reports whether a fault may have ended the event's lease before a moment. The event
// then loses its place, although the lease's holder may still make the first attempt.
func (c *checker) mayHaveExpired(event string, before time.Time) bool {
	sent := slices.MinFunc(c.deliveries[event], func(a, b *Delivery) int { return a.Sent.Compare(b.Sent) }).Sent
	moved := slices.ContainsFunc(c.Moves, func(m Move) bool { return m.From.Before(before) && m.To.After(sent) })
	disturbed := slices.ContainsFunc(c.Faults, func(f Fault) bool { return f.From.Before(before) && f.To.After(sent) })
	return moved || disturbed && before.Sub(sent) >= lease
}

// exclusive checks that no run of event starts during a run of other.
func (c *checker) exclusive(other, event string) {
	for _, r := range c.runs[event] {
		for _, holder := range c.runs[other] {
			overlaps := holder.Began.Before(r.Began) && c.end(holder).After(r.Began)
			if overlaps && !c.leapt(holder.Began.Add(-lease-slack), r.Began) && !c.shortWaitPassed(holder, r) {
				c.violated(Exclusive, event, "attempt %d begins while attempt %d of %s runs", r.Attempt, holder.Attempt, other)
			}
		}
	}
}
