package display

import (
	"fmt"
	"strings"

	"oncegate/admin"
	"oncegate/telemetry/outcome"
)

// EntryTitle describes a timeline entry in a few words, such as "Attempt 2 succeeded".
func EntryTitle(m *admin.TimelineEntry) string {
	switch m.Kind {
	case "decision":
		return "Operator's decision: " + m.Result
	case "marker":
		return fmt.Sprint("Checked the result of attempt ", m.Attempt)
	}
	attempt := fmt.Sprint("Attempt ", m.Attempt)
	switch outcome.Result(m.Result) {
	case outcome.Fresh:
		return attempt + " succeeded"
	case outcome.Failed:
		return attempt + " failed"
	case outcome.Unknown:
		return attempt + " ended with an unknown outcome"
	case outcome.Unreached:
		return "The app could not be reached"
	case outcome.Accepted:
		if m.Duplicate {
			return "Duplicate acknowledged"
		}
		return "Delivery acknowledged"
	case outcome.Replay, outcome.Waited:
		return "Duplicate stopped"
	case outcome.Busy, outcome.Settling:
		return "Duplicate postponed"
	case outcome.Held:
		return "Delivery postponed, because the event is held"
	case outcome.Observed:
		return "Forwarded in observe mode"
	case outcome.Unclaimed:
		return "Forwarded without a claim"
	}
	if admin.IsRejection(m.Result) {
		return "Delivery rejected: " + m.Result
	}
	return Capital(m.Result)
}

// Remarks returns notes about a timeline entry, or "" if there are none.
func Remarks(m *admin.TimelineEntry) string {
	switch {
	case m.Unreadable:
		return "cannot be decrypted: the key is missing from encryption_keys"
	case m.Kind == "decision":
		return fmt.Sprintf("by %s: %s", m.Who, m.Why)
	}
	var words []string
	for _, w := range []struct {
		applies bool
		word    string
	}{
		{m.Result == string(outcome.Accepted), "stored in the inbox"}, {m.Kind == "attempt", "by the inbox"},
		{m.Agent != nil, m.Agent.String()}, {m.Kind == "marker", "found in the app's database"},
		{m.SecondRun, "possible second run"}, {m.Late, "late duplicate"}, {m.Differs, "different payload"}, {m.Stub, "response body not stored"},
		{m.AppStatus != 0 && m.AppStatus != m.Status, fmt.Sprintf("the app responded with %d", m.AppStatus)},
		{m.Retry != "", m.Retry}, {m.Error != "", m.Error}, {m.Detail != "", m.Detail},
	} {
		if w.applies {
			words = append(words, w.word)
		}
	}
	return strings.Join(words, ", ")
}

// NoDeliveryLog explains why there are no delivery details. err is the read error, if any.
func NoDeliveryLog(err string) string {
	if err == "" {
		return "the delivery log is disabled (delivery_log_retention: 0) or does not exist yet"
	}
	return "cannot read the delivery log: " + err
}
