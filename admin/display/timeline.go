package display

import (
	"fmt"
	"strings"

	"oncegate/admin"
	"oncegate/telemetry/outcome"
)

// Remarks returns notes about a timeline entry, or "" if there are none.
func Remarks(m *admin.TimelineEntry) string {
	switch {
	case m.Unreadable:
		return "cannot be decrypted: the key is missing from encryption_keys"
	case m.Kind == "decision":
		return fmt.Sprintf("by %s: %s", m.Who, m.Why)
	case m.Kind == "witness":
		return strings.TrimSuffix("by the witness: "+m.Detail, ": ")
	}
	var words []string
	for _, w := range []struct {
		applies bool
		word    string
	}{
		{m.Result == string(outcome.Accepted), "stored in the inbox"}, {m.Kind == "attempt", "by the inbox"},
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
