package display

import (
	"fmt"
	"strconv"

	"oncegate/admin"
	"oncegate/config"
	"oncegate/telemetry/outcome"
)

// Runs returns the sentences that tell how often an event has reached the app, and whether it may
// have taken effect twice.
func Runs(e *admin.Event) string {
	var text string
	switch {
	case e.Interrupted && e.Runs == 0:
		text = fmt.Sprintf("The app may have run this event in attempt %d, which was interrupted.", e.Attempt)
	case e.Interrupted:
		text = fmt.Sprintf("oncegate recorded %s of this event. The app may also have run it in attempt %d, which was interrupted.",
			Count(e.Runs, "run", "runs"), e.Attempt)
	case e.RunsAtLeast && e.Runs == 0:
		text = "oncegate recorded no run of this event."
	case e.RunsAtLeast:
		text = "oncegate recorded " + Count(e.Runs, "run", "runs") + " of this event."
	case e.Runs == 0:
		text = "oncegate has not sent this event to the app."
	case e.Runs == 1:
		text = "The app ran this event once."
	default:
		text = "The app ran this event " + Count(e.Runs, "time", "times") + "."
	}
	switch {
	case e.MayHaveEffectTwice && e.Runs < 2 && e.Status == admin.StatusRunning:
		return fmt.Sprintf("%s Attempt %d is running, and may repeat an earlier effect.", text, e.Attempt)
	case e.MayHaveEffectTwice && e.Runs < 2 && !e.Interrupted:
		return text + " Another run may be unrecorded, so the event may have taken effect more than once."
	case e.MayHaveEffectTwice:
		return text + " It may have taken effect more than once."
	case e.Runs > 1 && !e.RunsAtLeast && e.LastRun == outcome.RunSucceeded:
		// A handler can do its work and then fail, so do not promise that the others had no effect.
		return text + " At most one run succeeded."
	}
	return text
}

// RunTotal returns a phrase such as "2 runs" or "at least 1 run".
func RunTotal(e *admin.Event) string {
	switch {
	case !e.RunsAtLeast:
		return Count(e.Runs, "run", "runs")
	case e.Runs == 0:
		return "no recorded run"
	}
	return "at least " + Count(e.Runs, "run", "runs")
}

// RunCount returns the number of an event's runs for a table. A lower bound ends with "+".
func RunCount(e *admin.Event) string {
	if e.RunsAtLeast {
		return strconv.Itoa(e.Runs) + "+"
	}
	return strconv.Itoa(e.Runs)
}

// unclaimedVerdict is [Verdict] for an event that has no claim.
func unclaimedVerdict(e *admin.Event) string {
	switch e.LastRun {
	case outcome.RunSucceeded:
		return "no claim; the last run succeeded"
	case outcome.RunUnknown:
		return "no claim; the last run may have taken effect"
	case outcome.RunNoEffect:
		return "no claim; the last run failed"
	case outcome.RunUnsent:
		return "no claim; the last delivery did not reach the app"
	}
	return "no claim; the event was rejected or forgotten, or its claim has expired"
}

// unprotected returns the reason why an event's route ignores claims, as a clause.
func unprotected(e *admin.Event) string {
	if e.RouteMode == config.HandleTurns {
		return "the route only takes turns"
	}
	return fmt.Sprintf("the route's mode is %s", e.RouteMode)
}
