package storetest

import (
	"time"

	"oncegate/lock"
)

var timeCases = []testCase{
	{"remaining durations decrease and become negative", func(f *fixture) {
		b := begin("e")
		b.Next.Schedule.Due = 15 * time.Minute
		b.Next.Schedule.Queue.Object = "object-1"
		f.applied(b)
		for _, passed := range []time.Duration{3 * time.Minute, 30 * time.Minute, 48 * time.Hour} {
			before := f.read(b.Next.Key)
			f.pass(passed)
			want := before
			want.Lease -= passed
			want.MayRunFor -= passed
			want.Schedule.Due -= passed
			want.FirstSeen += passed
			want.LastSeen += passed
			want.Written += passed
			f.same(f.read(b.Next.Key), want)
		}
	}},
	{"a copied record keeps its ages and remaining times", func(f *fixture) {
		finished := done(begin("done").Next, "body").Next
		due := begin("due").Next
		due.State = lock.StateAccepted
		due.Flags = lock.FlagAcknowledged
		due.Schedule.Due = -time.Hour // since it was written
		for _, r := range []lock.Record{begin("running").Next, finished, due} {
			r.Ages = lock.Ages{FirstSeen: 72 * time.Hour, LastSeen: 48 * time.Hour, Written: time.Hour}
			f.same(f.applied(lock.Change{Next: r, KeepAges: true}), r)
			f.same(f.read(r.Key), r)
		}
		f.due(10, "due")
		f.pass(retain + time.Minute)
		f.same(f.read(finished.Key), lock.Record{})
	}},
	{"FirstSeen is preserved until the record is recreated", func(f *fixture) {
		r := f.applied(begin("e"))
		f.pass(time.Hour)
		r = f.applied(unknown(r))
		f.pass(time.Hour)
		r = f.applied(takeover(r))
		if (r.FirstSeen - 2*time.Hour).Abs() > slack {
			f.Fatalf("first seen %v ago", r.FirstSeen)
		}
		f.applied(done(r, "x"))
		f.pass(2 * retain)
		r = f.applied(begin("e"))
		if r.FirstSeen > slack || r.LastSeen > slack {
			f.Fatalf("recreated record has FirstSeen %v and LastSeen %v, want about 0", r.FirstSeen, r.LastSeen)
		}
	}},
	{"only deliveries update LastSeen, but every change updates Written", func(f *fixture) {
		r := f.applied(begin("e"))
		f.pass(time.Hour)
		r = f.applied(unknown(r))
		if (r.LastSeen-time.Hour).Abs() > slack || r.Written > slack {
			f.Fatalf("last seen %v, written %v ago", r.LastSeen, r.Written)
		}
		f.pass(time.Hour)
		r = f.applied(takeover(r))
		if r.LastSeen > slack || r.Written > slack {
			f.Fatalf("last seen %v, written %v ago", r.LastSeen, r.Written)
		}
		f.pass(time.Hour)
		r = f.read(r.Key)
		if (r.LastSeen-time.Hour).Abs() > slack || (r.Written-time.Hour).Abs() > slack {
			f.Fatalf("last seen %v, written %v ago", r.LastSeen, r.Written)
		}
	}},
	{"an insert without Seen sets all ages", func(f *fixture) {
		b := begin("e")
		b.Seen = false
		f.applied(b)
		f.pass(time.Hour)
		r := f.read(b.Next.Key)
		for _, d := range []time.Duration{r.FirstSeen, r.LastSeen, r.Written} {
			if (d - time.Hour).Abs() > slack {
				f.Fatalf("first seen %v, last seen %v, written %v ago", r.FirstSeen, r.LastSeen, r.Written)
			}
		}
	}},
	{"ages in a change are ignored", func(f *fixture) {
		b := begin("e")
		b.Next.FirstSeen = time.Hour
		b.Next.LastSeen = time.Hour
		b.Next.Written = time.Hour
		r := f.applied(b)
		for name, age := range map[string]time.Duration{"FirstSeen": r.FirstSeen, "LastSeen": r.LastSeen, "Written": r.Written} {
			if age > slack {
				f.Fatalf("%s = %v, want at most %v", name, age, slack)
			}
		}
	}},
	{"a lease can be negative", func(f *fixture) {
		b := begin("e")
		b.Next.Lease = -time.Hour
		b.Next.MayRunFor = 0
		f.same(f.applied(b), b.Next)
		if r := f.read(b.Next.Key); r.Lease > -time.Hour+slack || r.MayRunFor > 0 {
			f.Fatalf("lease %v, may run for %v", r.Lease, r.MayRunFor)
		}
	}},
	{"a zero due time stays zero", func(f *fixture) {
		f.applied(begin("e"))
		f.pass(time.Hour)
		if r := f.read(key("e")); r.Schedule.Due != 0 {
			f.Fatalf("due in %v", r.Schedule.Due)
		}
	}},
	{"DueNow is not rounded to zero", func(f *fixture) {
		b := begin("e")
		b.Next.Schedule.Due = time.Nanosecond
		f.applied(b)
		if r := f.read(b.Next.Key); r.Schedule.Due >= 0 {
			f.Fatalf("due in %v", r.Schedule.Due)
		}
	}},
	{"a duration of 100 years is preserved", func(f *fixture) {
		b := begin("e")
		b.Next.Lease = 100 * 365 * 24 * time.Hour
		b.Next.MayRunFor = 100 * 365 * 24 * time.Hour
		f.same(f.applied(b), b.Next)
		f.same(f.read(b.Next.Key), b.Next)
	}},
}

// expiringKinds creates each kind of record that can expire.
var expiringKinds = []struct {
	name string
	make func(*fixture, string) lock.Record
}{
	{"done", func(f *fixture, text string) lock.Record { return f.applied(done(f.applied(begin(text)), "old")) }},
	{"released", func(f *fixture, text string) lock.Record { return f.applied(released(f.applied(begin(text)))) }},
	{"tombstone", func(f *fixture, text string) lock.Record {
		return f.applied(tombstone(f.applied(released(f.applied(begin(text))))))
	}},
	{"alias", func(f *fixture, text string) lock.Record { return f.applied(alias(text, "other")) }},
}

var retentionCases = []testCase{
	{"an expired record is treated as absent", func(f *fixture) {
		for _, k := range expiringKinds {
			r := k.make(f, k.name)
			f.pass(retain - time.Hour)
			if got := f.read(r.Key); !got.Exists() {
				f.Fatalf("%s expired too early", k.name)
			}
			f.pass(2 * time.Hour)
			f.same(f.read(r.Key), lock.Record{})
			f.rejected(takeover(r), lock.Record{})
		}
	}},
	{"an insert completely replaces an expired record", func(f *fixture) {
		for _, k := range expiringKinds {
			r := k.make(f, k.name)
			f.pass(2 * retain)
			b := begin(k.name)
			b.Next.Payload = lock.Digest{7}
			f.same(f.applied(b), b.Next)
			f.same(f.read(r.Key), b.Next)
		}
	}},
	{"running and unknown records never expire", func(f *fixture) {
		b := begin("e")
		b.Next.Retain = time.Minute
		r := f.applied(b)
		f.pass(1000 * retain)
		f.rejected(begin("e"), f.read(r.Key))
		r = f.applied(next(r, func(n *lock.Record) { n.State, n.Retain = lock.StateUnknown, time.Minute }))
		if r.Retain != 0 {
			f.Fatalf("unknown is retained for %v", r.Retain)
		}
		f.pass(1000 * retain)
		r = f.read(r.Key)
		if r.State != lock.StateUnknown || r.Retain != 0 {
			f.Fatalf("got %s, retained for %v", brief(r), r.Retain)
		}
		f.rejected(begin("e"), r)
	}},
	{"zero retention means forever", func(f *fixture) {
		d := done(f.applied(begin("e")), "x")
		d.Next.Retain = 0
		f.applied(d)
		f.pass(1000 * retain)
		r := f.read(d.Next.Key)
		if r.State != lock.StateDone || r.Retain != 0 {
			f.Fatalf("got %s, retained for %v", brief(r), r.Retain)
		}
		f.rejected(begin("e"), r)
	}},
	{"retention counts from the last write", func(f *fixture) {
		r := f.applied(released(f.applied(begin("e"))))
		f.pass(retain - time.Hour)
		r = f.applied(next(r, func(n *lock.Record) { n.Retain = retain }))
		f.pass(retain - time.Hour)
		r = f.read(r.Key)
		if (r.Retain - time.Hour).Abs() > slack {
			f.Fatalf("retained for %v", r.Retain)
		}
	}},
	{"a new attempt cancels the previous expiry", func(f *fixture) {
		r := f.applied(takeover(f.applied(released(f.applied(begin("e"))))))
		f.pass(2 * retain)
		f.rejected(begin("e"), f.read(r.Key))
	}},
}
