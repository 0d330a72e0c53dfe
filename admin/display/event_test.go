package display

import (
	"strings"
	"testing"

	"oncegate/admin"
	"oncegate/config"
	"oncegate/lock"
	"oncegate/telemetry/outcome"
)

func TestRetryBlockedByObjectLockIsNotCalledAnAttempt(t *testing.T) {
	got := Outcome(&admin.Outcome{Run: &admin.Run{Result: "busy", Status: 503}})
	if !strings.HasPrefix(got, "nothing was sent") {
		t.Errorf("Outcome = %q, want it to report that nothing was sent", got)
	}
}

// A handler that redirects after its work counts as failed, although each run took effect.
func TestRunsDoesNotPromiseThatFailedRunsHadNoEffect(t *testing.T) {
	got := Runs(&admin.Event{Runs: 3, LastRun: outcome.RunSucceeded})
	if want := "The app ran this event 3 times. At most one run succeeded."; got != want {
		t.Errorf("Runs = %q, want %q", got, want)
	}
}

// After an emergency stop, the provider's retry runs the event, and its claim still shows the failure.
func TestHeldEventWithoutEffectMayHaveRunWhileOncegateWasOff(t *testing.T) {
	e := &admin.Event{Status: admin.StatusHeld, Cause: lock.CauseUnsent, WaitingFor: admin.WaitsForOperator, OnUnknown: config.UnknownHold}
	for _, text := range []string{Advice(e), strings.Join(Outlook(e), " ")} {
		if !strings.Contains(text, "off or bypassed") {
			t.Errorf("got %q, want a warning about deliveries that oncegate did not see", text)
		}
	}
}

func TestFailedRetryNamesItsCauseAndPromisesNoOther(t *testing.T) {
	for want, o := range map[string]admin.Outcome{
		"PHP stopped with an error":       {Status: admin.StatusHeld, Cause: lock.CauseCrashed, Run: &admin.Run{Result: "failed", Attempt: 2, Status: 200, Crashed: true}},
		"the app did not respond in time": {Status: admin.StatusUnknown, Cause: lock.CauseTimeout, Run: &admin.Run{Result: "unknown", Attempt: 2, Status: 504}},
		"the app could not be reached":    {Status: admin.StatusFailed, Cause: lock.CauseUnsent, Run: &admin.Run{Result: "unreached", Attempt: 2, Status: 502}},
	} {
		if got := Outcome(&o); !strings.Contains(got, want) || strings.Contains(got, "next delivery") {
			t.Errorf("got %q, want %q and no promise of a delivery", got, want)
		}
	}
}

func TestSummaryCountsOnlyFinishedWorkAsSuccess(t *testing.T) {
	done := admin.Outcome{RetryMethod: admin.RetrySend, Run: &admin.Run{Result: "fresh"}}
	failed := admin.Outcome{RetryMethod: admin.RetrySend, Run: &admin.Run{Result: "unknown"}}
	unsent := admin.Outcome{RetryMethod: admin.RetryNextDelivery}
	for want, outcomes := range map[string][]admin.Outcome{
		"2 of 2 succeeded":                                  {done, done},
		"nothing was sent for 1 event":                      {unsent},
		"1 of 1 scheduled":                                  {{RetryMethod: admin.RetrySchedule}},
		"1 of 4 succeeded, 1 not sent, 1 failed, 1 skipped": {{Code: "stale"}, failed, unsent, done},
	} {
		var s Summary
		for i := range outcomes {
			s.Add(&outcomes[i])
		}
		if got := s.String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestErasingAnEventWithoutAClaimDoesNotCallItAbsent(t *testing.T) {
	for action, want := range map[admin.Action]string{admin.ActionErase: "stored bodies erased", admin.ActionForget: "now forgotten"} {
		if got := Outcome(&admin.Outcome{Action: action, Status: admin.StatusAbsent}); got != want {
			t.Errorf("%s: got %q, want %q", action, got, want)
		}
	}
}

func TestRetryWithoutARequestAsksForAResend(t *testing.T) {
	e := &admin.Event{
		Status: admin.StatusHeld, Cause: lock.CauseOperator, WaitingFor: admin.WaitsForOperator,
		OnUnknown: config.UnknownRetry, RetryMethod: admin.RetryNextDelivery,
	}
	if got, want := next(e), "Resend the event from the provider"; !strings.Contains(got, want) {
		t.Errorf("next step = %q, want it to contain %q", got, want)
	}
}

func TestOneRunIsNotSaidToHaveTakenEffectTwice(t *testing.T) {
	for status, want := range map[admin.EventStatus]string{
		admin.StatusRunning: "Attempt 2 is running, and may repeat an earlier effect.",
		admin.StatusHeld:    "Another run may be unrecorded, so the event may have taken effect more than once.",
	} {
		got := Runs(&admin.Event{Status: status, Attempt: 2, Runs: 1, RunsAtLeast: true, MayHaveEffectTwice: true})
		if !strings.HasSuffix(got, want) {
			t.Errorf("%s: Runs = %q, want it to end with %q", status, got, want)
		}
	}
}

func TestRunsSuggestsNoSuccessAfterFailures(t *testing.T) {
	got := Runs(&admin.Event{Runs: 3, LastRun: outcome.RunNoEffect})
	if want := "The app ran this event 3 times."; got != want {
		t.Errorf("Runs = %q, want %q", got, want)
	}
}
