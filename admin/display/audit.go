package display

import "oncegate/admin"

// RetryEnding returns a sentence that tells how a retry in the audit log ended.
func RetryEnding(result admin.RetryResult) string {
	switch result {
	case admin.RetrySucceeded:
		return "The stored request was sent, and succeeded."
	case admin.RetryFailed:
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
	return "The retry is still running, or its end was not recorded."
}
