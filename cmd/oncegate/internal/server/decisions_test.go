package server

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/admin"
	"oncegate/engine/enginetest"
	"oncegate/lock"
	"oncegate/queue/dispatch"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/fleet"
	"oncegate/telemetry/outcome"
)

var histories = flag.Uint64("histories", 24, "the number of seeds for TestDecisionsDoWhatTheirPlansSay")

// The test takes random steps on a simulated site, and compares what oncegate tells its operator with
// the app's list of requests and the sender's list of responses:
//
//   - The app receives no stored request that a plan lacked, unless the inbox was going to send it anyway.
//   - If nothing interferes, a decision is applied as planned, and the app receives all that was planned.
//   - A probe delivery meets what the event or the plan predicted.
//   - The audit log's totals of a retry equal its outcomes, unless a kill has left it without an end.
//   - Each event of a batch that has failed shows the batch, although only the last event may store it.
//   - The counts equal the lists, or are lower after a kill.
func TestDecisionsDoWhatTheirPlansSay(t *testing.T) {
	seeds := *histories
	if testing.Short() {
		seeds = min(seeds, 8)
	}
	for seed := range seeds {
		enginetest.Run(t, fmt.Sprint("seed=", seed), func(t *testing.T) {
			h := newHistory(t, seed)
			for range 60 {
				h.step()
				h.checkStoredRequests()
			}
			h.checkCounts()
		})
	}
}

// A history is one run of the test.
type history struct {
	*site
	random *rand.Rand
	events []string // the events that have been delivered
	paused bool
	killed bool
	// decisions counts the decisions, so that each has its own reason.
	decisions int
	decidedAt time.Time // when the latest decision was confirmed
	// announced has, for each event that the operator expects to be sent from the store, the events
	// that its request may contain.
	announced map[string][]string
	// released has the events that a plan left to their next delivery, which may be a sibling's stored request.
	released map[string]bool
	// checked is the number of the app's requests that checkStoredRequests has seen, and
	// acknowledged contains the inbox's responses that it has seen.
	checked      int
	acknowledged map[int]bool
}

func pick[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

func newHistory(t *testing.T, seed uint64) *history {
	random := rand.New(rand.NewPCG(seed, seed))
	setup := siteSetup{
		mode:          []string{"enforce", "inbox"}[seed%2],
		batch:         []string{"", "whole", "split"}[seed%3],
		onUnknown:     pick(random, "retry", "hold", "hold"),
		storeRequests: pick(random, "none", "failed", "failed", "until-done", "full", "full"),
		lock:          random.IntN(3) == 0,
		localLog:      random.IntN(3) == 0,
		secret:        "secret-number-0",
	}
	if setup.batch != "" && seed%4 == 2 {
		// With store_requests: failed or full, only the last event of such a batch stores the request.
		setup.padding = 64 << 10
		setup.storeRequests = pick(random, "failed", "full")
	}
	t.Logf("%+v", setup)
	return &history{
		site: newSite(t, setup), random: random,
		announced: map[string][]string{}, released: map[string]bool{}, acknowledged: map[int]bool{},
	}
}

func (h *history) logf(format string, args ...any) {
	h.t.Helper()
	h.t.Log(time.Now().Format(time.TimeOnly), fmt.Sprintf(format, args...))
}

func (h *history) oneIn(n int) bool     { return h.random.IntN(n) == 0 }
func (h *history) anyReplica() *replica { return pick(h.random, h.replicas[:]...) }

func (h *history) step() {
	switch n := h.random.IntN(10); {
	case n < 2 || len(h.events) == 0:
		h.deliverSome()
	case n < 5:
		h.decide()
	case n < 6:
		h.probeAnyEvent()
	default:
		h.interfere()
	}
}

// interfere changes an event, the app, the configuration, the store or the time.
func (h *history) interfere() {
	switch n := h.random.IntN(20); {
	case h.readOnly.Load() && n < 10:
		h.logf("the store recovers")
		h.readOnly.Store(false)
	case n < 7:
		behavior := pick[appBehavior](h.random, 200, 200, 200, 429, 500, 500, 503, appHangs, appRefuses)
		h.logf("the app's behavior is %d", behavior)
		h.setApp(behavior)
	case n < 10:
		h.deliverSome()
	case n < 14:
		d := pick(h.random, time.Second, 5*time.Second, 30*time.Second, time.Minute)
		h.logf("%s pass", d)
		h.wait(d)
	case n < 16:
		h.setup.mode = pick(h.random, "enforce", "enforce", "inbox", "inbox", "observe")
		h.logf("the mode is %s", h.setup.mode)
		h.reload()
	case n < 17:
		h.setup.secret = fmt.Sprint("secret-number-", h.random.Int())
		h.logf("the secret changes")
		h.reload()
	case n < 18:
		h.togglePause()
	case n < 19:
		h.restart(h.random.IntN(len(h.replicas)))
	default:
		h.logf("the store refuses writes")
		h.readOnly.Store(true)
	}
	synctest.Wait()
}

func (h *history) restart(i int) {
	h.logf("replica %d is killed", i)
	h.killed = true
	h.kill(h.replicas[i])
	h.start(i)
}

func (h *history) togglePause() {
	c := admin.Control{Name: siteRoute, Action: admin.ControlPause, Who: "alice", Reason: "a test"}
	if h.paused {
		c.Action = admin.ControlResume
	}
	_, err := h.anyReplica().operator.Control(h.t.Context(), c)
	h.logf("%s: %v", c.Action, err)
	if err == nil {
		h.paused = !h.paused
		h.wait(dispatch.SwitchDelay)
	}
}

// deliverSome sends one request, whose events may be new or repeated.
func (h *history) deliverSome() {
	var events []string
	known := len(h.events)
	for range 3 {
		event := fmt.Sprint("evt_", len(h.events))
		if len(h.events) > 0 && h.oneIn(3) {
			event = h.recentEvent()
		} else {
			h.events = append(h.events, event)
		}
		if !slices.Contains(events, event) {
			events = append(events, event)
		}
		if h.setup.batch == "" || h.oneIn(4) {
			break
		}
	}
	allNew := len(h.events)-known == len(events)
	got := h.response(h.deliver(h.anyReplica(), events...))
	h.logf("deliver %v: %+v", events, got)
	if allNew && got.result == outcome.Failed && h.setup.storeRequests != "none" && h.calm() {
		h.checkBatch(events)
	}
}

// checkBatch checks that each of the events shows exactly the others as its batch.
func (h *history) checkBatch(events []string) {
	for i, event := range events {
		found, err := h.replicas[0].operator.Show(h.t.Context(), siteRoute, lock.KeyOf("shop", siteRoute, event).Digest, false)
		h.check(err)
		var got []string
		for _, sibling := range found.Batch {
			got = append(got, sibling.Key)
		}
		if want := slices.Concat(events[:i], events[i+1:]); !slices.Equal(got, want) {
			h.t.Fatalf("%s shows the batch %v, want %v", event, got, want)
		}
	}
}

func (h *history) recentEvent() string {
	return pick(h.random, h.events[max(0, len(h.events)-6):]...)
}

// show returns an event as the operator sees it, or nil if oncegate does not know it.
func (h *history) show(r *replica, event string) *admin.Event {
	found, err := r.operator.Show(h.t.Context(), siteRoute, lock.KeyOf("shop", siteRoute, event).Digest, false)
	if errors.Is(err, admin.ErrNotFound) {
		return nil
	}
	h.check(err)
	return &found.Event
}

// calm reports whether the store works, and no delivery, attempt or write is unfinished.
func (h *history) calm() bool {
	for _, r := range h.replicas {
		if r.gate.Pending() > 0 || r.gate.InFlight() > 0 || !r.store.Usable() {
			return false
		}
	}
	waiting := slices.ContainsFunc(h.responses(), func(d sentDelivery) bool { return !d.ended })
	return !waiting && !h.readOnly.Load()
}

// sent returns the events of the requests that oncegate has sent, or tried to send, from the given index on.
func (h *history) sent(from int) (events []string) {
	for _, req := range h.received(from) {
		events = append(events, req.events...)
	}
	return events
}

// checkStoredRequests checks that the operator expected each new request that came from the store.
func (h *history) checkStoredRequests() {
	for i, d := range h.responses() {
		// A delivery may have been stored although the sender got no acknowledgement.
		mayBeStored := d.result == outcome.Accepted || !d.ended || d.status == 0 || d.result == outcome.Unavailable
		if mayBeStored && !h.acknowledged[i] {
			h.acknowledged[i] = d.ended
			for _, event := range d.events {
				h.announced[event] = append(h.announced[event], d.events...)
			}
		}
	}
	for _, req := range h.received(h.checked) {
		h.checked++
		var expected []string
		for _, event := range req.events {
			expected = append(expected, h.announced[event]...)
		}
		for _, event := range req.events {
			mayJoin := h.released[event] && len(expected) > 0
			if req.stored && !slices.Contains(expected, event) && !mayJoin {
				h.t.Fatalf("the app received the stored request %v, but no plan had %s", req.events, event)
			}
			if req.behavior == http.StatusOK {
				delete(h.released, event)
			}
		}
	}
	h.expireAnnouncements()
}

// expireAnnouncements keeps only the announcements of the events that the inbox is still going to send.
// A dead event is among them if it is a part of a waiting event's request.
func (h *history) expireAnnouncements() {
	var waiting []string
	dead := map[string]bool{}
	for event := range h.announced {
		switch e := h.show(h.replicas[0], event); {
		case e == nil || !e.InInbox || e.Status == admin.StatusHeld:
		case e.Status == admin.StatusDead:
			dead[event] = true
		default:
			waiting = append(waiting, event)
		}
	}
	for i := 0; i < len(waiting); i++ {
		for _, sibling := range h.announced[waiting[i]] {
			if dead[sibling] {
				delete(dead, sibling)
				waiting = append(waiting, sibling)
			}
		}
	}
	maps.DeleteFunc(h.announced, func(event string, _ []string) bool { return !slices.Contains(waiting, event) })
}

// randomDecision returns a decision about some recent events. It prefers the unfinished ones.
func (h *history) randomDecision(r *replica) admin.Decision {
	d := admin.Decision{Action: admin.ActionRetry, Who: "alice", Reason: "a test"}
	if h.oneIn(3) {
		d.Action = pick(h.random, admin.Actions()...)
	}
	if d.Action == admin.ActionRetry {
		d.NextDelivery = h.oneIn(8)
		d.WithBatch = h.oneIn(8)
	}
	for range pick(h.random, 1, 1, 2, 4) {
		e := h.show(r, h.recentEvent())
		if e != nil && e.Status == admin.StatusDone {
			e = h.show(r, h.recentEvent())
		}
		if e != nil && !slices.Contains(d.Events, e.Ref()) {
			d.Events = append(d.Events, e.Ref())
		}
	}
	return d
}

// decide previews a decision, confirms some of its needs, and applies it.
func (h *history) decide() {
	r := h.anyReplica()
	d := h.randomDecision(r)
	if len(d.Events) == 0 {
		return
	}
	plan, err := r.operator.Plan(h.t.Context(), d)
	h.check(err)
	given := slices.DeleteFunc(admin.Needs(), func(admin.Need) bool { return h.oneIn(4) })
	plan.Confirm(&d, given...)
	for i := range plan.Steps {
		if plan.Steps[i].AppliesWith(given) {
			plan.Steps[i].Needs = nil
		}
	}
	h.logf("plan %s (next delivery %t, with batch %t), and confirm %v", d.Action, d.NextDelivery, d.WithBatch, given)
	for _, step := range plan.Steps {
		h.logf("    %s", describeStep(&step))
	}

	undisturbed := h.calm()
	if h.oneIn(4) {
		undisturbed = false
		h.interfere()
		h.checkStoredRequests()
		r = h.anyReplica()
	}
	before := len(h.received(0))
	h.announce(plan)
	h.decisions++
	h.decidedAt = time.Now()
	d.Reason = fmt.Sprint("decision ", h.decisions)
	replica := slices.Index(h.replicas[:], r)
	outcomes, killed := h.apply(r, d)
	for _, o := range outcomes {
		h.logf("    %s is %s: %s %s %+v", o.Key, o.Status, o.Code, o.Error, o.Run)
	}
	h.checkBulkEntry(h.replicas[replica], d, outcomes, killed)
	if undisturbed && !killed {
		h.checkOutcomes(plan, outcomes, before)
	}
}

// checkBulkEntry compares the audit log's entry for a whole decision with the decision's outcomes.
func (h *history) checkBulkEntry(r *replica, d admin.Decision, outcomes []admin.Outcome, killed bool) {
	page, err := r.operator.Decisions(h.t.Context(), admin.AuditQuery{Limit: admin.MaxLimit})
	h.check(err)
	entries := slices.DeleteFunc(page.Decisions, func(e admin.LogEntry) bool { return e.Action != admin.BulkRetry || e.Reason != d.Reason })
	want := 0
	if d.Action == admin.ActionRetry && len(d.Events) > 1 && outcomes != nil {
		want = 1
	}
	if len(entries) != want {
		h.t.Fatalf("the audit log has %d entries for the whole decision, want %d", len(entries), want)
	}
	if want == 0 || killed && entries[0].Result == admin.RetryStarted {
		return
	}
	totals := deliverylog.RetryTotals{Selected: len(d.Events)}
	for i := range outcomes {
		outcomes[i].CountIn(&totals.Counts)
	}
	if e := entries[0]; *e.Totals != totals || e.Result == admin.RetryStarted {
		h.t.Fatalf("the retry's entry is %s with %+v, want an end with %+v", e.Result, *e.Totals, totals)
	}
}

func describeStep(s *admin.Step) string {
	text := fmt.Sprintf("%s: refusal %q, needs %v, method %q, later %q, unchecked %q, unverified %t;",
		s.Key, s.Refusal, s.Needs, s.RetryMethod, s.Later, s.Unchecked, s.Unverified)
	for _, sibling := range s.Batch {
		text += fmt.Sprintf(" %s is %s (%s)", sibling.Key, sibling.Status, sibling.Fate)
	}
	return text
}

// sends reports whether a step sends a stored request, now or through the inbox.
func sends(s *admin.Step) bool {
	return s.Applies() && (s.RetryMethod == admin.RetrySend || s.RetryMethod == admin.RetrySchedule)
}

// plannedRequest returns the events that a plan names for the request of step s.
func plannedRequest(plan *admin.Plan, s *admin.Step) (events []string, blocked bool) {
	for _, other := range plan.Steps {
		if other.Digest != s.Digest && other.Digest != s.With {
			continue
		}
		if other.Applies() {
			events = append(events, other.Key)
		}
		for _, sibling := range other.Batch {
			blocked = blocked || sibling.Fate == admin.FateBlocks
			if sibling.IsSent() {
				events = append(events, sibling.Key)
			}
		}
	}
	return events, blocked
}

// storedBatch is like plannedRequest, but includes the siblings that are not sent. The request takes
// their locks too, and a done one's own retry can fail.
func storedBatch(plan *admin.Plan, s *admin.Step) []string {
	events, _ := plannedRequest(plan, s)
	for _, other := range plan.Steps {
		if other.Digest == s.Digest || other.Digest == s.With {
			for _, sibling := range other.Batch {
				events = append(events, sibling.Key)
			}
		}
	}
	return events
}

func isRepeated(plan *admin.Plan, event string) bool {
	return slices.ContainsFunc(plan.Steps, func(s admin.Step) bool {
		return slices.ContainsFunc(s.Batch, func(b admin.Sibling) bool { return b.Key == event && b.Fate == admin.FateRepeated })
	})
}

func (h *history) announce(plan *admin.Plan) {
	for _, step := range plan.Steps {
		if step.Applies() && step.MayJoin {
			h.released[step.Key] = true
		}
		if sends(&step) {
			events, _ := plannedRequest(plan, &step)
			for _, event := range events {
				h.announced[event] = append(h.announced[event], events...)
			}
		}
	}
}

// apply confirms a decision. Sometimes it kills the replica while the decision is waiting for the app.
func (h *history) apply(r *replica, d admin.Decision) (outcomes []admin.Outcome, killed bool) {
	ctx, done := context.WithTimeout(r.alive, 2*time.Minute) // a decision waits for the store until then
	var err error
	finished := make(chan struct{})
	go func() {
		defer close(finished)
		defer done()
		outcomes, err = r.operator.Decide(ctx, d)
	}()
	synctest.Wait()
	if killed = ctx.Err() == nil && h.oneIn(6); killed {
		h.restart(slices.Index(h.replicas[:], r))
	}
	<-finished
	synctest.Wait()
	if err != nil && !killed && !h.readOnly.Load() {
		h.t.Fatalf("Decide failed: %v", err)
	}
	return outcomes, killed
}

// checkOutcomes checks a decision that nothing has disturbed. before is the index of the app's
// first request since the plan.
func (h *history) checkOutcomes(plan *admin.Plan, outcomes []admin.Outcome, before int) {
	var probes []*admin.Step
	for i := range plan.Steps {
		step, o := &plan.Steps[i], &outcomes[i]
		attempted := slices.Contains(h.sent(before), step.Key)
		batch := storedBatch(plan, step)
		siblingFailed := slices.ContainsFunc(outcomes, func(other admin.Outcome) bool { return other.Failed() && slices.Contains(batch, other.Key) })
		switch {
		case !o.Applied() && siblingFailed:
			// An earlier request of this retry has changed a sibling, so the approval is outdated.
		case step.Applies() && !o.Applied() && !attempted:
			h.t.Fatalf("%s was refused (%s), but its plan had no refusal", step.Key, o.Error)
		case !step.Applies() && o.Applied():
			h.t.Fatalf("%s was changed, although its plan refused that", step.Key)
		case !o.Applied():
		case sends(step):
			h.checkSent(plan, step, before)
		case step.Key != "" && !attempted:
			probes = append(probes, step)
		}
	}
	// A decision can take a few seconds, in which a wait may end.
	if len(probes) > 0 && len(h.received(before)) == 0 && probes[0].Later != admin.LaterWaits && h.calm() {
		h.probe(probes[0].Key, probes[0].Later)
	}
}

// checkSent checks that the app receives all the events that a step has planned.
func (h *history) checkSent(plan *admin.Plan, step *admin.Step, before int) {
	events, blocked := plannedRequest(plan, step)
	missing := func(event string) bool { return !slices.Contains(h.sent(before), event) }
	if step.RetryMethod == admin.RetrySchedule {
		if h.paused || blocked || step.Unverified || h.behavior != http.StatusOK {
			return
		}
		// Another request in the inbox may run the unfinished events first, and then the done ones are not sent.
		events = slices.DeleteFunc(events, func(event string) bool { return isRepeated(plan, event) })
		// After failures, the inbox's circuit breaker may be open.
		for end := time.Now().Add(5 * time.Minute); time.Now().Before(end) && slices.ContainsFunc(events, missing); {
			h.wait(time.Second)
		}
	}
	// If an earlier request hangs, its lock keeps the others out.
	if h.setup.lock && (h.behavior == appHangs || slices.ContainsFunc(storedBatch(plan, step), h.lockedAfter503)) {
		return
	}
	if i := slices.IndexFunc(events, missing); i >= 0 {
		h.t.Fatalf("the retry of %s planned to send %v, but the app did not receive %s", step.Key, events, events[i])
	}
}

// lockedAfter503 reports whether a stored request about the event's order has got a 503, and has kept
// the order's lock during the latest decision. It does so for app_limit.
func (h *history) lockedAfter503(event string) bool {
	sameOrder := func(other string) bool { return orderOf(other) == orderOf(event) }
	return slices.ContainsFunc(h.received(0), func(req appRequest) bool {
		recent := req.at.Add(siteAppLimit).After(h.decidedAt)
		return req.stored && req.behavior == http.StatusServiceUnavailable && recent && slices.ContainsFunc(req.events, sameOrder)
	})
}

func (h *history) probeAnyEvent() {
	h.wait(lock.CacheTTL)
	event := h.recentEvent()
	if e := h.show(h.anyReplica(), event); e != nil && h.calm() {
		h.probe(event, e.LaterDelivery)
	}
}

// probe delivers one event, and checks that the delivery meets what was predicted.
func (h *history) probe(event string, predicted admin.LaterDelivery) {
	before := len(h.received(0))
	d := h.deliver(h.anyReplica(), event)
	h.wait(100 * time.Millisecond)
	got := h.response(d)
	reachedApp := slices.ContainsFunc(h.received(before), func(req appRequest) bool { return req.delivery == d })
	h.logf("probe %s, which %s: %+v", event, predicted, got)

	var ok bool
	switch predicted {
	case admin.LaterRuns:
		waitsForLock := h.setup.lock && !got.ended
		ok = reachedApp || waitsForLock || got.result == outcome.Accepted && h.setup.mode == "inbox"
	case admin.LaterWaits:
		ok = !reachedApp && got.result != outcome.Replay && got.result != outcome.Held
	case admin.LaterReplayed:
		ok = !reachedApp && got.result == outcome.Replay && got.status == http.StatusOK
	case admin.LaterRejected:
		ok = !reachedApp && got.result == outcome.Held && got.status == http.StatusServiceUnavailable
	case admin.LaterInInbox:
		// A worker may send the event meanwhile.
		ok = got.result == outcome.Accepted
	case admin.LaterPassesThrough:
		ok = reachedApp
	}
	if !ok {
		h.t.Fatalf("a later delivery of %s was predicted as %q, but got %d %s (reached the app: %t)", event, predicted, got.status, got.result, reachedApp)
	}
}

// checkCounts lets the site recover, and compares its counts with the lists.
func (h *history) checkCounts() {
	h.readOnly.Store(false)
	h.setApp(http.StatusOK)
	h.wait(2 * time.Minute)
	h.checkStoredRequests()
	h.wait(2 * fleet.Interval)
	compare := func(what string, counted, want int64, mayBeLower bool) {
		if counted > want || counted < want && !mayBeLower {
			h.t.Errorf("%s: oncegate counts %d, want %d", what, counted, want)
		}
	}

	report, err := h.anyReplica().operator.Report(h.t.Context(), 24*time.Hour, time.Hour)
	h.check(err)
	responses, results := h.responses(), map[string]int64{}
	for _, d := range responses {
		results[string(d.result)]++
	}
	total := report.Total
	compare("deliveries", total.Deliveries, int64(len(responses)), h.killed)
	for _, result := range slices.Concat(slices.Collect(maps.Keys(results)), slices.Collect(maps.Keys(total.Results))) {
		if result != "" {
			compare("deliveries with the result "+result, total.Results[result], results[result], h.killed)
		}
	}
	compare("stored and stopped deliveries", total.Stored+total.Stopped, results["accepted"]+results["replay"]+results["waited"], h.killed)

	var charted admin.Figures
	for _, bucket := range report.Routes[0].Buckets {
		charted.Stopped += bucket.Stopped
		charted.Deliveries += bucket.Ran + bucket.Stopped + bucket.Avoided + bucket.Stored + bucket.Passed + bucket.Rejected + bucket.Failed
	}
	compare("the chart's deliveries", charted.Deliveries, total.Deliveries, false)
	compare("the chart's stopped duplicates", charted.Stopped, total.Stopped, false)

	runs := map[string]int64{}
	for _, req := range h.received(0) {
		for _, event := range req.events {
			if req.behavior != appRefuses {
				runs[event]++
			}
		}
	}
	for _, event := range h.events {
		if e := h.show(h.anyReplica(), event); e != nil {
			compare("runs of "+event, int64(e.Runs), runs[event], e.RunsAtLeast || h.killed)
		}
	}
}
