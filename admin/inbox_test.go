package admin_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/admin"
	"oncegate/admin/display"
	"oncegate/config"
	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
)

func acknowledged(r *lock.Record) {
	r.Mark, r.Request = r.Mark|lock.MarkAcknowledged, lock.Seal([]byte("request"))
	r.Normalize()
}

func inDoubt(r *lock.Record) { r.Mark |= lock.MarkDoubt }

// say decides about one event as it stands.
func say(t *testing.T, d *admin.Service, verb, key string) (admin.Outcome, admin.Claim) {
	t.Helper()
	q := admin.Query{Key: key, Limit: 1, Body: true}
	outcomes, err := d.Decide(t.Context(), admin.Decision{Verb: verb, Who: "alice", Reason: "r", Claims: []admin.Ref{find(t, d, q).Claims[0].Ref()}})
	if err != nil {
		t.Fatal(err)
	}
	return outcomes[0], find(t, d, q).Claims[0]
}

func TestWhatOfTheInboxWaitsForAPerson(t *testing.T) {
	d, store, put := newDesk(t)
	put("stripe", "stored", lock.StateAccepted, acknowledged)
	put("stripe", "retried", lock.StateUnknown, acknowledged)
	put("stripe", "held", lock.StateUnknown, func(r *lock.Record) { r.Due = lock.Never }, acknowledged)
	put("stripe", "dead", lock.StateDead, acknowledged)
	put("stripe", "dead in doubt", lock.StateDead, inDoubt, acknowledged)
	store.Advance(100 * time.Hour) // which no sender's window has to do with
	for _, q := range []admin.Query{{Held: true, Limit: 9}, {Unfinished: true, Limit: 9}} {
		page := find(t, d, q)
		if sum := page.Totals; !slices.Equal(keys(page), []string{"stripe:dead", "stripe:dead in doubt", "stripe:held"}) || len(sum.Groups) != 3 || sum.GivenUp != 0 {
			t.Errorf("%v: %+v", keys(page), sum)
		}
	}
	if got := keys(find(t, d, admin.Query{State: "dead", Doubt: "no", Limit: 9})); !slices.Equal(got, []string{"stripe:dead"}) {
		t.Error(got)
	}
}

func TestVerbsOfTheInbox(t *testing.T) {
	d, _, put := newDesk(t)
	d.Forwardable = func(lock.Key, []byte) ([]lock.Key, error) { return nil, errors.New("nothing to workers") }
	d.Rerun = func(context.Context, string, []byte) (admin.Run, error) {
		return admin.Run{}, errors.New("that is for workers")
	}
	for state, becomes := range map[lock.State]map[string]string{
		lock.StateAccepted: {"done": "done", "discard": "done", "due": "accepted", "reopen": "", "forget": "", "erase": ""},
		lock.StateDead:     {"done": "done", "discard": "done", "reopen": "accepted", "rerun": "accepted", "due": "", "forget": "", "erase": ""},
	} {
		for verb, want := range becomes {
			key := verb + " " + state.String()
			put("stripe", key, state, func(r *lock.Record) { r.Due = time.Hour }, acknowledged)
			switch o, c := say(t, d, verb, key); {
			case want == "" && (o.Code != "refused" || !c.RequestKept),
				want != "" && (o.Code != "" || c.State != want || c.Discarded != (verb == "discard")),
				want == "accepted" && time.Until(*c.DueAt) > time.Minute:
				t.Errorf("%s: %+v, %+v", key, o, c)
			}
		}
	}
}

func TestEraseKeepsTheClaimAndNoBody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, _, put := newDesk(t)
		personal, key := []byte("alice@example.org"), lock.KeyOf("shop", "stripe", "evt_1")
		put("stripe", "evt_1", lock.StateDone, (&lock.Answer{Status: 200, Body: personal}).Put, func(r *lock.Record) { r.Request = lock.Seal(personal) })
		facts := deliverylog.Facts{Attempt: 1, AppStatus: 200, Answer: &deliverylog.Answer{Body: personal}}
		if err := d.Evidence.Write(t.Context(), []deliverylog.Entry{{Key: key, Count: 3, Facts: facts}}); err != nil {
			t.Fatal(err)
		}
		o, c := say(t, d, "erase", "evt_1")
		h, err := d.Show(t.Context(), "stripe", key.Digest, true)
		if err != nil || o.Code != "" || c.State != "done" || c.Deliveries != 3 || c.RequestKept || c.AppAnswer != "" || len(h.Answer.Body) > 0 {
			t.Errorf("%+v, %+v, %v", o, h, err)
		}
	})
}

func TestControl(t *testing.T) {
	d, _, _ := newDesk(t)
	settings := &config.Config{Routes: []*config.Route{{Name: "pay", Scope: "stripe", Inbox: config.Inbox{On: true}}, {Name: "github", Scope: "github"}}}
	d.Config = func() *config.Config { return settings }
	for _, verb := range []string{"pause", "drain", "pause", "resume", "drain", "resume"} {
		_, err := d.Control(t.Context(), admin.Control{Name: "pay", Verb: verb, Who: "alice", Reason: "r"})
		all, _ := d.Inboxes(t.Context())
		if err != nil || len(all) != 1 || (all[0].Paused != nil) != (verb == "pause") || (all[0].Draining != nil) != (verb == "drain") {
			t.Fatalf("%s: %+v, %v", verb, all, err)
		}
	}
	for _, c := range []admin.Control{{Name: "github", Verb: "pause", Reason: "r"}, {Name: "none", Verb: "try"}, {Name: "pay", Verb: "pause"}, {Name: "pay", Verb: "stop"}} {
		c.Who = "alice"
		if _, err := d.Control(t.Context(), c); !errors.Is(err, admin.ErrQuery) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestOneEventBeforeAnAppThatIsGoneWakesSomebody(t *testing.T) {
	d, store, put := newDesk(t)
	d.Config = func() *config.Config {
		return &config.Config{Routes: []*config.Route{{Name: "stripe", Scope: "stripe", Inbox: config.Inbox{MaxEvents: 99, MaxBytes: 999}}}}
	}
	put("stripe", "evt_1", lock.StateAccepted, func(r *lock.Record) { r.Reason, r.Due = lock.ReasonUnsent, time.Hour }, acknowledged)
	for _, wakes := range []bool{false, true} {
		store.Advance(10 * time.Minute)
		all, err := d.Inboxes(t.Context())
		if text := display.Attention(&admin.Totals{}, display.Troubles(all, nil), ""); err != nil || strings.Contains(text, "does not reach the app") != wakes {
			t.Errorf("%q, %v", text, err)
		}
	}
}

// endlessBacklog fails whoever reads on, sorts or counts.
type endlessBacklog struct{ lock.Catalog }

func (endlessBacklog) List(_ context.Context, f lock.Filter, after lock.Cursor, limit int) ([]lock.Record, error) {
	if f.State != lock.StateAccepted {
		return nil, nil
	}
	if f.Newest || after != (lock.Cursor{}) {
		return nil, errors.New("the backlog is read")
	}
	return slices.Repeat([]lock.Record{{Key: lock.KeyOf("shop", "stripe", "evt"), State: f.State}}, limit), nil
}

func TestLongBacklogIsNotRead(t *testing.T) {
	d, _, _ := newDesk(t)
	d.Catalog, d.Counted = endlessBacklog{}, func() lock.Backlogs { return lock.Backlogs{"stripe": {Events: 1e6}} }
	for _, q := range []admin.Query{{}, {Held: true}, {State: "accepted", Sort: admin.SortOldest}, {State: "dead,accepted", Sort: admin.SortNewest}} {
		q.Quick, q.Limit = true, 50
		find(t, d, q)
	}
	if all, err := d.Inboxes(t.Context()); err != nil || all[0].Events != 1e6 {
		t.Error(all, err)
	}
}
