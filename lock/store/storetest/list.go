package storetest

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"oncegate/lock"
)

var listCases = []testCase{
	{"pages contain all records in order", func(f *fixture) {
		var want []lock.Key
		for i := range 25 {
			c := begin(fmt.Sprint("e", i))
			c.Next.Scope = []string{"a", "B", "a_", "b"}[i%4]
			want = append(want, f.applied(c).Key)
			c = begin(fmt.Sprint("e", i))
			c.Next.Namespace = "elsewhere"
			f.applied(c)
		}
		slices.SortFunc(want, func(a, b lock.Key) int {
			return strings.Compare(a.Scope+"\x00"+string(a.Digest[:]), b.Scope+"\x00"+string(b.Digest[:]))
		})
		for _, limit := range []int{1, 7, 25, 100} {
			var got []lock.Key
			for after := (lock.Cursor{}); len(got) <= len(want); {
				page := f.list(lock.Filter{Namespace: "suite"}, after, limit)
				for _, r := range page {
					got = append(got, r.Key)
				}
				if len(page) < limit {
					break
				}
				last := page[len(page)-1]
				after = lock.Cursor{Scope: last.Scope, Digest: last.Digest}
			}
			if !slices.Equal(got, want) {
				f.Fatalf("page size %d: got %d records, want %d in key order", limit, len(got), len(want))
			}
		}
	}},
	{"each filter selects the matching records", func(f *fixture) {
		f.applied(begin("running"))
		f.applied(done(f.applied(begin("done")), "x"))
		f.applied(released(f.applied(begin("released"))))
		f.applied(unknown(f.applied(begin("unknown"))))
		f.applied(alias("alias", "done"))
		object := begin("the_lock")
		object.Next.Role = lock.RoleDocument
		f.applied(object)
		f.pass(90 * time.Minute)
		scope := begin("scope")
		scope.Next.Scope = "Orders"
		scope.Next.Cause = lock.CauseOperator
		f.applied(scope)
		odd := begin(`odd_100%\'text`)
		odd.Next.Tags = []string{"a=1", `note=50%_'\ "x"`}
		f.applied(odd)
		f.applied(takeover(f.read(key("unknown"))))
		for _, c := range []struct {
			name string
			f    lock.Filter
			want string
		}{
			{"all", lock.Filter{}, `alias done odd_100%\'text released running scope the_lock unknown`},
			{"scope", lock.Filter{Scope: "Orders"}, "scope"},
			{"state", lock.Filter{State: lock.StateDone}, "done"},
			{"part of the text", lock.Filter{TextContains: "un"}, "running unknown"},
			{"text search has no wildcards", lock.Filter{TextContains: `d_100%\'t`}, `odd_100%\'text`},
			{"no text matches", lock.Filter{TextContains: "RUN"}, ""},
			{"any of several whole texts", lock.Filter{AnyText: []string{"DONE", "alias", `odd_100%\'text`, "run"}}, `alias odd_100%\'text`},
			{"tag", lock.Filter{AnyTag: []string{"order=done"}}, "done"},
			{"tag with odd bytes", lock.Filter{AnyTag: []string{`note=50%_'\ "x"`}}, `odd_100%\'text`},
			{"not part of a tag", lock.Filter{AnyTag: []string{"order=don"}}, ""},
			{"not the end of a tag", lock.Filter{AnyTag: []string{"rder=done"}}, ""},
			{"any of several tags", lock.Filter{AnyTag: []string{"order=done", "a=2", "a=1"}}, `done odd_100%\'text`},
			{"several tags and a state", lock.Filter{State: lock.StateDone, AnyTag: []string{"order=done", "a=1"}}, "done"},
			{"text or tags", lock.Filter{TextContains: "lias", TextTags: []string{"a=2", "order=done"}}, "alias done"},
			{"text or tags, and a state", lock.Filter{State: lock.StateDone, TextContains: "one", TextTags: []string{"a=1"}}, "done"},
			{"lease expired", lock.Filter{LeaseExpired: true}, "running the_lock"},
			{"seen within", lock.Filter{SeenWithin: time.Hour}, `odd_100%\'text scope unknown`},
			{"not seen for", lock.Filter{NotSeenFor: time.Hour}, "alias done released running the_lock"},
			{"cause", lock.Filter{Cause: lock.CauseUnsent}, "released"},
			{"another cause", lock.Filter{Cause: lock.CauseOperator}, "scope"},
			{"combined filters", lock.Filter{NotSeenFor: time.Hour, State: lock.StateRunning, TextContains: "_lock"}, "the_lock"},
		} {
			c.f.Namespace = "suite"
			var got []string
			for _, r := range f.list(c.f, lock.Cursor{}, 100) {
				got = append(got, r.Text)
			}
			slices.Sort(got)
			if strings.Join(got, " ") != c.want {
				f.Errorf("%s: got %q, want %q", c.name, got, c.want)
			}
		}
	}},
	{"Newest sorts by last write across scopes and states", func(f *fixture) {
		var want []string
		for i := range 12 {
			c := begin(fmt.Sprint("e", i))
			c.Next.Scope = []string{"b", "a"}[i%2]
			r := f.applied(c)
			if i%3 == 0 {
				f.applied(done(r, "x"))
			}
			want = slices.Insert(want, 0, c.Next.Text)
			f.pass(time.Minute)
		}
		f.applied(unknown(f.read(lock.KeyOf("suite", "b", "e4")))) // the last write counts, not the first
		want = append([]string{"e4"}, slices.DeleteFunc(want, func(s string) bool { return s == "e4" })...)
		for _, limit := range []int{1, 5, 12, 100} {
			var got []string
			for _, r := range f.list(lock.Filter{Namespace: "suite", Newest: true}, lock.Cursor{}, limit) {
				got = append(got, r.Text)
			}
			if !slices.Equal(got, want[:min(limit, len(want))]) {
				f.Errorf("limit %d: got %v, want %v", limit, got, want)
			}
		}
		open := f.list(lock.Filter{Namespace: "suite", Newest: true, State: lock.StateRunning}, lock.Cursor{}, 2)
		var got []string
		for _, r := range open {
			got = append(got, r.Text)
		}
		if want := []string{"e11", "e10"}; !slices.Equal(got, want) {
			f.Errorf("newest running records = %v, want %v", got, want)
		}
	}},
	{"the filter is applied before the limit", func(f *fixture) {
		for i := range 30 {
			r := f.applied(begin(fmt.Sprint("e", i)))
			if i%3 == 0 {
				f.applied(done(r, "x"))
			}
		}
		filter := lock.Filter{Namespace: "suite", State: lock.StateDone, AnyTag: []string{"order=e27"}}
		if got := f.list(filter, lock.Cursor{}, 1); len(got) != 1 || got[0].Text != "e27" {
			f.Errorf("got %d records", len(got))
		}
		filter.AnyTag = nil
		if got := f.list(filter, lock.Cursor{}, 10); len(got) != 10 {
			f.Errorf("got %d records", len(got))
		}
	}},
	{"a claim is listed only under its current state", func(f *fixture) {
		r := f.applied(begin("e"))
		for _, step := range []func(lock.Record) lock.Change{renewed, unknown, released, takeover, released, unknown, takeover, unknown, tombstone} {
			r = f.applied(step(r))
			for state := lock.StateRunning; state <= lock.StateDead; state++ {
				if got := f.list(lock.Filter{Namespace: "suite", State: state}, lock.Cursor{}, 10); (len(got) == 1) != (state == r.State) {
					f.Errorf("the record is %s, but List returned %d records for state %s", r.State, len(got), state)
				}
			}
		}
	}},
	{"Clock minus an age is the same in every listing", func(f *fixture) {
		f.applied(unknown(f.applied(begin("e"))))
		a, b := f.list(lock.Filter{Namespace: "suite"}, lock.Cursor{}, 1)[0], f.list(lock.Filter{Namespace: "suite"}, lock.Cursor{}, 1)[0]
		if a.Clock == 0 {
			f.Error("Clock = 0, want the store's time")
		}
		if first, second := a.Clock-a.Written, b.Clock-b.Written; first != second {
			f.Errorf("two listings give the write times %v and %v", first, second)
		}
		if first, second := a.Clock-a.FirstSeen, b.Clock-b.FirstSeen; first != second {
			f.Errorf("two listings give the arrival times %v and %v", first, second)
		}
	}},
	{"a listed record matches the stored record", func(f *fixture) {
		c := done(f.applied(begin("e")), "body")
		want := f.applied(c)
		got := f.list(lock.Filter{Namespace: "suite"}, lock.Cursor{}, 10)
		if len(got) != 1 {
			f.Fatalf("got %d records", len(got))
		}
		got[0].Response.Body = want.Response.Body
		got[0].Request = want.Request
		f.same(got[0], want)
	}},
	{"a listing shows whether a request is stored", func(f *fixture) {
		for text, request := range map[string][]byte{"kept": lock.Seal([]byte("request")), "none": nil} {
			b := begin(text)
			b.Next.Request = request
			f.applied(b)
		}
		for _, filter := range []lock.Filter{{}, {State: lock.StateRunning}} {
			filter.Namespace = "suite"
			for _, r := range f.list(filter, lock.Cursor{}, 10) {
				if kept := r.Request != nil; kept != (r.Text == "kept") {
					f.Errorf("%s: listed with a request = %t, want %t", r.Text, kept, !kept)
				}
			}
		}
	}},
	{"expired records are not listed or counted as claims", func(f *fixture) {
		for _, k := range expiringKinds {
			k.make(f, k.name)
		}
		f.pass(2 * retain)
		f.applied(begin("e"))
		if got := f.list(lock.Filter{Namespace: "suite"}, lock.Cursor{}, 100); len(got) != 1 {
			f.Errorf("%d records are listed", len(got))
		}
		f.counts(map[lock.ScopeState]int{{Scope: "orders", State: lock.StateRunning}: 1})
	}},
	{"expired records are counted separately until they are purged", func(f *fixture) {
		for _, k := range expiringKinds {
			k.make(f, k.name)
		}
		if n := f.countExpired(); n != 0 {
			f.Errorf("got %d expired records, want 0", n)
		}
		f.pass(2 * retain)
		over := f.countExpired()
		if n := f.purge("suite", 100); n != over {
			f.Errorf("%d records were expired, but %d were purged", over, n)
		}
		if n := f.countExpired(); n != 0 {
			f.Errorf("%d expired records remain after the purge", n)
		}
	}},
	{"counts are by scope and state", func(f *fixture) {
		f.counts(map[lock.ScopeState]int{})
		want := map[lock.ScopeState]int{}
		for i := range 12 {
			c := begin(fmt.Sprint("e", i))
			c.Next.Scope = []string{"a", "A", "b"}[i%3]
			r := f.applied(c)
			if i%2 == 0 {
				r = f.applied(done(r, "x"))
			}
			want[lock.ScopeState{Scope: r.Scope, State: r.State}]++
			c.Next.Namespace = "elsewhere"
			f.applied(c)
		}
		want[lock.ScopeState{Scope: f.applied(alias("alias", "e0")).Scope}]++
		f.counts(want)
	}},
}

func (f *fixture) list(filter lock.Filter, after lock.Cursor, limit int) []lock.Record {
	f.Helper()
	records, err := f.s.List(f.Context(), filter, after, limit)
	if err != nil {
		f.Fatalf("list: %v", err)
	}
	if len(records) > limit {
		f.Fatalf("list: %d records, over the limit of %d", len(records), limit)
	}
	return records
}

func (f *fixture) counts(want map[lock.ScopeState]int) {
	f.Helper()
	got, err := f.s.Count(f.Context(), "suite")
	if err != nil {
		f.Fatalf("count: %v", err)
	}
	if !maps.Equal(got.Claims, want) {
		f.Fatalf("counts are %v, want %v", got, want)
	}
}

// countExpired returns Counts.Expired for the suite's namespace.
func (f *fixture) countExpired() int {
	f.Helper()
	got, err := f.s.Count(f.Context(), "suite")
	if err != nil {
		f.Fatalf("count: %v", err)
	}
	return got.Expired
}
