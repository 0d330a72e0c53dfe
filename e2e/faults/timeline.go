package faults

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Timeline formats an event's history and the injected faults in chronological order.
func Timeline(r *Record, event string) string {
	type line struct {
		at   time.Time
		text string
	}
	var lines []line
	add := func(at time.Time, format string, args ...any) {
		if !at.IsZero() {
			lines = append(lines, line{at, fmt.Sprintf(format, args...)})
		}
	}
	for _, run := range r.Runs {
		if run.Event != event {
			if object := r.Objects[event]; object != "" && r.Objects[run.Event] == object {
				add(run.Began, "(%s, of the same object, begins on gate %d: %s)", run.Event, run.Gate, run.behavior(r.Seed).Name)
				add(run.Ended, "(%s ends)", run.Event)
			}
			continue
		}
		add(run.Began, "attempt %d by gate %d begins: %s", run.Attempt, run.Gate, run.behavior(r.Seed).Name)
		add(run.Effect, "attempt %d has its effect", run.Attempt)
		add(run.Ended, "attempt %d ends", run.Attempt)
	}
	for _, d := range r.Deliveries {
		if d.Event == event {
			add(d.Finished, "gate %d responds %d %s %.60q after %v", d.Gate, d.Status, d.Result, d.Body, d.Finished.Sub(d.Sent).Round(ms))
		}
	}
	for _, resend := range r.Resends {
		if resend.Event == event {
			add(resend.Sent, "the operator resends the event (after its effect: %t)", resend.Rerun)
			add(resend.Finished, "the operator's call ends (known to be unsent: %t)", resend.Unsent)
		}
	}
	for _, e := range r.Exchanges {
		if e.Event == event {
			add(e.Requested, "the request of attempt %d is sent to the app", e.Attempt)
			add(e.Replied, "the app's response to attempt %d is sent", e.Attempt)
		}
	}
	for _, l := range r.Log {
		if l.Event == event {
			add(l.Time, "gate %d logs %q: attempt=%d cause=%s error=%s total_us=%d", l.Gate, l.Msg, l.Attempt, l.Cause, l.Error, l.Micros)
		}
	}
	for _, t := range r.Faults {
		add(t.From, "- %s", t.What)
		add(t.To, "- over: %s", t.What)
	}
	for _, m := range r.Moves {
		add(m.To, "- the store's clock has gone %v forward", m.By)
	}
	slices.SortStableFunc(lines, func(a, b line) int { return a.at.Compare(b.at) })
	var b strings.Builder
	for _, l := range lines {
		fmt.Fprintf(&b, "%8v %s\n", l.at.Sub(lines[0].at).Round(ms), l.text)
	}
	return b.String()
}
