package dashboard

import (
	"fmt"
	"html"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/admin"
	"oncegate/config"
	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/fleet"
	"oncegate/telemetry/outcome"
)

// useQueue turns the route into a RabbitMQ queue.
func (f *fixture) useQueue() {
	c := f.service.Settings()
	c.Routes[0].FromBroker = true
	c.Queues = []*config.Queue{{Route: c.Routes[0], Consumer: config.Consumer{RabbitMQ: &config.RabbitMQ{DeadLetter: "payments.dlq"}}}}
	c.Routes = nil
}

// count makes the service report the given deliveries and attempts.
func (f *fixture) count(reports ...outcome.Report) {
	var counter fleet.Counter
	for i := range reports {
		reports[i].Route = "stripe"
		counter.Count(&reports[i])
	}
	f.service.Hours = fleet.NewMember(f.service.Shared(), fleet.MemberOptions{Counter: &counter}).Hours
}

func stored(state lock.State, attempt int) lock.Record {
	r := lock.Record{State: state, Attempt: attempt, Flags: lock.FlagDeferred, Request: lock.Seal([]byte("request")), Lease: time.Hour}
	r.Reschedule()
	return r
}

func TestDeadLetterIsNotWaitingForARetry(t *testing.T) {
	f := newFixture(t)
	f.useQueue()
	f.put("msg_1", lock.Record{State: lock.StateReleased, Cause: lock.CauseResponded, Attempt: 10, Schedule: lock.Schedule{Exhausted: true}})
	f.shows(f.eventPath("msg_1"), "dead-letter queue payments.dlq")
	f.shows(f.eventPath("msg_1"), "other Kafka groups")
	f.omits(f.eventPath("msg_1"), "The sender may stop retrying")
	f.omits(f.eventPath("msg_1"), "the inbox")
	f.shows("/queues", "1 event is dead")
	f.omits("/queues", "waiting for a retry")
	f.wantRows(f.linkOn("/queues", "Unfinished messages"), 1)
}

func TestCountsLinkToTheEventsThatTheyCount(t *testing.T) {
	f := newFixture(t)
	f.useQueue()
	for key, r := range map[string]lock.Record{
		"failed":          {State: lock.StateReleased, Attempt: 1},
		"running again":   {State: lock.StateRunning, Attempt: 2, Lease: time.Hour},
		"running at last": {State: lock.StateRunning, Attempt: 3, Lease: time.Hour},
		"first run":       {State: lock.StateRunning, Attempt: 1, Lease: time.Hour},
		"held":            {State: lock.StateUnknown, Attempt: 1},
		"held in inbox":   stored(lock.StateUnknown, 1),
		"dead":            stored(lock.StateDead, 1),
		"dead letter":     {State: lock.StateReleased, Schedule: lock.Schedule{Exhausted: true}},
		"untried":         stored(lock.StateAccepted, 0),
	} {
		f.put(key, r)
	}
	f.shows("/", "3 events are waiting for a retry")
	f.wantRows(f.linkOn("/", "View events"), 3)
	f.shows("/", "2 events are held")
	f.wantRows(f.linkOn("/", "Review events"), 2)
	f.shows("/", "<dt>Unfinished</dt><dd><b>8</b>")
	f.wantRows(f.linkOn("/queues", "Unfinished messages"), 8)
	f.wantRows(f.linkOn("/inbox", "Dead events"), 1)
	f.wantRows(f.linkOn("/inbox", "Unknown and held events"), 1)
}

func TestInboxDoesNotCallRefusedEventsStored(t *testing.T) {
	f := newFixture(t)
	f.service.Settings().Routes[0].Handling = config.HandleInbox
	f.service.Tracker = fleet.NewTracker()
	f.service.Tracker.Record(&outcome.Report{Route: "stripe", Result: outcome.Unavailable, Signature: outcome.SignatureValid, Key: "evt_1"})
	f.shows("/inbox", "1 event is not in the inbox, so the provider must send it again")
	f.omits("/inbox", "These events are stored")
}

func TestHeldEventOnAnInboxRouteIsNotSaidToBeRejected(t *testing.T) {
	f := newFixture(t)
	f.put("evt_1", lock.Record{State: lock.StateUnknown, Cause: lock.CauseTimeout})
	f.shows(f.eventPath("evt_1"), "all deliveries are rejected")
	f.service.Settings().Routes[0].Handling = config.HandleInbox
	f.shows(f.eventPath("evt_1"), "later deliveries are acknowledged")
}

func TestForgottenEventOnAnObservedRoute(t *testing.T) {
	f := newFixture(t)
	f.service.Settings().Routes[0].Handling = config.HandleObserve
	f.put("", lock.Record{State: lock.StateTombstone})
	f.shows(f.eventPath(""), "Forgotten; later deliveries reach the app")
	f.omits(f.eventPath(""), "A forgotten event")
	f.omits(f.eventPath(""), "at least 0")
}

func TestDiscardedEventIsNotCalledDone(t *testing.T) {
	f := newFixture(t)
	f.put("evt_1", stored(lock.StateAccepted, 0))
	for _, action := range []admin.Action{admin.ActionDiscard, admin.ActionRetry} {
		d := admin.Decision{Action: action, Who: "bob", Reason: "test", Events: []admin.Ref{f.claim("evt_1").Ref()}}
		if outcomes, err := f.service.Decide(t.Context(), d); err != nil || !outcomes[0].Applied() {
			t.Fatalf("%s: got %+v, %v", action, outcomes, err)
		}
		f.omits(f.eventPath("evt_1"), "event is done")
		f.omits(f.eventPath("evt_1"), "been done")
		f.omits(f.eventPath("evt_1"), "may have taken effect")
	}
	if got := f.claim("evt_1").Status; got != admin.StatusHeld {
		t.Errorf("the reopened event is %s, want held, because its sender will not retry", got)
	}
}

func TestChartDrawsTheFigures(t *testing.T) {
	f := newFixture(t)
	var reports []outcome.Report
	for i := range 40 {
		reports = append(reports, outcome.Report{Result: outcome.Accepted, Duplicate: i >= 20})
	}
	f.count(append(reports, outcome.Report{Result: outcome.Failed})...)
	f.shows("/", "<dt>Duplicates stopped</dt><dd><b>20</b>", "<dt>Stored in the inbox</dt><dd><b>20</b>", "20 stopped. 1 failed. 20 stored.")
}

func TestOperatorsRetryIsNotADelivery(t *testing.T) {
	f := newFixture(t)
	f.count(
		outcome.Report{Result: outcome.Failed},
		outcome.Report{Result: outcome.Busy, Duplicate: true, ByOperator: true},
		outcome.Report{Result: outcome.Fresh, Duplicate: true, ByOperator: true, SecondRun: true},
	)
	for label, want := range map[string]int{"Deliveries": 1, "Finished": 1, "Duplicates stopped": 0, "Possible second runs": 1} {
		f.shows("/", fmt.Sprintf("<dt>%s</dt><dd><b>%d</b>", label, want))
	}
}

func TestSecondTapOnAControlShowsItsResult(t *testing.T) {
	f, s := newFixture(t), admin.NewSession(operator, "", time.Hour)
	f.service.Settings().Routes[0].Handling = config.HandleInbox
	for _, action := range []string{"pause", "resume", "drain"} {
		inboxes, err := f.service.Inboxes(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		form := url.Values{"name": {"stripe"}, "action": {action}, "reason": {"deploy"}, "back": {"/inbox"}, "pause": {inboxes[0].Switches.Pause}}
		for range 2 {
			if got := f.post(s, "/control", form); got != "/inbox" {
				t.Errorf("%s leads to %s, want /inbox", action, got)
			}
		}
	}
}

func TestPauseWithABlankReasonLeadsBack(t *testing.T) {
	f := newFixture(t)
	form := url.Values{"name": {"stripe"}, "action": {"pause"}, "reason": {" "}, "back": {"/inbox"}}
	result := f.post(admin.NewSession(operator, "", time.Hour), "/control", form)
	f.shows(result, "must not be blank", `href="/inbox">Go back`)
}

func TestDrainIsOfferedOnlyIfItLosesNoEvents(t *testing.T) {
	f := newFixture(t)
	route := f.service.Config().Routes[0]
	route.Handling = config.HandleInbox
	route.NeverRetries = true
	f.shows("/inbox", "Pause stripe", "Drain stripe")
	route.Ordering = &config.Ordering{}
	f.shows("/inbox", "Pause stripe")
	f.omits("/inbox", "Drain stripe")
}

func TestSearchIgnoresTheCaseOfATag(t *testing.T) {
	f := newFixture(t)
	f.scopes[0].Tags = []string{"order"}
	f.put("evt_1", lock.Record{State: lock.StateDone, Tags: []string{"order=WC-4483"}})
	f.put("evt_2", lock.Record{State: lock.StateUnknown, Tags: []string{"order=Shop-17b"}})
	for _, query := range []string{"wc-4483", "order+wc-4483", "order%3Dwc-4483", "SHOP-17B&status=held"} {
		f.wantRows("/events?stored=1&q="+query, 1)
	}
}

func TestPeriodIncludesItsLastMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		minute := time.Now().UTC().Format("2006-01-02T15:04")
		time.Sleep(59 * time.Second)
		f.put("evt_1", lock.Record{State: lock.StateUnknown})
		time.Sleep(2 * time.Second)
		f.put("evt_2", lock.Record{State: lock.StateUnknown})
		time.Sleep(time.Hour)
		f.wantRows(link("/waiting", "from", minute, "to", minute), 1)
	})
}

func TestFiltersAreExplained(t *testing.T) {
	f := newFixture(t)
	f.shows("/events?q=4471&may_have_effect=yes", "Search: 4471", "May have taken effect: yes", ">timeout: the app did not respond in time<")
}

func TestCountsOfEventsWithoutAClaimLinkToThoseEvents(t *testing.T) {
	f := newFixture(t)
	f.service.Tracker = fleet.NewTracker()
	for key, result := range map[string]outcome.Result{"evt_refused": outcome.Unavailable, "evt_differs": outcome.Mismatch} {
		f.service.Tracker.Record(&outcome.Report{Route: "stripe", Result: result, Signature: outcome.SignatureValid, Key: key})
	}
	f.put("evt_failed", lock.Record{State: lock.StateReleased, Attempt: 1})
	f.shows("/", "2 events are waiting for a retry")
	f.wantRows(f.linkOn("/", "1 stored event"), 1)
	f.shows(f.linkOn("/", "1 event that was not stored"), "evt_refused")
	f.omits(f.linkOn("/", "1 event that was not stored"), ">mismatch<")
	f.shows(f.linkOn("/", "View rejections"), ">mismatch<")
	f.omits(f.linkOn("/", "View rejections"), "evt_refused")
}

func TestQueuesScreenLinksToAFailingMessageAndShowsItsStatus(t *testing.T) {
	f := newFixture(t)
	f.useQueue()
	f.put("msg_done", lock.Record{State: lock.StateDone, Attempt: 1})
	f.omits("/queues", `class="events"`)
	f.put("msg_1", lock.Record{State: lock.StateReleased, Cause: lock.CauseResponded, Attempt: 1})
	f.log("msg_1", deliverylog.Entry{Result: "failed", Details: deliverylog.Details{Attempt: 1, AppStatus: 422}})
	if err := f.service.Recount(t.Context()); err != nil {
		t.Fatal(err)
	}
	f.shows("/queues", "<samp>422 Unprocessable", html.EscapeString(f.eventPath("msg_1")))
	f.omits("/queues", "msg_done")
}

func TestStatusMenuExplainsEveryOption(t *testing.T) {
	page := newFixture(t).get("/events")
	for _, status := range admin.StatusFilters() {
		if !regexp.MustCompile(`<option value="` + status + `">` + status + `: \w`).MatchString(page) {
			t.Errorf("the menu does not explain %q", status)
		}
	}
}

func TestQueuesScreenCountsOneDuplicateInTheSingular(t *testing.T) {
	f := newFixture(t)
	f.useQueue()
	f.service.Self = func() fleet.Replica {
		queue := fleet.Queue{Name: "stripe", Duplicates: 1, Redeliveries: 1}
		return fleet.Replica{ID: "one", State: fleet.ReplicaUp, Load: fleet.Load{Queues: []fleet.Queue{queue}}}
	}
	f.shows("/queues", "1 duplicate ·", "1 redelivery<")
}

func TestLongKeyKeepsItsEnd(t *testing.T) {
	f := newFixture(t)
	key := strings.Repeat("tenant", 12) + "/invoice_4471"
	f.put(key, lock.Record{State: lock.StateUnknown})
	f.shows("/waiting", "/invoice_4471</span>")
	f.shows(f.eventPath(key), "/invoice_4471</bdi>")
}
