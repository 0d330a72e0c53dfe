package admin_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/admin"
	"oncegate/admin/display"
	"oncegate/config"
	"oncegate/lock"
)

func TestEventNeedsAttentionAfterRetryThatSentNothing(t *testing.T) {
	for name, c := range map[string]struct {
		record lock.Record
		want   admin.EventStatus
	}{
		"done":    {lock.Record{State: lock.StateDone}, admin.StatusHeld},
		"unknown": {lock.Record{State: lock.StateUnknown, Flags: lock.FlagMayHaveRun}, admin.StatusHeld},
		"failed":  {lock.Record{State: lock.StateReleased}, admin.StatusFailed}, // its sender is still retrying
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				svc, _ := newRetryService(t, &c.record)
				act(t, svc, admin.ActionRetry, "evt_1")
				e := find(t, svc, admin.Query{Key: "evt_1", Limit: 1}).Events[0]
				listed := len(find(t, svc, admin.Query{NeedsAttention: true, Limit: 1}).Events) == 1
				if e.Status != c.want || listed != (c.want == admin.StatusHeld) {
					t.Errorf("the event is %s, and needs attention: %t; want %s", e.Status, listed, c.want)
				}
			})
		})
	}
}

func TestCrashedEventStaysHeldIfItsRetryFails(t *testing.T) {
	for _, state := range []lock.State{lock.StateReleased, lock.StateUnknown} {
		svc, _, put := newService(t)
		put("stripe", "evt_1", state, func(r *lock.Record) {
			r.Cause, r.Flags, r.MayRunFor = lock.CauseResponded, lock.FlagMayHaveRun|lock.FlagCrashed, 0
		})
		e := &find(t, svc, admin.Query{Key: "evt_1", Limit: 1}).Events[0]
		if e.Status != admin.StatusHeld {
			t.Errorf("the %s event is %s, want held, because its sender has had a success", state, e.Status)
		}
		text := strings.Join(display.Outlook(e), " ")
		if !strings.Contains(text, "PHP stopped with an error") || strings.Contains(text, "stop retrying") {
			t.Errorf("%s: got %q, want the crash and no retry by the sender", state, text)
		}
	}
}

func TestEventThatWasDoneNeverReadsAsHavingHadNoEffect(t *testing.T) {
	for name, r := range map[string]lock.Record{
		"nothing was sent":  {State: lock.StateReleased, Cause: lock.CauseOperator},
		"the app was down":  {State: lock.StateReleased, Cause: lock.CauseUnsent},
		"the retry crashed": {State: lock.StateUnknown, Cause: lock.CauseResponded},
	} {
		svc, _, put := newService(t)
		put("stripe", "evt_1", r.State, func(stored *lock.Record) {
			stored.Cause, stored.Flags, stored.Generation, stored.MayRunFor = r.Cause, lock.FlagMayHaveRun, 1, 0
		})
		e := &find(t, svc, admin.Query{Key: "evt_1", Limit: 1}).Events[0]
		if e.Status != admin.StatusHeld {
			t.Errorf("%s: the event is %s, want held, because its sender has had a success", name, e.Status)
		}
		text := strings.Join(display.Outlook(e), " ") + display.Advice(e)
		if !strings.Contains(text, "already been done once") || strings.Contains(text, "no effect") || strings.Contains(text, "stop retrying") {
			t.Errorf("%s: got %q, want the earlier success and no retry by the sender", name, text)
		}
	}
}

// doneEvents returns a service with n done events that have stored requests, and a retry of them all.
func doneEvents(t *testing.T, n int) (*admin.Service, admin.Decision) {
	svc, _, put := newService(t)
	svc.Forwardable = func(lock.Key, []byte) ([]lock.Key, error) { return nil, nil }
	svc.Resend = func(context.Context, string, []byte, lock.Reopenings) (admin.Run, error) {
		return admin.Run{Result: "fresh"}, nil
	}
	for i := range n {
		put("stripe", fmt.Sprint("evt_", i), lock.StateDone, func(r *lock.Record) { r.Request = lock.Seal([]byte(r.Text)) })
	}
	retry := admin.Decision{Action: admin.ActionRetry, Who: "alice", Reason: "r"}
	for _, e := range find(t, svc, admin.Query{Status: "done", Limit: n}).Events {
		retry.Events = append(retry.Events, e.Ref())
	}
	return svc, retry
}

func TestBulkRetryWaitsForTheReplicasOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		svc, retry := doneEvents(t, 300)
		began := time.Now()
		outcomes, err := svc.Decide(t.Context(), retry)
		if err != nil {
			t.Fatal(err)
		}
		if waited := time.Since(began); waited != lock.CacheTTL {
			t.Errorf("waited for %s, want %s", waited, lock.CacheTTL)
		}
		if o := outcomes[0]; !o.Succeeded() || o.Code != "" {
			t.Errorf("got %+v, want a success", o)
		}
	})
}

func TestBulkRetryReopensEachEventJustBeforeItIsSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		svc, retry := doneEvents(t, 5)
		ctx, interrupt := context.WithCancel(t.Context())
		defer interrupt()
		sent := 0
		svc.Resend = func(_ context.Context, _ string, _ []byte, reopenings lock.Reopenings) (admin.Run, error) {
			saveReopenings(t, svc, reopenings)
			if sent++; sent == 3 {
				interrupt()
			}
			if left := len(find(t, svc, admin.Query{Status: "done", Limit: 5}).Events); left != 5-sent {
				t.Errorf("during request %d, %d events are untouched, want %d", sent, left, 5-sent)
			}
			return admin.Run{Result: "fresh"}, nil
		}
		svc.Decide(ctx, retry)
		if left := len(find(t, svc, admin.Query{Status: "done", Limit: 5}).Events); sent != 3 || left != 2 {
			t.Errorf("sent %d requests and left %d events untouched, want 3 and 2", sent, left)
		}
	})
}

func TestMissingRequestAdvisesOnlyASettingThatIsNotSet(t *testing.T) {
	for policy, want := range map[config.RecordPolicy]bool{config.RecordFailed: true, config.RecordFull: false} {
		svc, _, put := newService(t)
		route := &config.Route{Scope: "stripe"}
		route.StoreRequests = policy
		svc.Config = func() *config.Config { return &config.Config{Routes: []*config.Route{route}} }
		put("stripe", "evt_1", lock.StateDone)
		_, err := svc.Request(t.Context(), "stripe", lock.KeyOf("shop", "stripe", "evt_1").Digest)
		if err == nil || strings.Contains(err.Error(), "set store_requests: full") != want {
			t.Errorf("with store_requests: %s, got %v; want the advice: %t", policy, err, want)
		}
	}
}

// saveReopenings saves an operator's decisions, as the attempt of a retry does.
func saveReopenings(t *testing.T, svc *admin.Service, reopenings lock.Reopenings) {
	t.Helper()
	for _, change := range reopenings {
		if _, err := svc.Store.Apply(t.Context(), []lock.Change{change}); err != nil {
			t.Error(err)
		}
	}
}
