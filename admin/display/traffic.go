package display

import (
	"fmt"
	"math"

	"oncegate/admin"
	"oncegate/telemetry/outcome"
)

// A Line is one labelled count.
type Line struct {
	Label, Count, Meaning string
}

// NotCounted stands in for a count that a route does not keep in its mode.
const NotCounted = "-"

// EventCount formats a number of events, which is negative if it could not be read. atLeast is true
// if there are more than were counted.
func EventCount(n int, atLeast bool) string {
	switch {
	case n < 0:
		return "unknown"
	case atLeast && n > 0:
		return Grouped(int64(n)) + "+"
	}
	return Grouped(int64(n))
}

// CountsFinished reports whether f.Finished means anything. It leaves out observed deliveries.
func CountsFinished(f *admin.Figures) bool {
	return f.Finished > 0 || f.Results[string(outcome.Observed)] == 0
}

// Lines returns the counts that the dashboard shows for traffic. unfinished and needsPerson come
// from [EventCount]. The first six counts are always present, and the others only if they apply.
func Lines(f *admin.Figures, unfinished, needsPerson string) []Line {
	line := func(label string, n int64, meaning string) Line {
		return Line{label, Grouped(n), meaning}
	}
	finished := line("Finished", f.Finished, "the app handled the event successfully")
	if !CountsFinished(f) {
		finished = Line{"Finished", NotCounted, "not counted in observe mode"}
	}
	lines := []Line{
		line("Deliveries", f.Deliveries, "all requests received"),
		finished,
		line("Duplicates stopped", f.Stopped+f.Avoided, "answered or postponed without calling the app"),
		{"Unfinished", unfinished, "events that are failed or waiting now, whenever they arrived"},
		line("Rejected", f.Rejected, "invalid request, store outage or overload"),
		{"Need a person", needsPerson, "events that are held, dead or lost now, whenever they arrived"},
	}
	if f.Possible > 0 {
		lines = append(lines, line("Possible second runs", f.Possible, "ran after an attempt with an unknown outcome"))
	}
	if f.Stored > 0 {
		lines = append(lines, line("Stored in the inbox", f.Stored, "acknowledged for later delivery"))
	}
	if len(f.Transactions) > 0 {
		count := func(class outcome.TransactionClass) int64 { return f.Transactions[string(class)] }
		lines = append(lines,
			line("Fully atomic", count(outcome.Atomic), AtomicShare(f)+" of the transactions that took effect"),
			line("Committed with an effect", count(outcome.CommittedWithEffect), "succeeded, with an external effect such as mail"),
			line("Rolled back", count(outcome.RolledBack), "failed and left nothing in the database"),
			line("Partial", count(outcome.Partial), "failed after an external effect"))
	}
	var rejected int64
	for _, n := range f.WouldReject {
		rejected += n
	}
	if f.Results[string(outcome.Observed)] > 0 || rejected > 0 {
		lines = append(lines,
			line("Enforcing would have stopped", f.WouldStop, "duplicates of events that the app had already processed"),
			line("Enforcing would have rejected", rejected, "unverified or invalid requests that reached the app"))
	}
	return lines
}

// AtomicShare returns the percentage of committed and partial transactions that were fully
// atomic, or "none" if there were no such transactions. It rounds down, so "100%" means that
// every one was fully atomic.
func AtomicShare(f *admin.Figures) string {
	if f.AtomicShare == nil {
		return "none"
	}
	const tolerance = 1e-9 // in floating point, 0.29 * 100 would otherwise round down to 28
	return fmt.Sprintf("%.0f%%", math.Floor(*f.AtomicShare*100+tolerance))
}
