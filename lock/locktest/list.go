package locktest

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"oncegate/lock"
)

var listCases = []testCase{
	{"pages contain all records in order", func(p *fixture) {
		var want []lock.Key
		for i := range 25 {
			c := begin(fmt.Sprint("e", i))
			c.Next.Scope = []string{"a", "B", "a_", "b"}[i%4]
			want = append(want, p.applied(c).Key)
			c = begin(fmt.Sprint("e", i))
			c.Next.Namespace = "elsewhere"
			p.applied(c)
		}
		slices.SortFunc(want, func(a, b lock.Key) int {
			return strings.Compare(a.Scope+"\x00"+string(a.Digest[:]), b.Scope+"\x00"+string(b.Digest[:]))
		})
		for _, limit := range []int{1, 7, 25, 100} {
			var got []lock.Key
			for after := (lock.Cursor{}); len(got) <= len(want); {
				page := p.list(lock.Filter{Namespace: "suite"}, after, limit)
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
				p.Fatalf("page size %d: got %d records, want %d in key order", limit, len(got), len(want))
			}
		}
	}},
	{"each filter selects the matching records", func(p *fixture) {
		p.applied(begin("running"))
		p.applied(done(p.applied(begin("done")), "x"))
		p.applied(released(p.applied(begin("released"))))
		p.applied(unknown(p.applied(begin("unknown"))))
		p.applied(alias("alias", "done"))
		object := begin("the_lock")
		object.Next.Role = lock.RoleDocument
		p.applied(object)
		p.pass(90 * time.Minute)
		scope := begin("scope")
		scope.Next.Scope = "Orders"
		scope.Next.Cause = lock.CauseOperator
		p.applied(scope)
		odd := begin(`odd_100%\'text`)
		odd.Next.Tags = []string{"a=1", `note=50%_'\ "x"`}
		p.applied(odd)
		p.applied(takeover(p.read(key("unknown"))))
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
			for _, r := range p.list(c.f, lock.Cursor{}, 100) {
				got = append(got, r.Text)
			}
			slices.Sort(got)
			if strings.Join(got, " ") != c.want {
				p.Errorf("%s: got %q, want %q", c.name, got, c.want)
			}
		}
	}},
	{"Newest sorts by last write across scopes and states", func(p *fixture) {
		var want []string
		for i := range 12 {
			c := begin(fmt.Sprint("e", i))
			c.Next.Scope = []string{"b", "a"}[i%2]
			r := p.applied(c)
			if i%3 == 0 {
				p.applied(done(r, "x"))
			}
			want = slices.Insert(want, 0, c.Next.Text)
			p.pass(time.Minute)
		}
		p.applied(unknown(p.read(lock.KeyOf("suite", "b", "e4")))) // the last write counts, not the first
		want = append([]string{"e4"}, slices.DeleteFunc(want, func(s string) bool { return s == "e4" })...)
		for _, limit := range []int{1, 5, 12, 100} {
			var got []string
			for _, r := range p.list(lock.Filter{Namespace: "suite", Newest: true}, lock.Cursor{}, limit) {
				got = append(got, r.Text)
			}
			if !slices.Equal(got, want[:min(limit, len(want))]) {
				p.Errorf("limit %d: got %v, want %v", limit, got, want)
			}
		}
		open := p.list(lock.Filter{Namespace: "suite", Newest: true, State: lock.StateRunning}, lock.Cursor{}, 2)
		var got []string
		for _, r := range open {
			got = append(got, r.Text)
		}
		if want := []string{"e11", "e10"}; !slices.Equal(got, want) {
			p.Errorf("newest running records = %v, want %v", got, want)
		}
	}},
	{"the filter is applied before the limit", func(p *fixture) {
		for i := range 30 {
			r := p.applied(begin(fmt.Sprint("e", i)))
			if i%3 == 0 {
				p.applied(done(r, "x"))
			}
		}
		f := lock.Filter{Namespace: "suite", State: lock.StateDone, AnyTag: []string{"order=e27"}}
		if got := p.list(f, lock.Cursor{}, 1); len(got) != 1 || got[0].Text != "e27" {
			p.Errorf("got %d records", len(got))
		}
		f.AnyTag = nil
		if got := p.list(f, lock.Cursor{}, 10); len(got) != 10 {
			p.Errorf("got %d records", len(got))
		}
	}},
	{"a claim is listed only under its current state", func(p *fixture) {
		r := p.applied(begin("e"))
		for _, step := range []func(lock.Record) lock.Change{renewed, unknown, released, takeover, released, unknown, takeover, unknown, tombstone} {
			r = p.applied(step(r))
			for state := lock.StateRunning; state <= lock.StateDead; state++ {
				if got := p.list(lock.Filter{Namespace: "suite", State: state}, lock.Cursor{}, 10); (len(got) == 1) != (state == r.State) {
					p.Errorf("the record is %s, but List returned %d records for state %s", r.State, len(got), state)
				}
			}
		}
	}},
	{"Clock minus an age is the same in every listing", func(p *fixture) {
		p.applied(unknown(p.applied(begin("e"))))
		a, b := p.list(lock.Filter{Namespace: "suite"}, lock.Cursor{}, 1)[0], p.list(lock.Filter{Namespace: "suite"}, lock.Cursor{}, 1)[0]
		if a.Clock == 0 {
			p.Error("Clock = 0, want the store's time")
		}
		if first, second := a.Clock-a.Written, b.Clock-b.Written; first != second {
			p.Errorf("two listings give the write times %v and %v", first, second)
		}
		if first, second := a.Clock-a.FirstSeen, b.Clock-b.FirstSeen; first != second {
			p.Errorf("two listings give the arrival times %v and %v", first, second)
		}
	}},
	{"a listed record matches the stored record", func(p *fixture) {
		c := done(p.applied(begin("e")), "body")
		want := p.applied(c)
		got := p.list(lock.Filter{Namespace: "suite"}, lock.Cursor{}, 10)
		if len(got) != 1 {
			p.Fatalf("got %d records", len(got))
		}
		got[0].Response.Body = want.Response.Body
		got[0].Request = want.Request
		p.same(got[0], want)
	}},
	{"a listing shows whether a request is stored", func(p *fixture) {
		for text, request := range map[string][]byte{"kept": lock.Seal([]byte("request")), "none": nil} {
			b := begin(text)
			b.Next.Request = request
			p.applied(b)
		}
		for _, f := range []lock.Filter{{}, {State: lock.StateRunning}} {
			f.Namespace = "suite"
			for _, r := range p.list(f, lock.Cursor{}, 10) {
				if kept := r.Request != nil; kept != (r.Text == "kept") {
					p.Errorf("%s: listed with a request = %t, want %t", r.Text, kept, !kept)
				}
			}
		}
	}},
	{"expired records are not listed or counted as claims", func(p *fixture) {
		for _, k := range expiringKinds {
			k.make(p, k.name)
		}
		p.pass(2 * retain)
		p.applied(begin("e"))
		if got := p.list(lock.Filter{Namespace: "suite"}, lock.Cursor{}, 100); len(got) != 1 {
			p.Errorf("%d records are listed", len(got))
		}
		p.counts(map[lock.ScopeState]int{{Scope: "orders", State: lock.StateRunning}: 1})
	}},
	{"expired records are counted separately until they are purged", func(p *fixture) {
		for _, k := range expiringKinds {
			k.make(p, k.name)
		}
		if n := p.countExpired(); n != 0 {
			p.Errorf("got %d expired records, want 0", n)
		}
		p.pass(2 * retain)
		over := p.countExpired()
		if n := p.purge("suite", 100); n != over {
			p.Errorf("%d records were expired, but %d were purged", over, n)
		}
		if n := p.countExpired(); n != 0 {
			p.Errorf("%d expired records remain after the purge", n)
		}
	}},
	{"counts are by scope and state", func(p *fixture) {
		p.counts(map[lock.ScopeState]int{})
		want := map[lock.ScopeState]int{}
		for i := range 12 {
			c := begin(fmt.Sprint("e", i))
			c.Next.Scope = []string{"a", "A", "b"}[i%3]
			r := p.applied(c)
			if i%2 == 0 {
				r = p.applied(done(r, "x"))
			}
			want[lock.ScopeState{Scope: r.Scope, State: r.State}]++
			c.Next.Namespace = "elsewhere"
			p.applied(c)
		}
		want[lock.ScopeState{Scope: p.applied(alias("alias", "e0")).Scope}]++
		p.counts(want)
	}},
}

func (p *fixture) list(f lock.Filter, after lock.Cursor, limit int) []lock.Record {
	p.Helper()
	records, err := p.s.List(p.Context(), f, after, limit)
	if err != nil {
		p.Fatalf("list: %v", err)
	}
	if len(records) > limit {
		p.Fatalf("list: %d records, over the limit of %d", len(records), limit)
	}
	return records
}

func (p *fixture) counts(want map[lock.ScopeState]int) {
	p.Helper()
	got, err := p.s.Count(p.Context(), "suite")
	if err != nil {
		p.Fatalf("count: %v", err)
	}
	if !maps.Equal(got.Claims, want) {
		p.Fatalf("counts are %v, want %v", got, want)
	}
}

// countExpired returns Counts.Expired for the suite's namespace.
func (p *fixture) countExpired() int {
	p.Helper()
	got, err := p.s.Count(p.Context(), "suite")
	if err != nil {
		p.Fatalf("count: %v", err)
	}
	return got.Expired
}
