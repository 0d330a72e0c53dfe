package locktest

import (
	"time"

	"oncegate/lock"
)

var changeCases = []testCase{
	{"a new key has no record", func(p *fixture) {
		p.same(p.read(key("e")), lock.Record{})
	}},
	{"begin, renew, done", func(p *fixture) {
		b := begin("e")
		r := p.applied(b)
		p.same(r, b.Next)
		p.same(p.read(r.Key), b.Next)
		p.pass(5 * time.Minute)
		c := renewed(r)
		r = p.applied(c)
		want := c.Next
		want.FirstSeen = 5 * time.Minute
		want.LastSeen = 5 * time.Minute
		p.same(r, want)
		c = done(r, "thanks")
		r = p.applied(c)
		want = c.Next
		p.same(r, want)
		p.same(p.read(r.Key), want)
	}},
	{"an insert fails if a record exists in any state", func(p *fixture) {
		r := p.applied(begin("e"))
		p.rejected(begin("e"), r)
		r = p.applied(unknown(r))
		p.rejected(begin("e"), r)
		r = p.applied(released(r))
		p.rejected(begin("e"), r)
		r = p.applied(done(r, "x"))
		p.rejected(begin("e"), r)
		r = p.applied(tombstone(r))
		p.rejected(begin("e"), r)
		r = p.applied(alias("a", "e"))
		p.rejected(alias("a", "other"), r)
	}},
	{"an update fails if there is no record", func(p *fixture) {
		c := renewed(begin("e").Next)
		p.rejected(c, lock.Record{})
	}},
	{"a previous holder cannot overwrite its successor", func(p *fixture) {
		a := p.applied(begin("e"))
		p.pass(time.Hour)
		b := p.applied(takeover(p.applied(unknown(a))))
		for _, late := range []lock.Change{renewed(a), done(a, "A"), released(a), unknown(a)} {
			p.rejected(late, b)
		}
		b = p.applied(done(b, "B"))
		for _, late := range []lock.Change{renewed(a), done(a, "A"), released(a), unknown(a)} {
			p.rejected(late, b)
		}
	}},
	{"a late renewal does not turn done back into running", func(p *fixture) {
		r := p.applied(begin("e"))
		late := renewed(r)
		p.rejected(late, p.applied(done(r, "x")))
	}},
	{"only the first of two changes from the same version is applied", func(p *fixture) {
		r := p.applied(begin("e"))
		one, two := done(r, "one"), done(r, "two")
		current := p.applied(two)
		p.rejected(one, current)
	}},
	{"a claim with an expired lease remains and can be taken over", func(p *fixture) {
		r := p.applied(begin("e"))
		p.pass(90 * 24 * time.Hour)
		r = p.read(r.Key)
		if r.State != lock.StateRunning || r.Lease > -80*24*time.Hour {
			p.Fatalf("got %s with lease %v", brief(r), r.Lease)
		}
		r = p.applied(takeover(p.applied(unknown(r))))
		if r.Attempt != 2 {
			p.Fatalf("attempt = %v, want 2", r.Attempt)
		}
		if r.NoResponses != 1 {
			p.Fatalf("NoResponses = %v, want 1", r.NoResponses)
		}
		if r.Mark&lock.MarkUncertain == 0 {
			p.Fatalf("mark = %b, want MarkUncertain set", r.Mark)
		}
	}},
	{"a claim that is in doubt keeps its generation, and is listed with its age", func(p *fixture) {
		const age = 90 * 24 * time.Hour
		c := unknown(p.applied(begin("e")))
		c.Next.Mark = lock.MarkAgent
		c.Next.Generation = 3
		r := p.applied(c)
		p.pass(age)
		r = p.read(r.Key)
		if r.Newer() {
			p.Fatal("the record is reported to be in a newer format")
		}
		if !r.InDoubt() {
			p.Fatalf("read %+v, want a claim that is in doubt", r)
		}
		if r.Generation != 3 {
			p.Fatalf("generation = %v, want 3", r.Generation)
		}
		listed := p.list(lock.Filter{Namespace: r.Namespace, State: lock.StateUnknown}, lock.Cursor{}, 10)
		if len(listed) != 1 {
			p.Fatalf("listed %d claims, want 1", len(listed))
		}
		if !listed[0].InDoubt() {
			p.Fatalf("listed %+v, want a claim that is in doubt", listed[0])
		}
		if listed[0].FirstSeen < age {
			p.Fatalf("FirstSeen = %v, want at least %v", listed[0].FirstSeen, age)
		}
	}},
	{"a begin can replace a tombstone", func(p *fixture) {
		r := p.applied(begin("e"))
		r = p.applied(takeover(p.applied(unknown(r))))
		r = p.applied(tombstone(p.applied(done(r, "x"))))
		if r.Text != "" {
			p.Fatalf("the tombstone has the text %q, want none", r.Text)
		}
		if r.Payload != (lock.Digest{}) {
			p.Fatalf("the tombstone has the payload digest %v, want none", r.Payload)
		}
		if len(r.Response.Body) != 0 {
			p.Fatalf("the tombstone has the response %q, want none", r.Response.Body)
		}
		if len(r.Tags) != 0 {
			p.Fatalf("the tombstone has the tags %q, want none", r.Tags)
		}
		r = p.applied(takeover(r))
		if r.Attempt != 3 {
			p.Fatalf("attempt = %d after the tombstone, want 3", r.Attempt)
		}
	}},
	{"a failed insert does not change the payload digest", func(p *fixture) {
		r := p.applied(begin("e"))
		other := begin("e")
		other.Next.Payload = lock.Digest{1}
		p.rejected(other, r)
		p.rejected(other, p.applied(done(r, "x")))
	}},
	{"a change replaces every field", func(p *fixture) {
		r := p.applied(begin("e"))
		r = p.applied(next(r, func(n *lock.Record) {
			n.Request = []byte("request")
			n.Schedule.Queue = lock.Queue{Object: "object-1", Route: "route-1"}
			n.Schedule.Due = time.Hour
			n.Response.Header = []byte("h")
			n.Response.Body = []byte("b")
		}))
		c := next(r, func(n *lock.Record) {
			n.Request = nil
			n.Schedule.Queue = lock.Queue{}
			n.Schedule.Due = 0
			n.Tags = nil
			n.Response.Header = nil
			n.Response.Body = nil
		})
		p.same(p.applied(c), c.Next)
		got := p.read(r.Key)
		p.same(got, c.Next)
		if got.Request != nil {
			p.Fatal("a missing request was read as empty, want nil")
		}
	}},
}
