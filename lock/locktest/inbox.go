package locktest

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"oncegate/lock"
)

// accept returns the change that puts an event into the inbox.
func accept(text string, due time.Duration) lock.Change {
	c := begin(text)
	n := &c.Next
	n.State = lock.StateAccepted
	n.Cause = lock.CauseStored
	n.Mark = lock.MarkAcknowledged | lock.MarkDeferred
	n.Attempt = 0
	n.Lease = 0
	n.RunsUntil = 0
	n.Schedule.Due = due
	n.Request = bytes.Repeat([]byte("r"), 1000)
	return c
}

func dead(r lock.Record) lock.Change {
	return next(r, func(n *lock.Record) { n.State = lock.StateDead })
}

// normal normalizes c as a Gate would.
func normal(c lock.Change) lock.Change {
	c.Next.Normalize()
	return c
}

// due checks which events are due, and in which order.
func (p *fixture) due(limit int, texts ...string) {
	p.Helper()
	got, err := p.s.Due(p.Context(), "suite", "orders", limit)
	if err != nil || !slices.EqualFunc(got, texts, func(r lock.Record, text string) bool { return r.Key == key(text) }) {
		p.Fatalf("Due returned %d records and %v, want %v", len(got), err, texts)
	}
	for _, r := range got {
		if len(r.Request) > lock.MaxDueRequest {
			p.Errorf("Due returned a request of %d bytes, which exceeds MaxDueRequest", len(r.Request))
		} else if r.Request != nil {
			p.same(r, p.read(r.Key))
		}
	}
}

func (p *fixture) backlogs() lock.Backlogs {
	p.Helper()
	all, err := p.s.Backlogs(p.Context(), "suite")
	if err != nil {
		p.Fatal(err)
	}
	return all
}

var inboxCases = []testCase{
	{"Due returns the events of one scope and namespace, earliest first", func(p *fixture) {
		scope, namespace := accept("x", -time.Hour), accept("x", -time.Hour)
		scope.Next.Scope = "a:b%"
		namespace.Next.Namespace = "other"
		large := accept("now", lock.DueNow)
		large.Next.Request = make([]byte, lock.MaxDueRequest+1)
		p.sendAll(scope, namespace, begin("running"), accept("later", time.Hour), large)
		for i := 1; i <= 3; i++ {
			p.applied(accept(fmt.Sprint(i), -time.Duration(i)*time.Hour))
		}
		p.due(10, "3", "2", "1", "now")
		p.another().due(2, "3", "2")
		all := p.backlogs()
		if len(all) != 2 {
			p.Errorf("backlogs = %+v, want two scopes", all)
		}
		if all["a:b%"].Events != 1 {
			p.Errorf("the other scope has %d events, want 1", all["a:b%"].Events)
		}
		orders := all["orders"]
		if orders.Accepted != 5 {
			p.Errorf("Accepted = %v, want 5", orders.Accepted)
		}
		if orders.Overdue.Round(time.Hour) != 3*time.Hour {
			p.Errorf("Overdue = %v, want about 3h", orders.Overdue)
		}
	}},
	{"an acknowledged event is counted and listed in every state, until it is done", func(p *fixture) {
		r := p.applied(accept("e", lock.DueNow))
		for _, step := range []func(lock.Record) lock.Change{takeover, renewed, unknown, released, takeover, dead} {
			c := normal(step(r))
			r = p.applied(c)
			p.applied(c) // resent, as after a lost reply
			p.due(10)
			got, want := p.backlogs()["orders"], lock.Backlogs{}
			want.Add("orders", r.State, 1, got.Bytes, 0)
			if got != want["orders"] {
				p.Errorf("%s: backlog = %+v, want %+v", r.State, got, want["orders"])
			}
			if got.Bytes < 1000 || got.Bytes > 1500 {
				p.Errorf("%s: the backlog has %d bytes, want 1000 to 1500", r.State, got.Bytes)
			}
			for state := lock.StateRunning; state <= lock.StateDead; state++ {
				if got := p.list(lock.Filter{Namespace: "suite", State: state}, lock.Cursor{}, 10); (len(got) == 1) != (state == r.State) {
					p.Errorf("the record is %s, but List returned %d records for state %s", r.State, len(got), state)
				}
			}
		}
		p.applied(normal(done(r, "x")))
		if all := p.backlogs(); len(all) != 0 {
			p.Errorf("done: got %+v", all)
		}
	}},
	{"one batch can keep, replace and delete requests", func(p *fixture) {
		same, other := normal(takeover(p.applied(accept("same", lock.DueNow)))), normal(takeover(p.applied(accept("other", lock.DueNow))))
		other.Next.Request = []byte("another")
		batch := []lock.Change{same, other, normal(done(p.applied(accept("gone", lock.DueNow)), "x"))}
		for i, result := range p.sendAll(batch...) {
			if got := p.read(batch[i].Next.Key); !result.Applied(batch[i]) || !bytes.Equal(got.Request, batch[i].Next.Request) {
				p.Errorf("got %s with %d bytes of request", brief(got), len(got.Request))
			}
		}
	}},
	{"accepted and dead records never expire", func(p *fixture) {
		c := accept("accepted", time.Hour)
		c.Next.Retain = retain
		c.Next.Schedule.Queue.Object = "order:\x00\xff"
		c.Next.Schedule.Tries = 3
		c.Next.Schedule.FailedAt = 5
		c.Expect = p.applied(released(p.applied(begin("accepted")))).Version
		p.applied(c)
		p.applied(normal(dead(p.applied(accept("dead", time.Hour)))))
		p.pass(2 * retain)
		if removed := p.purge("suite", 100); removed != 0 {
			p.Errorf("%d records were removed", removed)
		}
		r := p.read(key("accepted"))
		if r.Schedule.Queue != c.Next.Schedule.Queue {
			p.Errorf("Queue = %v, want %v", r.Schedule.Queue, c.Next.Schedule.Queue)
		}
		if r.Schedule.Tries != 3 {
			p.Errorf("Tries = %v, want 3", r.Schedule.Tries)
		}
		if r.Schedule.FailedAt != 5 {
			p.Errorf("FailedAt = %v, want 5", r.Schedule.FailedAt)
		}
		if !bytes.Equal(r.Request, c.Next.Request) {
			p.Errorf("the stored request differs: got %d bytes, want %d", len(r.Request), len(c.Next.Request))
		}
		if r := p.read(key("dead")); r.State != lock.StateDead || r.Scheduled() {
			p.Errorf("got %s", brief(r))
		}
	}},
}
