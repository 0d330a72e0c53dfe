package drill

import (
	"fmt"
	"time"

	"oncegate/admin/doctor"
	"oncegate/telemetry/outcome"
)

type verdict struct {
	doctor.Verdict
	found, advice string
}

func times(n int) string {
	if word, ok := map[int]string{1: "once", 2: "twice"}[n]; ok {
		return word
	}
	return fmt.Sprintf("%d times", n)
}

// counts describes how often the app ran and how many effects it had.
func (d *drill) counts(r result) string {
	runs := "the app ran " + times(r.runs)
	if r.rollbacks > 0 {
		runs = "the app rolled back " + times(r.rollbacks) + " and committed " + times(r.runs)
	}
	if d.perEvent == 0 {
		return runs
	}
	return fmt.Sprintf("%s, effects: %d (expected %d)", runs, r.effects, d.perEvent)
}

// checkFirst checks the drill's first scenario, a delivery without faults. It saves the
// number of effects that the event had in the app, which later scenarios expect from each
// event.
func (d *drill) checkFirst(r result) verdict {
	d.perEvent = max(0, r.effects)
	switch {
	case r.runs+r.rollbacks == 0:
		return verdict{doctor.Error, fmt.Sprintf("the app was not reached (%d %s)", r.status, r.outcome), "run `oncegate doctor` to find the cause"}
	case !r.succeeded():
		return verdict{doctor.Error, fmt.Sprintf("the handler rejected the event (%d %s)", r.status, r.outcome), "check the app's log, or use --body to send an event that the app accepts"}
	case d.Effects != nil && d.perEvent == 0:
		return verdict{doctor.Warning, "the handler accepted the event, but no effect was counted; counting requests instead", "use --body to send an event that has an effect"}
	}
	return verdict{doctor.OK, "the handler accepted the event; " + d.counts(r), ""}
}

func (d *drill) checkHandler(r result) verdict {
	switch {
	case d.perEvent == 0:
		return verdict{doctor.Skipped, "no effect can be counted", ""}
	case r.effects > d.perEvent:
		return verdict{doctor.Warning, "without oncegate a duplicate takes effect twice: " + d.counts(r), ""}
	}
	return verdict{doctor.OK, "the handler ignores a later duplicate even without oncegate: " + d.counts(r), ""}
}

// checkOnce checks that the event took effect exactly once or is held for an operator.
func (d *drill) checkOnce(r result) verdict {
	seen := d.counts(r) + " (on_unknown: " + string(d.Route.OnUnknown) + ")"
	const sameOrder = "if each event needs a different order ID, write @id@ for it in --body"
	remedy := "set on_unknown: hold, or add a witness to the route (docs/guides/crash-window.md)"
	if d.Route.Witness != nil {
		remedy = "the witness did not find the handler's effect; fix its query"
	}
	if d.Route.Transaction && r.runs == 1 {
		remedy = "the handler has an effect that the agent cannot detect or roll back; use on_unknown: hold instead of transaction: true"
	}
	switch counted := d.perEvent > 0; {
	case r.missed:
		return verdict{doctor.Skipped, "the app still responded with 2xx, so the kill command ran too late or killed another process", "try again, or make the handler slower"}
	case counted && r.effects > d.perEvent:
		return verdict{doctor.Error, "TWICE: " + seen, remedy}
	case !counted && r.runs > 1:
		return verdict{doctor.Error, "TWICE: " + seen, remedy + "; use --count-effects to check whether the second run is harmless"}
	case r.held():
		return verdict{doctor.OK, "held for an operator: " + seen, ""}
	case r.outcome == outcome.Settling && d.Route.Witness != nil:
		return verdict{doctor.Error, "the witness gave no result: " + seen, "check that the witness is reachable and that the event contains the values for its query"}
	case !r.succeeded():
		return verdict{doctor.Error, fmt.Sprintf("not accepted (%d %s): %s", r.status, r.outcome, seen), "check the app's log; " + sameOrder}
	case r.runs == 0:
		return verdict{doctor.Error, "LOST: " + seen, "the witness confirmed an event that never ran, so fix its query; " + sameOrder}
	case counted && r.effects < d.perEvent:
		return verdict{doctor.Error, "LOST or partly done: " + seen, "make the handler write everything in one transaction; " + sameOrder}
	}
	return verdict{doctor.OK, "once: " + seen, ""}
}

func (d *drill) checkOrder(r result) verdict {
	switch rules := d.Route.Ordering; {
	case rules != nil && rules.Newest != nil && r.runs < r.events && (r.succeeded() || r.held()):
		return verdict{doctor.OK, fmt.Sprintf("sent %d events in reverse order, and newest_by let %d reach the app", r.events, r.runs), ""}
	case !r.succeeded():
		return verdict{doctor.Warning, fmt.Sprintf("the handler responded with %d to an event that arrived out of order", r.status), "providers do not guarantee order; respond with 503 and Retry-After to get a retry, or fetch the missing data"}
	case r.runs != r.events:
		return verdict{doctor.Error, fmt.Sprintf("for %d events the app ran %s", r.events, times(r.runs)), "use `oncegate explain` to check that different events get different keys"}
	}
	return verdict{doctor.OK, fmt.Sprintf("%d events sent in reverse order ran once each; check in the app that the older event did not overwrite the newer one", r.events), ""}
}

func (d *drill) checkLimit() verdict {
	_, slowest := d.relay.durations()
	r := d.Route
	seen := fmt.Sprintf("the app took up to %s, and app_limit is %s", slowest.Round(time.Millisecond), r.AppLimit)
	switch {
	case r.AppLimit > 0 && slowest > r.AppLimit:
		return verdict{doctor.Error, seen + ", so a retry could overlap a running attempt", "raise app_limit, and make the app's server stop requests within that time"}
	case slowest > r.UpstreamTimeout:
		return verdict{doctor.Error, fmt.Sprintf("%s; responses that take longer than upstream_timeout (%s) are lost", seen, r.UpstreamTimeout), "raise upstream_timeout"}
	case r.SenderTimeout > 0 && slowest > r.SenderTimeout && !r.Inbox.On:
		return verdict{doctor.Warning, fmt.Sprintf("%s; the provider times out after %s and then retries", seen, r.SenderTimeout), "move the slow work to a queue, or use mode: inbox"}
	}
	return verdict{doctor.OK, seen + "; run `oncegate doctor` to check that the app enforces this limit", ""}
}
