package admin_test

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"oncegate/admin"
	"oncegate/lock"
	"oncegate/lock/decision"
	"oncegate/lock/memlock"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/deliverylog/sqllog"
)

// newDesk returns a service on an empty store, and what puts a claim there.
func newDesk(t *testing.T) (*admin.Service, *memlock.Store, func(scope, text string, s lock.State, more ...func(*lock.Record))) {
	t.Helper()
	store := memlock.New()
	ev, err := sqllog.SQLite(filepath.Join(t.TempDir(), "evidence.db"), sqllog.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ev.Close() })
	d := &admin.Service{
		Store: store, Catalog: store, Evidence: ev, Namespace: "shop",
		Scopes: func() []admin.Scope {
			return []admin.Scope{{Name: "github", Retention: time.Hour, RetryWindow: time.Minute}, {Name: "stripe", Retention: time.Hour, RetryWindow: time.Hour}}
		},
	}
	return d, store, func(scope, text string, s lock.State, more ...func(*lock.Record)) {
		t.Helper()
		r := lock.Record{
			Key: lock.KeyOf("shop", scope, text), Text: text, State: s, Attempt: 1, Version: lock.NewVersion(), Token: lock.NewToken(),
			Retain: time.Hour, Lease: time.Minute, Deliveries: 1,
		}
		for _, change := range more {
			change(&r)
		}
		if _, err := store.Apply(t.Context(), []lock.Change{{Next: r, Seen: true}}); err != nil {
			t.Fatal(err)
		}
	}
}

func keys(page admin.Page) (keys []string) {
	for _, c := range page.Claims {
		keys = append(keys, c.Scope+":"+c.Key)
	}
	slices.Sort(keys)
	return keys
}

func TestFind(t *testing.T) {
	d, store, put := newDesk(t)
	put("stripe", "evt_old", lock.StateReleased)
	put("github", "old", lock.StateUnknown, func(r *lock.Record) { r.Retain = 0 })
	put("github", "old-done", lock.StateDone)
	store.Advance(30 * time.Minute)
	put("stripe", "evt_new", lock.StateRunning, func(r *lock.Record) { r.Retain = 0; r.Tags = []string{"order=4471"} })
	put("stripe", "evt_new2", lock.StateDone)
	put(lock.LeaderScope, "background", lock.StateRunning, func(r *lock.Record) { r.Role, r.Retain = lock.RoleLeader, 0 })
	err := d.Evidence.Write(t.Context(), []deliverylog.Entry{
		{ID: deliverylog.ID{1}, Key: lock.KeyOf("shop", "stripe", "evt_old"), First: time.Now(), Last: time.Now(), Count: 3, Result: "failed"},
		{ID: deliverylog.ID{2}, Key: lock.KeyOf("shop", "stripe", "evt_gone"), First: time.Now(), Last: time.Now(), Count: 1, Result: "failed"},
		{ID: deliverylog.ID{3}, Key: lock.KeyOf("shop", "github", "seen"), First: time.Now(), Last: time.Now(), Count: 1, Result: "observed", Facts: deliverylog.Facts{Text: "seen"}},
		{ID: deliverylog.ID{4}, Key: lock.KeyOf("shop", "github", "old"), First: time.Now(), Last: time.Now(), Count: 1, Result: "observed", Facts: deliverylog.Facts{Text: "old"}},
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name string
		q    admin.Query
		want []string
	}{
		{"all, but no duties", admin.Query{}, []string{"github:old", "github:old-done", "stripe:evt_new", "stripe:evt_new2", "stripe:evt_old"}},
		{"by tag", admin.Query{Tag: "order=4471"}, []string{"stripe:evt_new"}},
		{"by a whole key", admin.Query{Key: "evt_new"}, []string{"stripe:evt_new"}},
		{"by a whole key, with its scope", admin.Query{Key: "stripe:evt_new"}, []string{"stripe:evt_new"}},
		{"by a whole key, of another scope", admin.Query{Key: "evt_new", Scope: "github"}, nil},
		{"by a whole key and what it is not", admin.Query{Key: "evt_new", State: "done"}, nil},
		{"by a whole key and a result", admin.Query{Key: "evt_old", Result: "failed"}, []string{"stripe:evt_old"}},
		{"by a key that only evidence knows", admin.Query{Key: "old", Result: "failed"}, nil},
		{"by a part of one", admin.Query{Part: "evt_new"}, []string{"stripe:evt_new", "stripe:evt_new2"}},
		{"by state", admin.Query{State: "done", Scope: "github"}, []string{"github:old-done"}},
		{"by time", admin.Query{NotSeenFor: 10 * time.Minute}, []string{"github:old", "github:old-done", "stripe:evt_old"}},
		{"by the time of others", admin.Query{SeenWithin: 10 * time.Minute}, []string{"stripe:evt_new", "stripe:evt_new2"}},
		{"by result", admin.Query{Result: "failed"}, []string{"stripe:evt_old"}},
		{"by result and state", admin.Query{Result: "failed", State: "done"}, nil},
		{"observed, with a claim from before and without one", admin.Query{Result: "observed"}, []string{"github:old", "github:seen"}},
		{"observed, by a part of the key", admin.Query{Result: "observed", Part: "se"}, []string{"github:seen"}},
		{"unfinished: by each sender's retry window", admin.Query{Unfinished: true}, []string{"github:old"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.q.Limit = 100
			page, err := d.Find(t.Context(), c.q)
			if got := keys(page); err != nil || !slices.Equal(got, c.want) || page.Next != "" {
				t.Errorf("got %v (next %q), %v; want %v", got, page.Next, err, c.want)
			}
		})
	}
	t.Run("page by page there is each once", func(t *testing.T) { testPageByPageThereIsEachOnce(t, put, store, d) })
}

func TestFindRefusesBadQueries(t *testing.T) {
	d, _, _ := newDesk(t)
	for name, q := range map[string]admin.Query{
		"no limit": {}, "a limit too high": {Limit: admin.MostListed + 1}, "a tag without a value": {Tag: "order", Limit: 1},
		"a state that there isn't": {State: "finished", Limit: 1}, "key and part": {Key: "a", Part: "b", Limit: 1},
		"a result that there isn't": {Result: "finished", Limit: 1}, "a negative age": {SeenWithin: -1, Limit: 1}, "unfinished and a state": {Unfinished: true, State: "done", Limit: 1},
		"a forged page": {After: "AAAA", Limit: 1}, "a page of another question": {After: "eyJGaWx0ZXIiOjl9", Limit: 1},
	} {
		if _, err := d.Find(t.Context(), q); !errors.Is(err, admin.ErrQuery) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func testPageByPageThereIsEachOnce(t *testing.T, put func(scope string, text string, s lock.State, more ...func(*lock.Record)), store *memlock.Store, d *admin.Service) {
	for i := range 1200 {
		put("stripe", fmt.Sprint("evt_many", i), lock.StateReleased)
	}
	store.Advance(2 * time.Hour / 2)
	for _, q := range []admin.Query{{Limit: 7}, {Limit: 500}, {Limit: 7, Unfinished: true}} {
		seen := map[string]bool{}
		for {
			page, err := d.Find(t.Context(), q)
			if err != nil {
				t.Fatal(err)
			}
			for _, k := range keys(page) {
				if seen[k] {
					t.Fatalf("%s twice", k)
				}
				seen[k] = true
			}
			q.After = page.Next
			if q.After == "" {
				break
			}
		}
		all, err := d.Find(t.Context(), admin.Query{Limit: admin.MostListed, Unfinished: q.Unfinished})
		if err != nil || len(seen) != len(all.Claims) {
			t.Errorf("%+v: %d of %d, %v", q, len(seen), len(all.Claims), err)
		}
	}
}

func TestShow(t *testing.T) {
	d, _, put := newDesk(t)
	put("stripe", "evt_1", lock.StateUnknown, func(r *lock.Record) { r.Retain = 0 })
	failed := deliverylog.Entry{
		ID: deliverylog.ID{1}, Key: lock.KeyOf("shop", "stripe", "evt_1"), First: time.Now().Add(-time.Hour), Last: time.Now(), Count: 1, Result: "failed", Status: 500,
		Facts: deliverylog.Facts{Text: "evt_1", Attempt: 1, AppStatus: 500, Answer: &deliverylog.Answer{Size: 9000, Kept: 4, Body: []byte("oops")}},
	}
	seen := failed
	seen.ID, seen.Key, seen.Result, seen.Facts = deliverylog.ID{2}, lock.KeyOf("shop", "stripe", "seen"), "observed", deliverylog.Facts{Text: "seen", Remote: "192.0.2.9"}
	if err := d.Evidence.Write(t.Context(), []deliverylog.Entry{failed, seen}); err != nil {
		t.Fatal(err)
	}
	t.Run("what the app said to an attempt that failed, its body where it was asked for", func(t *testing.T) {
		for _, body := range []bool{false, true} {
			histories, err := d.ShowKey(t.Context(), "", "evt_1", body)
			if err != nil || len(histories) != 1 || len(histories[0].Timeline) != 1 {
				t.Fatalf("%+v, %v", histories, err)
			}
			a := histories[0].Timeline[0].Answer
			if a == nil || a.Size != 9000 || a.Kept != 4 || (string(a.Body) == "oops") != body {
				t.Errorf("with body %v: %+v", body, a)
			}
		}
	})
	t.Run("an event without a claim", func(t *testing.T) {
		histories, err := d.ShowKey(t.Context(), "", "seen", false)
		if err != nil || len(histories) != 1 {
			t.Fatalf("%+v, %v", histories, err)
		}
		c := histories[0].Claim
		if c.State != admin.Absent || c.Key != "seen" || time.Since(c.FirstSeen) < time.Hour || time.Since(c.LastSeen) > time.Minute || histories[0].Timeline[0].Remote != "192.0.2.9" {
			t.Errorf("%+v", histories[0])
		}
		if history, err := d.Show(t.Context(), "stripe", c.Digest, false); err != nil || history.Claim.Key != "seen" {
			t.Errorf("%+v, %v", history, err)
		}
		outcomes, err := d.Decide(t.Context(), admin.Decision{Verb: "done", Who: "alice", Reason: "r", Claims: []admin.Ref{c.Ref()}})
		if err != nil || outcomes[0].Code != "not_found" {
			t.Errorf("decided: %+v, %v", outcomes, err)
		}
	})
	t.Run("an event that nobody knows", func(t *testing.T) {
		if histories, err := d.ShowKey(t.Context(), "", "nobody", false); !errors.Is(err, admin.ErrNotFound) {
			t.Errorf("%+v, %v", histories, err)
		}
	})
}

func TestDecide(t *testing.T) {
	d, _, put := newDesk(t)
	put("stripe", "evt_1", lock.StateUnknown, func(r *lock.Record) { r.Retain, r.Request = 0, lock.Seal([]byte("whole")) })
	put("stripe", "evt_2", lock.StateUnknown, func(r *lock.Record) { r.Retain, r.Request = 0, lock.Seal([]byte("partial")) })
	put("stripe", "evt_3", lock.StateUnknown, func(r *lock.Record) { r.Retain = 0 })
	var refs []admin.Ref
	for _, key := range []string{"evt_1", "evt_2", "evt_3"} {
		histories, err := d.ShowKey(t.Context(), "", "stripe:"+key, false)
		if err != nil {
			t.Fatal(err)
		}
		refs = append(refs, histories[0].Claim.Ref())
	}
	rerun := admin.Decision{Verb: "rerun", Who: "alice", Reason: "r", Claims: refs}
	if _, err := d.Decide(t.Context(), rerun); !errors.Is(err, admin.ErrNoForwarding) {
		t.Errorf("where nobody forwards: %v", err)
	}
	var forwarded []string
	d.Forwardable = func(_ lock.Key, request []byte) ([]lock.Key, error) {
		if string(request) == "partial" {
			return nil, errors.New("its body was not kept")
		}
		return nil, nil
	}
	d.Rerun = func(_ context.Context, _ string, request []byte) (admin.Run, error) {
		forwarded = append(forwarded, string(request))
		return admin.Run{Result: "fresh", Attempt: 2, Status: 200}, nil
	}
	var results []string
	d.Decided = func(v decision.Verb, _ admin.Decision, o admin.Outcome) {
		results = append(results, v.String()+" "+o.Key)
	}
	outcomes, err := d.Decide(t.Context(), rerun)
	if err != nil {
		t.Fatal(err)
	}
	if o := outcomes[0]; o.Code != "" || o.Run == nil || o.Run.Attempt != 2 || !slices.Equal(forwarded, []string{"whole"}) {
		t.Errorf("rerun: %+v, forwarded %q", o, forwarded)
	}
	if o := outcomes[1]; o.Code != "refused" || !strings.Contains(o.Error, "its body was not kept") {
		t.Errorf("what can't be forwarded: %+v", o)
	}
	if o := outcomes[2]; o.Code != "refused" || !strings.Contains(o.Error, "was not kept") {
		t.Errorf("what was not kept: %+v", o)
	}
	if histories, err := d.ShowKey(t.Context(), "stripe", "evt_2", false); err != nil || histories[0].Claim.State != "unknown" {
		t.Errorf("a refused rerun changed the claim: %+v, %v", histories, err)
	}
	if !slices.Equal(results, []string{"rerun evt_1"}) {
		t.Errorf("told of %v", results)
	}
	wantBadDecisionsRefused(t, d, refs)
}

func wantBadDecisionsRefused(t *testing.T, d *admin.Service, refs []admin.Ref) {
	t.Helper()
	for name, change := range map[string]func(*admin.Decision){
		"nobody":              func(d *admin.Decision) { d.Who = " " },
		"no reason":           func(d *admin.Decision) { d.Reason = "\t" },
		"no claim":            func(d *admin.Decision) { d.Claims = nil },
		"a claim twice":       func(d *admin.Decision) { d.Claims = append(d.Claims, d.Claims[0]) },
		"another verb":        func(d *admin.Decision) { d.Verb = "delete" },
		"a status, reopening": func(d *admin.Decision) { d.Status = 201 },
		"now, for forget":     func(d *admin.Decision) { d.Verb, d.Now = "forget", true },
		"done with a failure": func(d *admin.Decision) { d.Verb, d.Status = "done", 500 },
	} {
		decision := admin.Decision{Verb: "reopen", Who: "alice", Reason: "r", Claims: slices.Clone(refs)}
		change(&decision)
		if _, err := d.Decide(t.Context(), decision); !errors.Is(err, admin.ErrQuery) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// B72 Forgetting may be said again: with Redis each replica has evidence of its own.
func TestForgetAgain(t *testing.T) {
	d, _, put := newDesk(t)
	put("stripe", "evt_1", lock.StateDone)
	for range 2 {
		err := d.Evidence.Write(t.Context(), []deliverylog.Entry{{
			ID: deliverylog.ID{1}, Key: lock.KeyOf("shop", "stripe", "evt_1"), First: time.Now(), Last: time.Now(), Count: 1, Result: "fresh", Facts: deliverylog.Facts{Remote: "192.0.2.1"},
		}})
		if err != nil {
			t.Fatal(err)
		}
		histories, err := d.ShowKey(t.Context(), "stripe", "evt_1", false)
		if err != nil {
			t.Fatal(err)
		}
		outcomes, err := d.Decide(t.Context(), admin.Decision{Verb: "forget", Who: "alice", Reason: "asked to", Claims: []admin.Ref{histories[0].Claim.Ref()}})
		if err != nil || outcomes[0].Code != "" || outcomes[0].State != "tombstone" {
			t.Errorf("%+v, %v", outcomes, err)
		}
		if page, err := d.Find(t.Context(), admin.Query{Key: "evt_1", Limit: 9}); err != nil || len(page.Claims) != 1 || page.Claims[0].State != "tombstone" {
			t.Errorf("what was forgotten is not found by its key: %+v, %v", page, err)
		}
		histories, err = d.ShowKey(t.Context(), "stripe", "evt_1", false)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range histories[0].Timeline {
			if m.Kind != "decision" || m.Remote != "" {
				t.Errorf("known after it was forgotten: %+v", m)
			}
		}
	}
}

// What is forgotten leaves its event key in no guard either.
func TestForgetGuards(t *testing.T) {
	d, store, put := newDesk(t)
	d.Scopes = func() []admin.Scope {
		return []admin.Scope{{Name: "stripe", Retention: time.Hour, Guarded: true}}
	}
	put("stripe", "erika", lock.StateDone)
	put("stripe", "erika-2", lock.StateDone)
	for _, text := range []string{"erika", "erika-2"} {
		for _, guard := range []string{"first", "second"} {
			alias := lock.Record{
				Key: lock.KeyOf("shop", "stripe", " guard "+text+guard), Text: text, Role: lock.RoleAlias,
				Names: lock.KeyOf("shop", "stripe", text).Digest, Version: lock.NewVersion(), Retain: time.Hour,
			}
			if _, err := store.Apply(t.Context(), []lock.Change{{Next: alias, Seen: true}}); err != nil {
				t.Fatal(err)
			}
		}
	}
	histories, err := d.ShowKey(t.Context(), "stripe", "erika", false)
	if err != nil {
		t.Fatal(err)
	}
	outcomes, err := d.Decide(t.Context(), admin.Decision{Verb: "forget", Who: "alice", Reason: "asked to", Claims: []admin.Ref{histories[0].Claim.Ref()}})
	if err != nil || outcomes[0].Code != "" || outcomes[0].Error != "" {
		t.Fatalf("%+v, %v", outcomes, err)
	}
	store.Advance(time.Second)
	page, err := d.Find(t.Context(), admin.Query{Part: "erika", Limit: 9})
	if got := keys(page); err != nil || !slices.Equal(got, []string{"stripe:erika-2", "stripe:erika-2", "stripe:erika-2"}) {
		t.Errorf("left are %v, %v", got, err)
	}
}

// A blindStore of evidence can't be read.
type blindStore struct{ deliverylog.Store }

var errBlind = errors.New("the file is damaged")

func (blindStore) Find(context.Context, deliverylog.Query) ([]deliverylog.Entry, error) {
	return nil, errBlind
}
func (blindStore) Figures(context.Context, string, time.Time) ([]deliverylog.Figure, error) {
	return nil, errBlind
}

func TestWithoutEvidence(t *testing.T) {
	d, _, put := newDesk(t)
	put("stripe", "evt_1", lock.StateDone)
	for why, kept := range map[string]deliverylog.Store{"": nil, errBlind.Error(): blindStore{}} {
		d.Evidence = kept
		s, err := d.Stats(t.Context(), 0)
		if err != nil || s.Evidence || s.EvidenceError != why || s.Claims["stripe"]["done"] != 1 {
			t.Errorf("stats %+v, %v", s, err)
		}
		histories, err := d.ShowKey(t.Context(), "", "evt_1", false)
		if err != nil || histories[0].Evidence || histories[0].EvidenceError != why || histories[0].Claim.State != "done" {
			t.Errorf("%+v, %v", histories, err)
		}
		if _, err := d.ShowKey(t.Context(), "", "evt_2", false); !errors.Is(err, admin.ErrNotFound) {
			t.Errorf("of an event that nobody knows: %v", err)
		}
	}
}
