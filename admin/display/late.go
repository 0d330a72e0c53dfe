package display

import "oncegate/admin"

// LateAdvice introduces a list of late duplicates.
const LateAdvice = "These events arrived again long after they had succeeded or been discarded, and did not run. Someone may have pressed Resend, " +
	"but providers also send late duplicates. A retry repeats all of the event's work, so check the order first."

// RunAgain tells how to run the event of a late duplicate again. Its command is on a line of its
// own, which follows this text.
func RunAgain(d admin.LateDuplicate) string {
	if d.NeedsResend {
		return "To run it again, run this command, and then resend the event from the provider:"
	}
	return "To run it again:"
}
