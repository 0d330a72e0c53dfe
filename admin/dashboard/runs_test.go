package dashboard

import (
	"testing"
	"time"

	"oncegate/admin"
	"oncegate/config"
	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/outcome"
)

func newObservingFixture(t *testing.T) *fixture {
	f := newFixture(t)
	f.service.Config().Routes[0].Handling = config.HandleObserve
	f.scopes[0].Tags = []string{"order"}
	return f
}

func TestObservedRepeatIsShownAndListed(t *testing.T) {
	f := newObservingFixture(t)
	f.put("evt_1", lock.Record{State: lock.StateDone, Cause: lock.CauseObserved, Attempt: 1, Response: (&lock.Response{Status: 200}).Encode()})
	f.log("evt_1", deliverylog.Entry{Count: 3, Result: "observed", Status: 200, Details: deliverylog.Details{Run: outcome.RunSucceeded}})
	page := f.eventPath("evt_1")
	f.shows(page, "oncegate recorded 3 runs of this event. It may have taken effect more than once.", "Done; later deliveries reach the app")
	f.omits(page, "card good")
	f.omits(page, "Stored for duplicates")

	const repeats = "/events?may_have_effect=twice"
	f.shows("/", `href="`+repeats+`"`)
	f.shows(repeats, "evt_1", "at least 3 runs")
}

func TestObservedFailureIsFoundAndExplained(t *testing.T) {
	f := newObservingFixture(t)
	tags := []string{"order=4471"}
	f.log("evt_1", deliverylog.Entry{Count: 2, Result: "observed", Status: 500, Tags: tags, Details: deliverylog.Details{
		Text: "evt_1", Run: outcome.RunUnknown, NoClaim: true, EventTags: tags,
	}})
	for _, search := range []string{"/events?q=order+4471", "/events?q=4471&stored=1"} {
		f.shows(search, "evt_1", "order 4471", "500 Internal Server Error")
	}
	f.shows(f.eventPath("evt_1"), "oncegate recorded 2 runs", "the last run may have taken effect", "resend the event from the provider")
}

func TestHeldEventOfAnObservedRoutePromisesNoProtection(t *testing.T) {
	f := newObservingFixture(t)
	f.put("evt_1", lock.Record{State: lock.StateUnknown, Cause: lock.CauseTimeout, Attempt: 1})
	f.shows(f.eventPath("evt_1"), "Every delivery reaches the app")
	f.omits(f.eventPath("evt_1"), "deliveries are rejected")
}

func TestCrashIsNamedWithoutPromisingARetry(t *testing.T) {
	f := newFixture(t)
	f.scopes[0] = admin.Scope{Name: "stripe", RetryWindow: time.Hour}
	f.put("evt_1", lock.Record{State: lock.StateUnknown, Cause: lock.CauseCrashed, Attempt: 1})
	f.log("evt_1", deliverylog.Entry{Result: "failed", Status: 200, Details: deliverylog.Details{
		Attempt: 1, AppStatus: 200, Run: outcome.RunUnknown, Detail: outcome.CrashDetail,
	}})
	page := f.eventPath("evt_1")
	f.shows(page, "The app ran this event once.", "<samp>200 ("+outcome.CrashDetail, "the sender will not retry")
	f.omits(page, "stop retrying")
	f.omits(page, "the next delivery runs")
}

func TestSearchOfAllStoredEventsStaysSo(t *testing.T) {
	f := newFixture(t)
	f.shows("/events?q=4471&stored=1", `name="stored"`)
	f.omits("/events?q=4471", `name="stored"`)
}

func TestEventLeftOutOfItsBatchIsNotASecondRun(t *testing.T) {
	f := newFixture(t)
	f.put("evt_1", lock.Record{State: lock.StateDone, Attempt: 1})
	f.log("evt_1", deliverylog.Entry{Result: "fresh", Details: deliverylog.Details{Run: outcome.RunSucceeded, LeftOut: true, SecondRun: true}})
	f.shows(f.eventPath("evt_1"), "Duplicate removed from its batch")
	f.omits(f.eventPath("evt_1"), "second run")
}

func TestTimelineShowsAddressesOnlyIfTheyDiffer(t *testing.T) {
	f := newFixture(t)
	f.put("evt_1", lock.Record{State: lock.StateDone, Attempt: 1})
	f.log("evt_1", deliverylog.Entry{Result: "fresh", Details: deliverylog.Details{Host: "a.example", URLID: "1f"}})
	f.omits(f.eventPath("evt_1"), "(URL")

	other := deliverylog.Entry{Key: lock.KeyOf("shop", "stripe", "evt_1"), Count: 1, First: time.Now(), Last: time.Now(), Result: "replay"}
	other.ID = deliverylog.NewDecision(other).ID
	other.Details = deliverylog.Details{Host: "b.example", URLID: "9c"}
	if err := f.service.DeliveryLog.Write(t.Context(), []deliverylog.Entry{other}); err != nil {
		t.Fatal(err)
	}
	f.shows(f.eventPath("evt_1"), "at a.example (URL 1f)", "at b.example (URL 9c)")
}

func TestInterruptedAttemptIsAPossibleRun(t *testing.T) {
	f := newFixture(t)
	f.put("evt_1", lock.Record{State: lock.StateUnknown, Cause: lock.CauseExpired, Attempt: 1})
	page := f.eventPath("evt_1")
	f.shows(page, "<b>The app may have run this event in attempt 1, which was interrupted.</b>")

	// The attempt has ended after all, and was logged.
	f.log("evt_1", deliverylog.Entry{Result: "failed", Details: deliverylog.Details{Attempt: 1, Run: outcome.RunNoEffect}})
	f.shows(page, "<b>The app ran this event once.</b>")

	f.put("evt_1", lock.Record{State: lock.StateUnknown, Cause: lock.CauseExpired, Attempt: 2})
	f.shows(page, "recorded 1 run of this event. The app may also have run it in attempt 2, which was interrupted.")
}
