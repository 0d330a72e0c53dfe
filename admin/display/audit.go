package display

import (
	"fmt"

	"oncegate/admin"
)

// RetryEnding tells how a retry in the audit log ended.
func RetryEnding(e admin.LogEntry) string {
	if e.Action == admin.Skipped {
		return Sentence(Capital(e.Error))
	}
	if e.Totals != nil && e.Result != admin.RetryStarted {
		text := Sentence(Summary{Counts: e.Totals.Counts}.String())
		if who := e.Totals.StoppedBy; who != "" && e.Result == admin.RetryInterrupted {
			return text + " " + Sentence("It was stopped by "+who)
		}
		if why := e.Result.WhyStopped(); why != "" {
			text += " " + Sentence("It stopped because "+why)
		}
		return text
	}
	switch e.Result {
	case admin.RetrySucceeded:
		return "The stored request was sent, and succeeded."
	case admin.RetryFailed:
		if e.Status != 0 { // an earlier release did not store it
			return fmt.Sprintf("The stored request was sent, and failed with status %d.", e.Status)
		}
		return "The stored request was sent, and failed."
	case admin.RetryUnanswered:
		return "The stored request was sent, but the app did not respond."
	case admin.RetryNotSent:
		return "Nothing reached the app."
	case admin.RetryScheduled:
		return "The event became due in the inbox."
	case admin.RetryAllowed:
		return "Nothing was sent, but the next delivery was allowed."
	}
	const unended = "The retry is still running, or its end was not recorded."
	if t := e.Totals; t != nil && t.Total() > 0 {
		return unended + " At its last update, " + Summary{Counts: t.Counts, Selected: t.Selected}.String() + "."
	}
	return unended
}
