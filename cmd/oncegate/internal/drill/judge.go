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

// counts says what the app has done.
func (d *drill) counts(r result) string {
	if d.perEvent == 0 {
		return "the app ran " + times(r.runs)
	}
	return fmt.Sprintf("the app ran %s, effects: %d of %d", times(r.runs), r.effects, d.perEvent)
}

// judgeFirst also takes the measure of an event, for the other steps.
func (d *drill) judgeFirst(r result) verdict {
	d.perEvent = max(0, r.effects)
	switch {
	case r.runs == 0:
		return verdict{doctor.Fault, fmt.Sprintf("the app was not reached (%d %s)", r.status, r.word), "oncegate doctor says why"}
	case !r.taken():
		return verdict{doctor.Fault, fmt.Sprintf("the handler does not take it (%d %s)", r.status, r.word), "see the app's log; --body gives an event that it knows"}
	case d.Effects != nil && d.perEvent == 0:
		return verdict{doctor.Warning, "the handler takes it, and no effect was counted; runs are counted instead", "--body gives an event that it acts on"}
	}
	return verdict{doctor.OK, "the handler takes it; " + d.counts(r), ""}
}

func (d *drill) judgeHandler(r result) verdict {
	switch {
	case d.perEvent == 0:
		return verdict{doctor.Skipped, "no effect can be counted", ""}
	case r.effects > d.perEvent:
		return verdict{doctor.Warning, "without oncegate a duplicate takes effect twice: " + d.counts(r), ""}
	}
	return verdict{doctor.OK, "takes a later duplicate well by itself: " + d.counts(r), ""}
}

// judgeOnce wants one event to have taken effect once, or to wait for a person.
func (d *drill) judgeOnce(r result) verdict {
	seen := d.counts(r) + " (on_unknown: " + string(d.Route.OnUnknown) + ")"
	const sameOrder = "if each event needs an order of its own, write @id@ for it in --body"
	remedy := "say on_unknown: hold, or give the route a witness (docs/guides/crash-window.md)"
	if d.Route.Witness != nil {
		remedy = "the witness does not find what the handler has written: put its question right"
	}
	switch counted := d.perEvent > 0; {
	case r.missed:
		return verdict{doctor.Skipped, "the app answered 2xx all the same: the command came too late, or hit another process", "try again, or let the handler take longer"}
	case counted && r.effects > d.perEvent:
		return verdict{doctor.Fault, "TWICE: " + seen, remedy}
	case !counted && r.runs > 1:
		return verdict{doctor.Fault, "TWICE: " + seen, remedy + "; if the second run is harmless, --count-effects shows that"}
	case r.held():
		return verdict{doctor.OK, "held for a person: " + seen, ""}
	case r.word == outcome.Settling && d.Route.Witness != nil:
		return verdict{doctor.Fault, "the witness gives no answer: " + seen, "see that it can be reached, and that the event has the values of its question"}
	case !r.taken():
		return verdict{doctor.Fault, fmt.Sprintf("not taken (%d %s): %s", r.status, r.word, seen), "see the app's log; " + sameOrder}
	case r.runs == 0:
		return verdict{doctor.Fault, "LOST: " + seen, "the witness finds an effect of an event that never ran: put its question right; " + sameOrder}
	case counted && r.effects < d.perEvent:
		return verdict{doctor.Fault, "LOST, or half done: " + seen, "let the handler write all in one transaction; " + sameOrder}
	}
	return verdict{doctor.OK, "once: " + seen, ""}
}

func (d *drill) judgeOrder(r result) verdict {
	switch rules := d.Route.Ordering; {
	case rules != nil && rules.Newest != nil && r.runs < r.events && (r.taken() || r.held()):
		return verdict{doctor.OK, fmt.Sprintf("of %d events, the last first, newest_by let %d reach the app", r.events, r.runs), ""}
	case !r.taken():
		return verdict{doctor.Warning, fmt.Sprintf("the handler answers %d to an event that comes out of order", r.status), "providers keep no order: answer 503, so that it comes again, or fetch what is missing"}
	case r.runs != r.events:
		return verdict{doctor.Fault, fmt.Sprintf("for %d events the app ran %s", r.events, times(r.runs)), "see that the route's key tells events apart: oncegate explain"}
	}
	return verdict{doctor.OK, fmt.Sprintf("%d events, the last first, ran once each; whether the older one undid the newer, only the app's data shows", r.events), ""}
}

func (d *drill) judgeLimit() verdict {
	_, slowest := d.relay.took()
	r := d.Route
	seen := fmt.Sprintf("the app took up to %s, and app_limit is %s", slowest.Round(time.Millisecond), r.AppLimit)
	switch {
	case r.AppLimit > 0 && slowest > r.AppLimit:
		return verdict{doctor.Fault, seen + ": an event could be run again beside itself", "raise app_limit, and let the app's server end requests after it"}
	case slowest > r.UpstreamTimeout:
		return verdict{doctor.Fault, fmt.Sprintf("%s; after upstream_timeout (%s) its answer is lost", seen, r.UpstreamTimeout), "raise upstream_timeout"}
	case r.SenderTimeout > 0 && slowest > r.SenderTimeout && !r.Inbox.On:
		return verdict{doctor.Warning, fmt.Sprintf("%s; the sender waits for %s, and then sends again", seen, r.SenderTimeout), "move the slow work to a queue, or say mode: inbox"}
	}
	return verdict{doctor.OK, seen + "; whether anything enforces that, oncegate doctor says", ""}
}
