package storetest

import (
	"time"

	"oncegate/lock"
)

var changeCases = []testCase{
	{"a new key has no record", func(f *fixture) {
		f.same(f.read(key("e")), lock.Record{})
	}},
	{"begin, renew, done", func(f *fixture) {
		b := begin("e")
		r := f.applied(b)
		f.same(r, b.Next)
		f.same(f.read(r.Key), b.Next)
		f.pass(5 * time.Minute)
		c := renewed(r)
		r = f.applied(c)
		want := c.Next
		want.FirstSeen = 5 * time.Minute
		want.LastSeen = 5 * time.Minute
		f.same(r, want)
		c = done(r, "thanks")
		r = f.applied(c)
		want = c.Next
		f.same(r, want)
		f.same(f.read(r.Key), want)
	}},
	{"an insert fails if a record exists in any state", func(f *fixture) {
		r := f.applied(begin("e"))
		f.rejected(begin("e"), r)
		r = f.applied(unknown(r))
		f.rejected(begin("e"), r)
		r = f.applied(released(r))
		f.rejected(begin("e"), r)
		r = f.applied(done(r, "x"))
		f.rejected(begin("e"), r)
		r = f.applied(tombstone(r))
		f.rejected(begin("e"), r)
		r = f.applied(alias("a", "e"))
		f.rejected(alias("a", "other"), r)
	}},
	{"an update fails if there is no record", func(f *fixture) {
		c := renewed(begin("e").Next)
		f.rejected(c, lock.Record{})
	}},
	{"a previous holder cannot overwrite its successor", func(f *fixture) {
		a := f.applied(begin("e"))
		f.pass(time.Hour)
		b := f.applied(takeover(f.applied(unknown(a))))
		for _, late := range []lock.Change{renewed(a), done(a, "A"), released(a), unknown(a)} {
			f.rejected(late, b)
		}
		b = f.applied(done(b, "B"))
		for _, late := range []lock.Change{renewed(a), done(a, "A"), released(a), unknown(a)} {
			f.rejected(late, b)
		}
	}},
	{"a late renewal does not turn done back into running", func(f *fixture) {
		r := f.applied(begin("e"))
		late := renewed(r)
		f.rejected(late, f.applied(done(r, "x")))
	}},
	{"only the first of two changes from the same version is applied", func(f *fixture) {
		r := f.applied(begin("e"))
		one, two := done(r, "one"), done(r, "two")
		current := f.applied(two)
		f.rejected(one, current)
	}},
	{"a claim with an expired lease remains and can be taken over", func(f *fixture) {
		r := f.applied(begin("e"))
		f.pass(90 * 24 * time.Hour)
		r = f.read(r.Key)
		if r.State != lock.StateRunning || r.Lease > -80*24*time.Hour {
			f.Fatalf("got %s with lease %v", brief(r), r.Lease)
		}
		r = f.applied(takeover(f.applied(unknown(r))))
		if r.Attempt != 2 {
			f.Fatalf("attempt = %v, want 2", r.Attempt)
		}
		if r.NoResponses != 1 {
			f.Fatalf("NoResponses = %v, want 1", r.NoResponses)
		}
		if r.Flags&lock.FlagMayHaveRun == 0 {
			f.Fatalf("flags = %b, want FlagMayHaveRun set", r.Flags)
		}
	}},
	{"a claim that is in doubt keeps its generation, and is listed with its age", func(f *fixture) {
		const age = 90 * 24 * time.Hour
		c := unknown(f.applied(begin("e")))
		c.Next.Flags = lock.FlagAgent
		c.Next.Generation = 3
		r := f.applied(c)
		f.pass(age)
		r = f.read(r.Key)
		if r.Newer() {
			f.Fatal("the record is reported to be in a newer format")
		}
		if !r.InDoubt() {
			f.Fatalf("read %+v, want a claim that is in doubt", r)
		}
		if r.Generation != 3 {
			f.Fatalf("generation = %v, want 3", r.Generation)
		}
		listed := f.list(lock.Filter{Namespace: r.Namespace, State: lock.StateUnknown}, lock.Cursor{}, 10)
		if len(listed) != 1 {
			f.Fatalf("listed %d claims, want 1", len(listed))
		}
		if !listed[0].InDoubt() {
			f.Fatalf("listed %+v, want a claim that is in doubt", listed[0])
		}
		if listed[0].FirstSeen < age {
			f.Fatalf("FirstSeen = %v, want at least %v", listed[0].FirstSeen, age)
		}
	}},
	{"a begin can replace a tombstone", func(f *fixture) {
		r := f.applied(begin("e"))
		r = f.applied(takeover(f.applied(unknown(r))))
		r = f.applied(tombstone(f.applied(done(r, "x"))))
		if r.Text != "" {
			f.Fatalf("the tombstone has the text %q, want none", r.Text)
		}
		if r.Payload != (lock.Digest{}) {
			f.Fatalf("the tombstone has the payload digest %v, want none", r.Payload)
		}
		if len(r.Response.Body) != 0 {
			f.Fatalf("the tombstone has the response %q, want none", r.Response.Body)
		}
		if len(r.Tags) != 0 {
			f.Fatalf("the tombstone has the tags %q, want none", r.Tags)
		}
		r = f.applied(takeover(r))
		if r.Attempt != 3 {
			f.Fatalf("attempt = %d after the tombstone, want 3", r.Attempt)
		}
	}},
	{"a failed insert does not change the payload digest", func(f *fixture) {
		r := f.applied(begin("e"))
		other := begin("e")
		other.Next.Payload = lock.Digest{1}
		f.rejected(other, r)
		f.rejected(other, f.applied(done(r, "x")))
	}},
	{"a change replaces every field", func(f *fixture) {
		r := f.applied(begin("e"))
		r = f.applied(next(r, func(n *lock.Record) {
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
		f.same(f.applied(c), c.Next)
		got := f.read(r.Key)
		f.same(got, c.Next)
		if got.Request != nil {
			f.Fatal("a missing request was read as empty, want nil")
		}
	}},
}
