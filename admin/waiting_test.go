package admin_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"oncegate/admin"
	"oncegate/lock"
)

func inOrder(page admin.Page) (keys []string) {
	for _, e := range page.Events {
		keys = append(keys, e.Key)
	}
	return keys
}

func TestSortAndFilter(t *testing.T) {
	svc, store, put := newService(t)
	svc.Scopes = func() []admin.Scope {
		return []admin.Scope{
			{Name: "github", Retention: time.Hour, RetryWindow: time.Minute, Tags: []string{"repo"}},
			{Name: "stripe", Retention: time.Hour, RetryWindow: 72 * time.Hour, Tags: []string{"order"}, OnUnknown: lock.HoldUnknown},
			{Name: "paddle", Retention: time.Hour, RetryWindow: 24 * time.Hour, Tags: []string{"order", "customer"}, Attempts: 2},
			{Name: "asked", Retention: time.Hour, RetryWindow: 24 * time.Hour, Agent: true, OnUnknown: lock.HoldUnknown},
		}
	}
	why := func(cause lock.Cause, tags ...string) func(*lock.Record) {
		return func(r *lock.Record) { r.Cause, r.Tags = cause, tags }
	}
	put("stripe", "evt_1", lock.StateUnknown, why(lock.CauseResponded, "order=#4471"))
	store.Advance(time.Minute)
	put("paddle", "evt_2", lock.StateUnknown, why(lock.CauseTimeout, "order=4472"))
	put("paddle", "evt_3", lock.StateUnknown, why(lock.CauseTimeout), func(r *lock.Record) { r.NoResponses, r.MayRunFor = 1, time.Hour })
	put("paddle", "evt_4", lock.StateUnknown, why(lock.CauseTimeout), func(r *lock.Record) { r.NoResponses, r.Unknowns = 2, 2 })
	put("asked", "evt_5", lock.StateUnknown, why(lock.CauseBroken), func(r *lock.Record) { r.Flags = lock.FlagAgent })
	put("github", "evt_6", lock.StateReleased, why(lock.CauseResponded))
	store.Advance(2 * time.Minute)
	put("github", "evt_7", lock.StateReleased, why(lock.CauseUnsent))
	put("stripe", "#77", lock.StateRunning)
	store.Advance(time.Second)
	put("stripe", "evt_9", lock.StateDone, why(lock.CauseResponded))

	find := func(q admin.Query) admin.Page {
		t.Helper()
		if q.Limit == 0 {
			q.Limit = 100
		}
		page, err := svc.Find(t.Context(), q)
		if err != nil {
			t.Fatal(err)
		}
		return page
	}
	t.Run("sort by newest", func(t *testing.T) { testNewestFirst(t, find) })
	t.Run("sort by deadline", func(t *testing.T) { testSortByDeadline(t, find) })
	t.Run("filter by cause", func(t *testing.T) {
		if got := keys(find(admin.Query{Status: "unknown,held", Cause: lock.CauseTimeout})); !slices.Equal(got, []string{"paddle:evt_2", "paddle:evt_3", "paddle:evt_4"}) {
			t.Errorf("got %v", got)
		}
		if _, err := svc.Find(t.Context(), admin.Query{Cause: "bored", Limit: 1}); !errors.Is(err, admin.ErrQuery) || !strings.Contains(err.Error(), "timeout") {
			t.Errorf("err = %v, want ErrQuery that lists the valid causes", err)
		}
	})
	t.Run("waiting for", func(t *testing.T) { testWaitingFor(t, find) })
	t.Run("numbers match with and without #", func(t *testing.T) { testHashPrefixIsOptional(t, find, put) })
	t.Run("unknown tag or scope is reported", func(t *testing.T) { testUnknownTagOrScope(t, svc, find) })
	t.Run("removed scope is still searchable", func(t *testing.T) {
		put("gone", "evt_10", lock.StateDone, why(lock.CauseResponded, "colour=red"))
		if got := keys(find(admin.Query{Scope: "gone", Tag: "colour=red"})); !slices.Equal(got, []string{"gone:evt_10"}) {
			t.Errorf("got %v", got)
		}
	})
}

func testNewestFirst(t *testing.T, find func(q admin.Query) admin.Page) {
	page := find(admin.Query{Sorted: true, Limit: 2})
	if got := inOrder(page); !slices.Equal(got, []string{"evt_9", "#77"}) && !slices.Equal(got, []string{"evt_9", "evt_7"}) || !page.More {
		t.Errorf("got %v, more: %v", got, page.More)
	}
	if page := find(admin.Query{Sorted: true}); page.More || len(page.Events) != 9 {
		t.Errorf("got %v, more: %v", inOrder(page), page.More)
	}
}

func testSortByDeadline(t *testing.T, find func(q admin.Query) admin.Page) {
	want := []string{"evt_6", "evt_4", "evt_1"} // by the length of the retry window
	if got := inOrder(find(admin.Query{NeedsAttention: true, Sorted: true})); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func testWaitingFor(t *testing.T, find func(q admin.Query) admin.Page) {
	if got := keys(find(admin.Query{NeedsAttention: true})); !slices.Equal(got, []string{"github:evt_6", "paddle:evt_4", "stripe:evt_1"}) {
		t.Errorf("held: %v", got)
	}
	if got := keys(find(admin.Query{NeedsAttention: true, Scope: "paddle"})); !slices.Equal(got, []string{"paddle:evt_4"}) {
		t.Errorf("held in scope paddle: %v", got)
	}
	want := map[string]string{
		"evt_1": admin.WaitsForOperator, "evt_2": admin.WaitsForDelivery, "evt_3": admin.WaitsForApp, "evt_4": admin.WaitsForOperator,
		"evt_5": admin.WaitsForDelivery, "evt_6": admin.WaitsForOperator, "evt_7": admin.WaitsForDelivery, "#77": admin.WaitsForApp, "evt_9": "",
	}
	for _, e := range find(admin.Query{}).Events {
		if e.WaitingFor != want[e.Key] || (e.GivesUpAt == nil) != (e.WaitingFor == "") {
			t.Errorf("%s: WaitingFor = %q, want %q; GivesUpAt = %v", e.Key, e.WaitingFor, want[e.Key], e.GivesUpAt)
		}
	}
}

func testHashPrefixIsOptional(t *testing.T, find func(q admin.Query) admin.Page, put func(scope string, text string, s lock.State, more ...func(*lock.Record))) {
	for _, tag := range []string{"order=4471", "order=#4471"} {
		if got := keys(find(admin.Query{Tag: tag})); !slices.Equal(got, []string{"stripe:evt_1"}) {
			t.Errorf("tag %s found %v, want only stripe:evt_1", tag, got)
		}
	}
	if got := keys(find(admin.Query{Tag: "order=#4472"})); !slices.Equal(got, []string{"paddle:evt_2"}) {
		t.Errorf("tag with an extra #: got %v", got)
	}
	if got := keys(find(admin.Query{Key: "77"})); !slices.Equal(got, []string{"stripe:#77"}) {
		t.Errorf("numeric key: got %v", got)
	}
	put("stripe", "77", lock.StateDone)
	if got := keys(find(admin.Query{Key: "77"})); !slices.Equal(got, []string{"stripe:77"}) {
		t.Errorf("got %v, want the string key to take precedence over the numeric one", got)
	}
}

func testUnknownTagOrScope(t *testing.T, svc *admin.Service, find func(q admin.Query) admin.Page) {
	for _, c := range []struct {
		q    admin.Query
		want string
	}{
		{admin.Query{Tag: "ordre=1"}, "customer, order, repo"},
		{admin.Query{Tag: "order=1", Scope: "github"}, "known tags: repo"},
		{admin.Query{Scope: "strip"}, "github, stripe, paddle, asked"},
		{admin.Query{Scope: "strip", NeedsAttention: true}, "github, stripe, paddle, asked"},
		{admin.Query{Tag: "ordre=1", Sorted: true}, "customer, order, repo"},
	} {
		c.q.Limit = 10
		if _, err := svc.Find(t.Context(), c.q); !errors.Is(err, admin.ErrQuery) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("Find(%+v) = %v, want an ErrQuery that contains %q", c.q, err, c.want)
		}
	}
	if page := find(admin.Query{Tag: "order=none"}); len(page.Events) != 0 {
		t.Errorf("got %v", inOrder(page))
	}
}
