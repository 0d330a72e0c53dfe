package display

import (
	"fmt"
	"slices"
	"strings"

	"oncegate/admin"
	"oncegate/telemetry/outcome"
)

// Timeline returns an event's moments, with what happened to replicas between them as
// moments of the kind "replica".
func Timeline(h *admin.History) []admin.Moment {
	all := slices.Clone(h.Timeline)
	for _, c := range h.Changes {
		m := admin.Moment{At: c.At, Last: c.At, Kind: "replica", Result: c.What}
		m.Detail = fmt.Sprintf("oncegate %s on %s", c.Version, c.Host)
		all = append(all, m)
	}
	slices.SortStableFunc(all, func(a, b admin.Moment) int { return a.At.Compare(b.At) })
	return all
}

// Remarks says what there is to say of a moment beside its figures.
func Remarks(m *admin.Moment) string {
	switch {
	case m.Sealed:
		return "sealed: the key that it is stored under is missing"
	case m.Kind == "decision":
		return fmt.Sprintf("by %s: %s", m.Who, m.Why)
	case m.Kind == "witness":
		return strings.TrimSuffix("by the witness: "+m.Detail, ": ")
	}
	var words []string
	for _, w := range []struct {
		holds bool
		word  string
	}{
		{m.Result == string(outcome.Accepted), "stored, not done"}, {m.Kind == "attempt", "by the inbox"},
		{m.SecondRun, "possible second run"}, {m.Late, "late duplicate"}, {m.Differs, "another payload"}, {m.Stub, "answer without its body"},
		{m.AppStatus != 0 && m.AppStatus != m.Status, fmt.Sprintf("the app answered %d", m.AppStatus)},
		{m.Retry != "", m.Retry}, {m.Error != "", m.Error}, {m.Detail != "", m.Detail},
	} {
		if w.holds {
			words = append(words, w.word)
		}
	}
	return strings.Join(words, ", ")
}

// NoEvidence says why nothing is known of deliveries.
func NoEvidence(err string) string {
	if err == "" {
		return "no evidence of deliveries is kept (evidence_retention: 0), or none was yet"
	}
	return "evidence of deliveries can't be read: " + err
}
