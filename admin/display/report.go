package display

import (
	"fmt"

	"oncegate/admin"
	"oncegate/telemetry/money"
	"oncegate/telemetry/outcome"
)

// A Line is one figure of a report.
type Line struct {
	Label, Count, Money, Meaning string
}

// Lines returns the figures that a report shows; those of inbox and observing where there are any.
func Lines(f *admin.Figures) []Line {
	line := func(label string, f admin.Figure, meaning string) Line {
		return Line{label, money.Grouped(f.Count), f.Money.String(), meaning}
	}
	lines := []Line{
		line("Deliveries", admin.Figure{Count: f.Deliveries}, "all that came"),
		line("Duplicates stopped", f.Stopped, "got the stored answer"),
		line("Second runs avoided", f.Avoided, "put off while an attempt ran or was in doubt"),
		line("Possible second runs", f.Possible, "ran after an attempt in doubt"),
		line("Late duplicates", admin.Figure{Count: f.Late}, "over five minutes after the first"),
		line("Refused", admin.Figure{Count: f.Refused}, "unverified, unusable, or no store or room"),
	}
	const superseded = string(outcome.Superseded)
	if n := f.Results[superseded] + f.Attempts[superseded]; n > 0 {
		lines = append(lines, line("Superseded", admin.Figure{Count: n}, "not sent: a later event stands for it"))
	}
	if f.Stored > 0 || len(f.Attempts) > 0 {
		taken, all := f.Attempts[string(outcome.Fresh)], int64(0)
		for _, n := range f.Attempts {
			all += n
		}
		lines = append(lines,
			line("Stored in the inbox", admin.Figure{Count: f.Stored}, "acknowledged, which is not done"),
			line("Done from the inbox", admin.Figure{Count: taken}, "the app answered 2xx"),
			line("Failed inbox tries", admin.Figure{Count: all - taken - f.Attempts[superseded]}, "the event stayed there"))
	}
	var refused admin.Figure
	for _, n := range f.WouldRefuse {
		refused.Count += n
	}
	if f.Results[string(outcome.Observed)] > 0 || refused.Count > 0 {
		lines = append(lines,
			line("Enforcing would have stopped", f.WouldStop, "reached the app again after its 2xx"),
			line("Enforcing would have refused", refused, "reached the app unverified or unusable"))
	}
	return lines
}

// A Section is the figures of one route, or of all.
type Section struct {
	Title string
	Lines []Line
}

// Sections returns a report's parts: the total first, where there are several routes.
func Sections(r *admin.Report) (sections []Section) {
	if len(r.Routes) != 1 {
		sections = append(sections, Section{"All routes", Lines(&r.Total)})
	}
	for i := range r.Routes {
		sections = append(sections, Section{"Route " + r.Routes[i].Route, Lines(&r.Routes[i].Figures)})
	}
	return sections
}

// Period says what a report is about.
func Period(r *admin.Report) string {
	return fmt.Sprintf("Webhooks of %s, %s to %s", r.Namespace, UTC(r.From), UTC(r.To))
}
