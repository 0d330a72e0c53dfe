package display

import (
	"fmt"
	"strings"

	"oncegate/admin"
	"oncegate/telemetry/outcome"
)

// EntryTitle describes a timeline entry in a few words, such as "Attempt 2 succeeded".
func EntryTitle(e *admin.TimelineEntry) string {
	switch e.Kind {
	case "decision":
		return "Operator's decision: " + e.Result
	case "skipped":
		return "Skipped by an operator's retry"
	case "marker":
		return fmt.Sprint("Checked the result of attempt ", e.Attempt)
	}
	attempt := fmt.Sprint("Attempt ", e.Attempt)
	switch {
	case e.LeftOut:
		return "Duplicate removed from its batch"
	case e.Attempt == 0:
		attempt = "A run without a claim"
	}
	switch outcome.Result(e.Result) {
	case outcome.Fresh:
		return attempt + " succeeded"
	case outcome.Failed:
		return attempt + " failed"
	case outcome.Unknown:
		return attempt + " ended with an unknown outcome"
	case outcome.Unreached:
		return "The app could not be reached"
	case outcome.Accepted:
		if e.Duplicate {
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
	if admin.IsRejection(e.Result) {
		return "Delivery rejected: " + e.Result
	}
	return Capital(e.Result)
}

// Remarks returns notes about a timeline entry, or "" if there are none.
func Remarks(e *admin.TimelineEntry) string {
	switch {
	case e.Unreadable:
		return "cannot be decrypted: the key is missing from encryption_keys"
	case e.Kind == "decision":
		return fmt.Sprintf("by %s: %s", e.Who, e.Why)
	case e.Kind == "skipped":
		return fmt.Sprintf("by %s: %s (%s)", e.Who, e.Why, e.Detail)
	}
	var words []string
	for _, w := range []struct {
		applies bool
		word    string
	}{
		{e.Result == string(outcome.Accepted), "stored in the inbox"}, {e.Kind == "attempt", "by the inbox"},
		{e.Agent != nil, e.Agent.String()}, {e.Kind == "marker", "found in the app's database"},
		{e.SecondRun, "possible second run"}, {e.Late, "late duplicate"}, {e.Differs, "different payload"}, {e.Stub, "response body not stored"},
		{e.AppStatus != 0 && e.AppStatus != e.Status, fmt.Sprintf("the app responded with %d", e.AppStatus)},
		{e.ByOperator && e.Detail == "", "retried by an operator"}, {e.Retry != "", e.Retry}, {e.Error != "", e.Error}, {e.Detail != "", e.Detail},
		{e.Server != "", "on " + e.Server},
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
