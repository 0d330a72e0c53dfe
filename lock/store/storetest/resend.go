package storetest

import (
	"slices"
	"time"

	"oncegate/lock"
)

var resendCases = []testCase{
	{"a resent change is reported as applied", func(f *fixture) {
		b := begin("e")
		f.applied(b)
		f.same(f.applied(b), b.Next)
		r := f.read(b.Next.Key)
		d := done(r, "x")
		f.applied(d)
		f.same(f.applied(d), d.Next)
	}},
	{"a change that confirms the current version never writes", func(f *fixture) {
		b := begin("e")
		confirm := lock.Change{Expect: lock.NewVersion(), Next: lock.Record{Key: b.Next.Key, Version: b.Next.Version}}
		f.rejected(confirm, lock.Record{})
		r := f.applied(b)
		f.same(f.applied(confirm), b.Next)
		f.same(f.read(r.Key), b.Next)
		f.rejected(confirm, f.applied(done(r, "x")))
		f.pass(2 * retain)
		f.rejected(confirm, lock.Record{})
		f.same(f.read(r.Key), lock.Record{})
	}},
	{"a resent change does not update timestamps", func(f *fixture) {
		b := begin("e")
		f.applied(b)
		f.pass(7 * time.Minute)
		want := b.Next
		want.Lease -= 7 * time.Minute
		want.MayRunFor -= 7 * time.Minute
		want.FirstSeen = 7 * time.Minute
		want.LastSeen = 7 * time.Minute
		want.Written = 7 * time.Minute
		f.same(f.applied(b), want)
		f.same(f.read(b.Next.Key), want)
	}},
	{"a change resent after other writes is not applied", func(f *fixture) {
		b := begin("e")
		r := f.applied(b)
		un := unknown(r)
		u := f.applied(un)
		f.rejected(b, u)
		to := takeover(u)
		r = f.applied(to)
		f.rejected(b, r)
		f.rejected(un, r)
		r = f.applied(done(r, "x"))
		f.rejected(b, r)
		f.rejected(un, r)
		f.rejected(to, r)
	}},
	{"a begin that arrives after its undo is not applied", func(f *fixture) {
		b := begin("e")
		undo := b
		undo.Seen = false
		undo.Next.State = lock.StateReleased
		undo.Next.Cause = lock.CauseUndone
		undo.Next.Version = lock.NewVersion()
		undo.Next.Retain = retain
		r := f.applied(undo)
		f.rejected(b, r)
	}},
	{"a change resent after its retention writes nothing", func(f *fixture) {
		r := f.applied(begin("e"))
		d := done(r, "x")
		f.applied(d)
		f.pass(2 * retain)
		// Until the expired record is deleted, the store may report the resent change as
		// applied.
		if got := f.send(d); !got.Applied(d) {
			f.same(got.Current, lock.Record{})
		}
		f.same(f.read(r.Key), lock.Record{})
	}},
	{"a resent batch reports each change separately", func(f *fixture) {
		one, two, three := begin("1"), begin("2"), begin("3")
		f.sendAll(one, two, three)
		r2 := f.applied(done(two.Next, "x"))
		results := f.sendAll(three, two, one)
		got := []bool{results[0].Applied(three), results[1].Applied(two), results[2].Applied(one)}
		if want := []bool{true, false, true}; !slices.Equal(got, want) {
			f.Fatalf("reported as applied = %v, want %v", got, want)
		}
		f.same(results[1].Current, r2)
	}},
}
