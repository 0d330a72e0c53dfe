package faults

import (
	"bytes"
	"fmt"
	"slices"
	"time"
)

// An Invariant is a rule that every event's history must satisfy.
type Invariant string

// The invariants.
const (
	NoFalseAck    Invariant = "no 2xx without an effect"
	NoneLost      Invariant = "every event eventually gets a 2xx"
	OneEffect     Invariant = "one effect under hold, or if the app records its events"
	Justified     Invariant = "each second run matches a logged cause"
	Numbered      Invariant = "each run has a higher attempt number"
	Counted       Invariant = "each possible second run is counted"
	NoOverlap     Invariant = "no run while another may still be running"
	SameReplays   Invariant = "replays are identical"
	NoForgery     Invariant = "forged requests are never run or acknowledged"
	RunsReported  Invariant = "the number of runs is the app's, or a lower bound"
	RepeatsListed Invariant = "the list of repeats has every event with two effects, and none with one run"
)

// A Violation is an invariant that an event's history breaks.
type Violation struct {
	Invariant Invariant
	Event     string
	Text      string
}

func (v Violation) String() string { return fmt.Sprintf("%s: %s: %s", v.Invariant, v.Event, v.Text) }

// Check returns the invariant violations in a scenario's record.
func Check(r *Record) []Violation {
	c := &checker{Record: r, runs: map[string][]*Run{}, deliveries: map[string][]*Delivery{}, log: map[string][]LogLine{}}
	for _, run := range r.Runs {
		c.runs[run.Event] = append(c.runs[run.Event], run)
	}
	for _, d := range r.Deliveries {
		c.deliveries[d.Event] = append(c.deliveries[d.Event], d)
	}
	for _, l := range r.Log {
		c.log[l.Event] = append(c.log[l.Event], l)
	}
	for _, event := range r.Events {
		c.acknowledged(event)
		c.effects(event)
		c.order(event)
		c.history(event)
		if r.OperatorResends && resent(event) {
			c.attended(event)
		}
		if r.Inbox == "" { // an inbox does not return the app's responses
			c.replays(event)
		}
	}
	if r.Inbox != "" {
		c.inbox()
	}
	c.counts()
	c.forgeries()
	return c.found
}

type checker struct {
	*Record
	runs       map[string][]*Run
	deliveries map[string][]*Delivery
	log        map[string][]LogLine
	found      []Violation
}

func (c *checker) violated(i Invariant, event, format string, args ...any) {
	c.found = append(c.found, Violation{i, event, fmt.Sprintf(format, args...)})
}

// acknowledged checks that the event got a 2xx, and that no response reported it as done
// before it took effect.
func (c *checker) acknowledged(event string) {
	ok := false
	for _, d := range c.deliveries[event] {
		if !d.OK() {
			continue
		}
		ok = true
		claimsEffect := d.Done() || c.Inbox == ""
		if claimsEffect && !c.tookEffect(event, d.Finished) {
			c.violated(NoFalseAck, event, "%d %s of gate %d", d.Status, d.Result, d.Gate)
		}
	}
	if !ok {
		c.violated(NoneLost, event, "no 2xx in %d deliveries; last response: %s", len(c.deliveries[event]), last(c.deliveries[event]))
	}
}

func last(all []*Delivery) string {
	if len(all) == 0 {
		return "none"
	}
	d := all[len(all)-1]
	return fmt.Sprintf("%d %s", d.Status, d.Result)
}

func (c *checker) effects(event string) {
	if c.Policy == Retry {
		return
	}
	n := 0
	for _, r := range c.runs[event] {
		if r.Effect.IsZero() {
			continue
		}
		if n++; n > 1+c.reruns(r) {
			c.violated(OneEffect, event, "attempt %d has effect number %d", r.Attempt, n)
			return
		}
	}
}

// order checks each pair of consecutive runs of an event. The later run must have a higher
// attempt number, start after the earlier one has ended, and have a valid reason (see
// justified).
func (c *checker) order(event string) {
	runs := c.runs[event]
	if len(runs) > 0 && runs[0].Attempt < 1 {
		c.violated(Numbered, event, "the first run has number %d", runs[0].Attempt)
	}
	for i := 1; i < len(runs); i++ {
		before, after := runs[i-1], runs[i]
		if after.Attempt <= before.Attempt {
			c.violated(Numbered, event, "a run with number %d, and then one with %d", before.Attempt, after.Attempt)
			continue
		}
		if end := c.end(before); end.After(after.Began) && !c.mayOverlap(before, after) {
			c.violated(NoOverlap, event, "attempt %d begins %v before attempt %d ends", after.Attempt, end.Sub(after.Began), before.Attempt)
		}
		if !c.justified(before, after) {
			c.violated(Justified, event, "attempt %d took effect (%s), and no logged cause justifies attempt %d", before.Attempt,
				before.behavior(c.Seed).Name, after.Attempt)
		}
	}
}

// mayOverlap reports whether the guarantees allow the run after to begin while before is running.
func (c *checker) mayOverlap(before, after *Run) bool {
	return c.leapt(before.Began.Add(-lease), after.Began) || c.shortWaitPassed(before, after)
}

// shortWaitPassed reports whether the run before shortened the wait with a gateway's quick error,
// and that wait had passed when the run after began.
func (c *checker) shortWaitPassed(before, after *Run) bool {
	if !c.forSender(before) || !before.behavior(c.Seed).OutlivesGatewayError() {
		return false
	}
	wait := quickErrorWait // on the store's clock
	for _, m := range c.Moves {
		if m.By > 0 && m.From.Before(after.Began) && m.To.After(before.Began) {
			wait -= m.By
		}
	}
	return after.Began.Sub(before.Began) >= wait
}

// forSender reports whether a replica started the run for a waiting sender, and not for an inbox
// or a queue worker.
func (c *checker) forSender(r *Run) bool {
	if c.Inbox != Switching {
		return c.Inbox == "" && !c.Workers
	}
	// Replica 1 has no inbox, but it also delivers the events that replica 0 has stored.
	return r.Gate == 1 && slices.ContainsFunc(c.deliveries[r.Event], func(d *Delivery) bool {
		return d.Gate == r.Gate && d.Sent.Before(r.Began) && (d.Status == 0 || string(d.Body) == receipt(r.ID))
	})
}

// end returns the latest time at which a run can have ended.
func (c *checker) end(r *Run) time.Time {
	// The app does no work after runLimit, even if it records the end later.
	if limit := r.Began.Add(runLimit); r.Ended.After(limit) && r.Effect.Before(limit) {
		return limit
	}
	if !r.Ended.IsZero() {
		return r.Ended
	}
	for _, died := range c.AppDied {
		if died.After(r.Began) {
			return died
		}
	}
	return r.Began.Add(appLimit)
}

// forgeries checks that no forged request was run or acknowledged.
func (c *checker) forgeries() {
	for _, r := range c.Runs {
		if !slices.Contains(c.Events, r.Event) {
			c.violated(NoForgery, r.Event, "run by gate %d", r.Gate)
		}
	}
	if c.ForgedOK > 0 {
		c.violated(NoForgery, "all", "%d forged requests got a 2xx", c.ForgedOK)
	}
}

// leapt reports whether, between from and to, the store's clock jumped by more than the
// lease and app_limit.
func (c *checker) leapt(from, to time.Time) bool {
	return slices.ContainsFunc(c.Moves, func(m Move) bool { return m.Leap && m.From.Before(to) && m.To.After(from) })
}

// replays checks that all replays of an event are identical, and that every 2xx response
// came from the app or the operator.
func (c *checker) replays(event string) {
	var first *Delivery
	for _, d := range c.deliveries[event] {
		if !d.OK() || d.InBatch { // a batch may get the response of another event
			continue
		}
		if !c.known(event, d) {
			c.violated(SameReplays, event, "%s response has body %q, which the app never sent", d.Result, d.Body)
			return
		}
		if _, reruns := c.resendsBefore(event, d.Finished); reruns > 0 {
			continue // the response has been replaced
		}
		// If the event ran once and no operator can have settled it,
		// the response to the delivery that ran it must also match the replays.
		alone := len(c.runs[event]) == 1 && !c.Decided[event]
		if d.Result != "replay" && d.Result != "waited" && !alone {
			continue
		}
		differs := func() bool { return first.Status != d.Status || !bytes.Equal(first.Body, d.Body) }
		if first != nil && differs() {
			c.violated(SameReplays, event, "%d %q, and then %d %q", first.Status, first.Body, d.Status, d.Body)
			return
		}
		first = d
	}
}

// known reports whether the response came from one of the event's runs or the operator.
func (c *checker) known(event string, d *Delivery) bool {
	if string(d.Body) == operatorResponse {
		return c.Decided[event]
	}
	return slices.ContainsFunc(c.runs[event], func(r *Run) bool { return string(d.Body) == receipt(r.ID) })
}

// restartOverlap is how long after an oncegate replica restarts the app may still receive
// requests that the previous process sent.
const restartOverlap = 2*maxDelay + slack

// counts checks each oncegate process's oncegate_possible_second_runs_total metric. It must
// be at least the number of times that the process forwarded an event that had already taken
// effect.
func (c *checker) counts() {
	for _, l := range c.Incarnations {
		for _, count := range l.Counted {
			repeats := map[string]bool{} // by ID, because a batch counts once
			for _, event := range c.Events {
				for i, r := range c.runs[event] {
					again := slices.ContainsFunc(c.runs[event][:i], func(b *Run) bool { return !b.Effect.IsZero() && b.Effect.Before(r.Began) })
					if logged, ok := c.announcement(event, r.Attempt, r.Attempt); ok && logged.Time.Before(l.From) {
						continue // an earlier process counted it
					}
					if again && r.Gate == l.Gate && r.Began.After(l.From.Add(restartOverlap)) && r.Began.Before(count.At) {
						repeats[r.ID] = true
					}
				}
			}
			if n := len(repeats); n > count.N {
				c.violated(Counted, "all", "gate %d counted %d, and forwarded %d", l.Gate, count.N, n)
			}
		}
	}
}
