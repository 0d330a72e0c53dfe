package admin_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/admin"
	"oncegate/config"
	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
)

func TestAuditLogPagesCoverThePeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		svc, _, _ := newService(t)
		began := time.Now()
		for hour := range 5 {
			for range 3 { // these share an instant
				e := deliverylog.NewDecision(deliverylog.Entry{Key: lock.Key{Namespace: "shop"}, Result: fmt.Sprint(hour)})
				if err := svc.DeliveryLog.Write(t.Context(), []deliverylog.Entry{e}); err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(time.Hour)
		}
		var hours []string
		q := admin.AuditQuery{From: began.Add(time.Hour), To: began.Add(3 * time.Hour), Limit: 2}
		for more := true; more && len(hours) < 20; more = q.After != "" {
			page, err := svc.Decisions(t.Context(), q)
			if err != nil {
				t.Fatal(err)
			}
			for _, e := range page.Decisions {
				hours = append(hours, e.Action)
			}
			q.After = page.Next
		}
		if want := strings.Split("333222111", ""); !slices.Equal(hours, want) {
			t.Errorf("the pages have the hours %v, want %v", hours, want)
		}
	})
}

func TestAuditLogRejectsAnInvalidCursor(t *testing.T) {
	svc, _, _ := newService(t)
	if _, err := svc.Decisions(t.Context(), admin.AuditQuery{After: "e30x", Limit: 1}); !errors.Is(err, admin.ErrQuery) {
		t.Errorf("got %v, want ErrQuery", err)
	}
}

// An unwritableLog is a delivery log whose writes fail.
type unwritableLog struct{ deliverylog.Store }

func (unwritableLog) Write(context.Context, []deliverylog.Entry) error {
	return errors.New("the disk is full")
}

func TestDecisionIsAppliedWithoutTheAuditLog(t *testing.T) {
	for why, c := range map[string]struct {
		log       deliverylog.Store
		retention time.Duration
	}{
		"delivery_log_retention is 0": {nil, 0},
		"on this host":                {nil, time.Hour},
		"the disk is full":            {unwritableLog{}, time.Hour},
	} {
		synctest.Test(t, func(t *testing.T) {
			svc, _, put := newService(t)
			svc.DeliveryLog = c.log
			svc.Config = func() *config.Config { return &config.Config{DeliveryLogRetention: c.retention} }
			put("stripe", "evt_1", lock.StateReleased)
			o := decideOn(t, svc, admin.ActionMarkDone, "alice", "evt_1")[0]
			if !o.Succeeded() || o.Status != admin.StatusDone || !strings.Contains(o.Unlogged, why) {
				t.Errorf("outcome = %+v, want a done event and a notice with %q", o, why)
			}
		})
	}
}

func TestAuditLogShowsHowARetryEnded(t *testing.T) {
	withRequest := func(r *lock.Record) { r.Request = lock.Seal([]byte("POST")) }
	inInbox := func(r *lock.Record) { r.State = lock.StateDead; r.Reschedule() }
	for _, c := range []struct {
		want    admin.RetryResult
		run     string
		changes []func(*lock.Record)
	}{
		{admin.RetrySucceeded, "fresh", []func(*lock.Record){withRequest}},
		{admin.RetryFailed, "failed", []func(*lock.Record){withRequest}},
		{admin.RetryUnanswered, "unknown", []func(*lock.Record){withRequest}},
		{admin.RetryNotSent, "unreached", []func(*lock.Record){withRequest}},
		{admin.RetryScheduled, "", []func(*lock.Record){withRequest, inInbox}},
		{admin.RetryAllowed, "", nil},
	} {
		svc, _, put := newService(t)
		wantResult := func(want admin.RetryResult) {
			t.Helper()
			page, err := svc.Decisions(t.Context(), admin.AuditQuery{Limit: 9})
			if err != nil || len(page.Decisions) != 1 || page.Decisions[0].Result != want {
				t.Errorf("got %+v and %v, want one entry with the result %s", page.Decisions, err, want)
			}
		}
		svc.Forwardable = func(key lock.Key, _ []byte) ([]lock.Key, error) { return []lock.Key{key}, nil }
		svc.Resend = func(context.Context, string, []byte, lock.Reopenings) (admin.Run, error) {
			wantResult(admin.RetryStarted)
			return admin.Run{Result: c.run}, nil
		}
		put("stripe", "evt_1", lock.StateUnknown, c.changes...)
		decideOn(t, svc, admin.ActionRetry, "alice", "evt_1")
		wantResult(c.want)
	}
}

func TestEndOfARetryDoesNotRestoreAForgottenKey(t *testing.T) {
	svc, _, put := newService(t)
	svc.Forwardable = func(key lock.Key, _ []byte) ([]lock.Key, error) { return []lock.Key{key}, nil }
	svc.Resend = func(context.Context, string, []byte, lock.Reopenings) (admin.Run, error) {
		decideOn(t, svc, admin.ActionForget, "bob", "evt_1") // while the retry waits for its turn
		return admin.Run{Result: "busy"}, nil
	}
	put("stripe", "evt_1", lock.StateReleased, func(r *lock.Record) { r.Request = lock.Seal([]byte("POST")) })
	decideOn(t, svc, admin.ActionRetry, "alice", "evt_1")

	page, err := svc.Decisions(t.Context(), admin.AuditQuery{Limit: 9})
	if err != nil || len(page.Decisions) != 2 {
		t.Fatalf("got %+v and %v, want two entries", page.Decisions, err)
	}
	for _, e := range page.Decisions {
		if e.Key != "" {
			t.Errorf("the entry of %s has the key %q, want none", e.Action, e.Key)
		}
	}
}
