package display

import (
	"fmt"
	"math"

	"oncegate/admin"
	"oncegate/telemetry/money"
	"oncegate/telemetry/outcome"
)

// A Line is one labelled count in a report.
type Line struct {
	Label, Count, Money, Meaning string
}

// Lines returns the rows of a report. Rows about the inbox and observe mode are included
// only if those were used.
func Lines(f *admin.Figures) []Line {
	line := func(label string, f admin.Figure, meaning string) Line {
		return Line{label, money.Grouped(f.Count), f.Money.String(), meaning}
	}
	lines := []Line{
		line("Deliveries", admin.Figure{Count: f.Deliveries}, "all requests received"),
		line("Duplicates stopped", f.Stopped, "answered without calling the app"),
		line("Second runs avoided", f.Avoided, "postponed while an attempt was running or its outcome was unknown"),
		line("Possible second runs", f.Possible, "ran after an attempt with an unknown outcome"),
		line("Late duplicates", admin.Figure{Count: f.Late}, "arrived over five minutes after the first delivery"),
		line("Rejected", admin.Figure{Count: f.Rejected}, "invalid request, store outage or overload"),
	}
	const superseded = string(outcome.Superseded)
	if n := f.Results[superseded] + f.Attempts[superseded]; n > 0 {
		lines = append(lines, line("Superseded", admin.Figure{Count: n}, "skipped in favour of a later event"))
	}
	if f.Stored > 0 || len(f.Attempts) > 0 {
		taken, all := f.Attempts[string(outcome.Fresh)], int64(0)
		for _, n := range f.Attempts {
			all += n
		}
		lines = append(lines,
			line("Stored in the inbox", admin.Figure{Count: f.Stored}, "acknowledged for later delivery"),
			line("Done from the inbox", admin.Figure{Count: taken}, "the app responded with a 2xx"),
			line("Failed inbox attempts", admin.Figure{Count: all - taken - f.Attempts[superseded]}, "the event stayed in the inbox"))
	}
	if len(f.Transactions) > 0 {
		count := func(class outcome.TransactionClass) admin.Figure {
			return admin.Figure{Count: f.Transactions[string(class)]}
		}
		lines = append(lines,
			line("Fully atomic", count(outcome.Atomic), AtomicShare(f)+" of the transactions that took effect"),
			line("Committed with an effect", count(outcome.CommittedWithEffect), "succeeded, with an external effect such as mail"),
			line("Rolled back", count(outcome.RolledBack), "failed and left nothing in the database"),
			line("Partial", count(outcome.Partial), "failed after an external effect"))
	}
	var rejected admin.Figure
	for _, n := range f.WouldReject {
		rejected.Count += n
	}
	if f.Results[string(outcome.Observed)] > 0 || rejected.Count > 0 {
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

// A Section contains the rows for one route, or the totals.
type Section struct {
	Title string
	Lines []Line
}

// Sections returns one section per route, preceded by the totals unless there is only one
// route.
func Sections(r *admin.Report) (sections []Section) {
	if len(r.Routes) != 1 {
		sections = append(sections, Section{"All routes", Lines(&r.Total)})
	}
	for i := range r.Routes {
		sections = append(sections, Section{"Route " + r.Routes[i].Route, Lines(&r.Routes[i].Figures)})
	}
	return sections
}

// Period returns a report's title, with its namespace and time range.
func Period(r *admin.Report) string {
	return fmt.Sprintf("Webhooks for %s, %s to %s", r.Namespace, UTC(r.From), UTC(r.To))
}
