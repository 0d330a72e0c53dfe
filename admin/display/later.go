package display

import (
	"strings"

	"oncegate/admin"
	"oncegate/config"
	"oncegate/lock"
)

// Later returns a clause that tells what happens to an event's later deliveries.
func Later(l admin.LaterDelivery) string {
	switch l {
	case admin.LaterRuns:
		return "the next delivery runs the event"
	case admin.LaterWaits:
		return "later deliveries wait until the attempt has ended"
	case admin.LaterReplayed:
		return "later deliveries receive the stored response, and do not reach the app"
	case admin.LaterRejected:
		return "later deliveries are rejected"
	case admin.LaterPassesThrough:
		return "later deliveries reach the app, because the route does not stop duplicates"
	case admin.LaterInInbox:
		return "later deliveries are acknowledged, and do not run the event"
	}
	return "no further delivery is expected"
}

// next returns a sentence about what happens to an event without an operator, or "".
func next(e *admin.Event) string {
	held := e.WaitingFor == admin.WaitsForOperator
	switch later := e.LaterDelivery; {
	case later == admin.LaterPassesThrough && !e.InInbox:
		return "Every delivery reaches the app, because " + unprotected(e) + "."
	case e.Status == admin.StatusAbsent && later == admin.LaterRuns:
		return "The next delivery will run as a new event."
	case e.WaitingFor == "", e.Status == admin.StatusNewer:
		return ""
	case e.DeadAtBroker():
		return "No further delivery is expected until you act."
	case later == admin.LaterNotExpected:
		return "No route uses this scope any more, so nothing happens until you act."
	case e.WaitingFor == admin.WaitsForExpiry:
		return "The lease has expired, so the outcome is about to become unknown."
	case e.InDoubt && held:
		return "oncegate has not been able to check what the attempt did. A retry checks again, and runs the event only if nothing was changed."
	case e.InDoubt:
		return "oncegate will check what the attempt did, and allow another one if nothing was changed."
	case e.InInbox:
		return nextInInbox(e)
	case e.Status == admin.StatusRunning:
		return "Duplicates wait for the app's response."
	case later == admin.LaterRejected, later == admin.LaterInInbox:
		return nextIfBlocked(e)
	}
	return nextIfRunnable(e, held)
}

// nextIfBlocked is [next] for an event that no delivery can run.
func nextIfBlocked(e *admin.Event) string {
	why := "The policy is hold: "
	if e.OnUnknown != config.UnknownHold {
		why = "The policy is retry: max_unknown_attempts is reached, so "
	}
	if e.LaterDelivery == admin.LaterInInbox {
		return why + "later deliveries are acknowledged, but nothing runs until you retry the event."
	}
	return why + "all deliveries are rejected until you retry the event or mark it as done."
}

// nextIfRunnable is [next] for an event that a delivery would run. If held is true, none is expected.
func nextIfRunnable(e *admin.Event, held bool) string {
	switch {
	case e.OutcomeUnknown && held:
		return "The policy is retry: another delivery would run the event again, but none is expected, so you need to act."
	case e.OutcomeUnknown:
		return "The policy is retry: once the app has finished, the next delivery runs the event again, which may repeat its effect."
	case !held:
		return "The event will run if the sender delivers it again."
	case e.Cause == lock.CauseOperator && e.RetryMethod == admin.RetryNextDelivery:
		return "Nothing was sent, because the request is not stored. " + Capital(resend(e.FromQueue)) + ", or mark it as done."
	}
	return "The event runs only if you retry it, or if the sender delivers it again. " +
		"If oncegate has been off or bypassed, check in the app first."
}

// resend returns the step that makes an event's sender deliver it again.
func resend(fromQueue bool) string {
	if fromQueue {
		return "publish the message again (with Kafka, rewind your group to it instead)"
	}
	return "resend the event from the provider"
}

// DeadLetterQueue returns a phrase for a broker's dead-letter queue, whose name may be empty.
func DeadLetterQueue(name string) string { return strings.TrimSpace("the dead-letter queue " + name) }

// RewindAdvice must follow any advice to move a dead letter back. Kafka can do that only by
// publishing the record again.
const RewindAdvice = "If other Kafka groups read the topic, rewind your group to the dead letter instead, or they get it twice."

// DeadLetterAdvice returns the next step for a message in the named dead-letter queue.
func DeadLetterAdvice(name string) string {
	return "Fix the cause, and move the message back from " + DeadLetterQueue(name) + ". " + RewindAdvice +
		" If the message must not run, mark its event as done."
}
