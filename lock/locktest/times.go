package locktest

import (
	"time"

	"oncegate/lock"
)

var timeCases = []testCase{
	{"remaining durations decrease and become negative", func(p *fixture) {
		b := begin("e")
		b.Next.Schedule.Due = 15 * time.Minute
		b.Next.Schedule.Queue.Object = "object-1"
		p.applied(b)
		for _, passed := range []time.Duration{3 * time.Minute, 30 * time.Minute, 48 * time.Hour} {
			before := p.read(b.Next.Key)
			p.pass(passed)
			want := before
			want.Lease -= passed
			want.RunsUntil -= passed
			want.Schedule.Due -= passed
			want.FirstSeen += passed
			want.LastSeen += passed
			want.Written += passed
			p.same(p.read(b.Next.Key), want)
		}
	}},
	{"a copied record keeps its ages and remaining times", func(p *fixture) {
		finished := done(begin("done").Next, "body").Next
		due := begin("due").Next
		due.State = lock.StateAccepted
		due.Mark = lock.MarkAcknowledged
		due.Schedule.Due = -time.Hour // since it was written
		for _, r := range []lock.Record{begin("running").Next, finished, due} {
			r.Ages = lock.Ages{FirstSeen: 72 * time.Hour, LastSeen: 48 * time.Hour, Written: time.Hour}
			p.same(p.applied(lock.Change{Next: r, KeepAges: true}), r)
			p.same(p.read(r.Key), r)
		}
		p.due(10, "due")
		p.pass(retain + time.Minute)
		p.same(p.read(finished.Key), lock.Record{})
	}},
	{"FirstSeen is preserved until the record is recreated", func(p *fixture) {
		r := p.applied(begin("e"))
		p.pass(time.Hour)
		r = p.applied(unknown(r))
		p.pass(time.Hour)
		r = p.applied(takeover(r))
		if (r.FirstSeen - 2*time.Hour).Abs() > slack {
			p.Fatalf("first seen %v ago", r.FirstSeen)
		}
		p.applied(done(r, "x"))
		p.pass(2 * retain)
		r = p.applied(begin("e"))
		if r.FirstSeen > slack || r.LastSeen > slack {
			p.Fatalf("recreated record has FirstSeen %v and LastSeen %v, want about 0", r.FirstSeen, r.LastSeen)
		}
	}},
	{"only deliveries update LastSeen, but every change updates Written", func(p *fixture) {
		r := p.applied(begin("e"))
		p.pass(time.Hour)
		r = p.applied(unknown(r))
		if (r.LastSeen-time.Hour).Abs() > slack || r.Written > slack {
			p.Fatalf("last seen %v, written %v ago", r.LastSeen, r.Written)
		}
		p.pass(time.Hour)
		r = p.applied(takeover(r))
		if r.LastSeen > slack || r.Written > slack {
			p.Fatalf("last seen %v, written %v ago", r.LastSeen, r.Written)
		}
		p.pass(time.Hour)
		r = p.read(r.Key)
		if (r.LastSeen-time.Hour).Abs() > slack || (r.Written-time.Hour).Abs() > slack {
			p.Fatalf("last seen %v, written %v ago", r.LastSeen, r.Written)
		}
	}},
	{"an insert without Seen sets all ages", func(p *fixture) {
		b := begin("e")
		b.Seen = false
		p.applied(b)
		p.pass(time.Hour)
		r := p.read(b.Next.Key)
		for _, d := range []time.Duration{r.FirstSeen, r.LastSeen, r.Written} {
			if (d - time.Hour).Abs() > slack {
				p.Fatalf("first seen %v, last seen %v, written %v ago", r.FirstSeen, r.LastSeen, r.Written)
			}
		}
	}},
	{"ages in a change are ignored", func(p *fixture) {
		b := begin("e")
		b.Next.FirstSeen = time.Hour
		b.Next.LastSeen = time.Hour
		b.Next.Written = time.Hour
		r := p.applied(b)
		for name, age := range map[string]time.Duration{"FirstSeen": r.FirstSeen, "LastSeen": r.LastSeen, "Written": r.Written} {
			if age > slack {
				p.Fatalf("%s = %v, want at most %v", name, age, slack)
			}
		}
	}},
	{"a lease can be negative", func(p *fixture) {
		b := begin("e")
		b.Next.Lease = -time.Hour
		b.Next.RunsUntil = 0
		p.same(p.applied(b), b.Next)
		if r := p.read(b.Next.Key); r.Lease > -time.Hour+slack || r.RunsUntil > 0 {
			p.Fatalf("lease %v, runs until %v", r.Lease, r.RunsUntil)
		}
	}},
	{"a zero due time stays zero", func(p *fixture) {
		p.applied(begin("e"))
		p.pass(time.Hour)
		if r := p.read(key("e")); r.Schedule.Due != 0 {
			p.Fatalf("due in %v", r.Schedule.Due)
		}
	}},
	{"DueNow is not rounded to zero", func(p *fixture) {
		b := begin("e")
		b.Next.Schedule.Due = time.Nanosecond
		p.applied(b)
		if r := p.read(b.Next.Key); r.Schedule.Due >= 0 {
			p.Fatalf("due in %v", r.Schedule.Due)
		}
	}},
	{"a duration of 100 years is preserved", func(p *fixture) {
		b := begin("e")
		b.Next.Lease = 100 * 365 * 24 * time.Hour
		b.Next.RunsUntil = 100 * 365 * 24 * time.Hour
		p.same(p.applied(b), b.Next)
		p.same(p.read(b.Next.Key), b.Next)
	}},
}

// expiringKinds creates each kind of record that can expire.
var expiringKinds = []struct {
	name string
	make func(*fixture, string) lock.Record
}{
	{"done", func(p *fixture, text string) lock.Record { return p.applied(done(p.applied(begin(text)), "old")) }},
	{"released", func(p *fixture, text string) lock.Record { return p.applied(released(p.applied(begin(text)))) }},
	{"tombstone", func(p *fixture, text string) lock.Record {
		return p.applied(tombstone(p.applied(released(p.applied(begin(text))))))
	}},
	{"alias", func(p *fixture, text string) lock.Record { return p.applied(alias(text, "other")) }},
}

var retentionCases = []testCase{
	{"an expired record is treated as absent", func(p *fixture) {
		for _, k := range expiringKinds {
			r := k.make(p, k.name)
			p.pass(retain - time.Hour)
			if got := p.read(r.Key); !got.Exists() {
				p.Fatalf("%s expired too early", k.name)
			}
			p.pass(2 * time.Hour)
			p.same(p.read(r.Key), lock.Record{})
			p.rejected(takeover(r), lock.Record{})
		}
	}},
	{"an insert completely replaces an expired record", func(p *fixture) {
		for _, k := range expiringKinds {
			r := k.make(p, k.name)
			p.pass(2 * retain)
			b := begin(k.name)
			b.Next.Payload = lock.Digest{7}
			p.same(p.applied(b), b.Next)
			p.same(p.read(r.Key), b.Next)
		}
	}},
	{"running and unknown records never expire", func(p *fixture) {
		b := begin("e")
		b.Next.Retain = time.Minute
		r := p.applied(b)
		p.pass(1000 * retain)
		p.rejected(begin("e"), p.read(r.Key))
		r = p.applied(next(r, func(n *lock.Record) { n.State, n.Retain = lock.StateUnknown, time.Minute }))
		if r.Retain != 0 {
			p.Fatalf("unknown is retained for %v", r.Retain)
		}
		p.pass(1000 * retain)
		r = p.read(r.Key)
		if r.State != lock.StateUnknown || r.Retain != 0 {
			p.Fatalf("got %s, retained for %v", brief(r), r.Retain)
		}
		p.rejected(begin("e"), r)
	}},
	{"zero retention means forever", func(p *fixture) {
		d := done(p.applied(begin("e")), "x")
		d.Next.Retain = 0
		p.applied(d)
		p.pass(1000 * retain)
		r := p.read(d.Next.Key)
		if r.State != lock.StateDone || r.Retain != 0 {
			p.Fatalf("got %s, retained for %v", brief(r), r.Retain)
		}
		p.rejected(begin("e"), r)
	}},
	{"retention counts from the last write", func(p *fixture) {
		r := p.applied(released(p.applied(begin("e"))))
		p.pass(retain - time.Hour)
		r = p.applied(next(r, func(n *lock.Record) { n.Retain = retain }))
		p.pass(retain - time.Hour)
		r = p.read(r.Key)
		if (r.Retain - time.Hour).Abs() > slack {
			p.Fatalf("retained for %v", r.Retain)
		}
	}},
	{"a new attempt cancels the previous expiry", func(p *fixture) {
		r := p.applied(takeover(p.applied(released(p.applied(begin("e"))))))
		p.pass(2 * retain)
		p.rejected(begin("e"), p.read(r.Key))
	}},
}
