package admin_test

import (
	"testing"
	"time"

	"oncegate/admin"
	"oncegate/config"
	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
)

// A step is an entry in an event's timeline.
type step struct {
	ago    time.Duration
	result string
	status int
	took   time.Duration
}

// lateDuplicates returns the late duplicates of a service that has one event.
func lateDuplicates(t *testing.T, key string, claim lock.Record, timeline ...step) []admin.LateDuplicate {
	t.Helper()
	return lateDuplicatesIn(t, admin.Scope{Name: "stripe", Retention: time.Hour, RetryWindow: time.Hour}, key, claim, timeline...)
}

func lateDuplicatesIn(t *testing.T, scope admin.Scope, key string, claim lock.Record, timeline ...step) []admin.LateDuplicate {
	t.Helper()
	svc, _, put := newService(t)
	svc.Scopes = func() []admin.Scope { return []admin.Scope{scope} }
	svc.Config = func() *config.Config {
		return &config.Config{Routes: []*config.Route{{Name: "stripe", Scope: "stripe", SenderTimeout: 10 * time.Second}}}
	}
	put("stripe", key, claim.State, func(r *lock.Record) { r.Request = claim.Request })
	for i, s := range timeline {
		at := time.Now().Add(-s.ago)
		e := deliverylog.Entry{ID: deliverylog.ID{byte(i + 1)}, Key: lock.KeyOf("shop", "stripe", key), First: at, Last: at, Count: 1, Route: "stripe"}
		e.Result = s.result
		e.Status = s.status
		e.Total = s.took.Microseconds()
		e.Late = timeline[0].ago-s.ago > deliverylog.LateAfter
		if s.result == "retry" {
			e.Kind = deliverylog.KindDecision
		}
		if err := svc.DeliveryLog.Write(t.Context(), []deliverylog.Entry{e}); err != nil {
			t.Fatal(err)
		}
	}
	all, err := svc.LateDuplicates(t.Context(), time.Now().Add(-24*time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	return all
}

var (
	succeeded = step{3 * time.Hour, "fresh", 200, time.Second}
	resent    = step{time.Hour, "replay", 200, 0}
	doneClaim = lock.Record{State: lock.StateDone}
)

func TestOnlyUnexplainedDuplicatesAreListed(t *testing.T) {
	timedOut := step{3 * time.Hour, "fresh", 200, 11 * time.Second}
	for _, c := range []struct {
		name     string
		timeline []step
		want     int
	}{
		{"resent", []step{succeeded, resent}, 1},
		{"resent twice", []step{succeeded, {2 * time.Hour, "replay", 200, 0}, resent}, 1},
		{"resent after the inbox accepted it", []step{{3 * time.Hour, "accepted", 200, 0}, resent}, 1},
		{"a prompt duplicate", []step{succeeded, {succeeded.ago - time.Minute, "replay", 200, 0}}, 0},
		{"a retry after a timeout", []step{timedOut, resent}, 0},
		{"a retry after the sender left", []step{{3 * time.Hour, "fresh", 0, time.Second}, resent}, 0},
		{"two copies of a retry after a failure", []step{{3 * time.Hour, "failed", 500, 0}, {time.Hour + time.Second, "fresh", 200, 0}, resent}, 0},
		{"two copies of a retry after a wrong body", []step{{3 * time.Hour, "failed", 200, 0}, {time.Hour + time.Second, "fresh", 200, 0}, resent}, 0},
		{"resent after a retry", []step{timedOut, {2 * time.Hour, "replay", 200, 0}, resent}, 1},
		{"already run again", []step{succeeded, resent, {time.Minute, "retry", 0, 0}}, 0},
		{"resent long ago", []step{{72 * time.Hour, "fresh", 200, 0}, {48 * time.Hour, "replay", 200, 0}}, 0},
	} {
		if got := lateDuplicates(t, "evt_1", doneClaim, c.timeline...); len(got) != c.want {
			t.Errorf("%s: got %+v, want %d late duplicates", c.name, got, c.want)
		}
	}
}

func TestRedeliveredMessageIsNotListedAsResent(t *testing.T) {
	queue := admin.Scope{Name: "stripe", Retention: time.Hour, FromQueues: true}
	if got := lateDuplicatesIn(t, queue, "msg_1", doneClaim, succeeded, resent); len(got) != 0 {
		t.Errorf("got %+v, want no late duplicates", got)
	}
}

func TestLateDuplicateTellsHowToRunTheEventAgain(t *testing.T) {
	stored := lock.Record{State: lock.StateDone, Request: lock.Seal([]byte("request"))}
	for _, c := range []struct {
		key         string
		claim       lock.Record
		command     string
		needsResend bool
	}{
		{"evt_1", stored, "oncegate events retry evt_1 --scope stripe --reason resend", false},
		{"#42", doneClaim, "oncegate events retry '#42' --scope stripe --reason resend", true},
		{"-a';id", doneClaim, `oncegate events retry --scope stripe --reason resend -- '-a'\'';id'`, true},
	} {
		got := lateDuplicates(t, c.key, c.claim, succeeded, resent)
		if len(got) != 1 || got[0].Command != c.command || got[0].NeedsResend != c.needsResend {
			t.Errorf("got %+v, want the command %s and NeedsResend = %t", got, c.command, c.needsResend)
		}
	}
}
