package storetest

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
	n.Flags = lock.FlagAcknowledged | lock.FlagDeferred
	n.Attempt = 0
	n.Lease = 0
	n.MayRunFor = 0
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
func (f *fixture) due(limit int, texts ...string) {
	f.Helper()
	got, err := f.s.Due(f.Context(), "suite", "orders", limit)
	if err != nil || !slices.EqualFunc(got, texts, func(r lock.Record, text string) bool { return r.Key == key(text) }) {
		f.Fatalf("Due returned %d records and %v, want %v", len(got), err, texts)
	}
	for _, r := range got {
		if len(r.Request) > lock.MaxDueRequest {
			f.Errorf("Due returned a request of %d bytes, which exceeds MaxDueRequest", len(r.Request))
		} else if r.Request != nil {
			f.same(r, f.read(r.Key))
		}
	}
}

func (f *fixture) backlogs() lock.Backlogs {
	f.Helper()
	all, err := f.s.Backlogs(f.Context(), "suite")
	if err != nil {
		f.Fatal(err)
	}
	return all
}

var inboxCases = []testCase{
	{"Due returns the events of one scope and namespace, earliest first", func(f *fixture) {
		scope, namespace := accept("x", -time.Hour), accept("x", -time.Hour)
		scope.Next.Scope = "a:b%"
		namespace.Next.Namespace = "other"
		large := accept("now", lock.DueNow)
		large.Next.Request = make([]byte, lock.MaxDueRequest+1)
		f.sendAll(scope, namespace, begin("running"), accept("later", time.Hour), large)
		for i := 1; i <= 3; i++ {
			f.applied(accept(fmt.Sprint(i), -time.Duration(i)*time.Hour))
		}
		f.due(10, "3", "2", "1", "now")
		f.another().due(2, "3", "2")
		all := f.backlogs()
		if len(all) != 2 {
			f.Errorf("backlogs = %+v, want two scopes", all)
		}
		if all["a:b%"].Events != 1 {
			f.Errorf("the other scope has %d events, want 1", all["a:b%"].Events)
		}
		orders := all["orders"]
		if orders.Accepted != 5 {
			f.Errorf("Accepted = %v, want 5", orders.Accepted)
		}
		if orders.Overdue.Round(time.Hour) != 3*time.Hour {
			f.Errorf("Overdue = %v, want about 3h", orders.Overdue)
		}
	}},
	{"an acknowledged event is counted and listed in every state, until it is done", func(f *fixture) {
		r := f.applied(accept("e", lock.DueNow))
		for _, step := range []func(lock.Record) lock.Change{takeover, renewed, unknown, released, takeover, dead} {
			c := normal(step(r))
			r = f.applied(c)
			f.applied(c) // resent, as after a lost reply
			f.due(10)
			got, want := f.backlogs()["orders"], lock.Backlogs{}
			want.Add("orders", r.State, 1, got.Bytes, 0)
			if got != want["orders"] {
				f.Errorf("%s: backlog = %+v, want %+v", r.State, got, want["orders"])
			}
			if got.Bytes < 1000 || got.Bytes > 1500 {
				f.Errorf("%s: the backlog has %d bytes, want 1000 to 1500", r.State, got.Bytes)
			}
			for state := lock.StateRunning; state <= lock.StateDead; state++ {
				if got := f.list(lock.Filter{Namespace: "suite", State: state}, lock.Cursor{}, 10); (len(got) == 1) != (state == r.State) {
					f.Errorf("the record is %s, but List returned %d records for state %s", r.State, len(got), state)
				}
			}
		}
		f.applied(normal(done(r, "x")))
		if all := f.backlogs(); len(all) != 0 {
			f.Errorf("done: got %+v", all)
		}
	}},
	{"one batch can keep, replace and delete requests", func(f *fixture) {
		same, other := normal(takeover(f.applied(accept("same", lock.DueNow)))), normal(takeover(f.applied(accept("other", lock.DueNow))))
		other.Next.Request = []byte("another")
		batch := []lock.Change{same, other, normal(done(f.applied(accept("gone", lock.DueNow)), "x"))}
		for i, result := range f.sendAll(batch...) {
			if got := f.read(batch[i].Next.Key); !result.Applied(batch[i]) || !bytes.Equal(got.Request, batch[i].Next.Request) {
				f.Errorf("got %s with %d bytes of request", brief(got), len(got.Request))
			}
		}
	}},
	{"accepted and dead records never expire", func(f *fixture) {
		c := accept("accepted", time.Hour)
		c.Next.Retain = retain
		c.Next.Schedule.Queue.Object = "order:\x00\xff"
		c.Next.Schedule.Tries = 3
		c.Next.Schedule.FailedAt = 5
		c.Expect = f.applied(released(f.applied(begin("accepted")))).Version
		f.applied(c)
		givenUp := normal(dead(f.applied(accept("dead", time.Hour))))
		givenUp.Next.Retain = retain // without a retention, no record expires
		f.applied(givenUp)
		f.pass(2 * retain)
		if removed := f.purge("suite", 100); removed != 0 {
			f.Errorf("%d records were removed", removed)
		}
		r := f.read(key("accepted"))
		if r.Schedule.Queue != c.Next.Schedule.Queue {
			f.Errorf("Queue = %v, want %v", r.Schedule.Queue, c.Next.Schedule.Queue)
		}
		if r.Schedule.Tries != 3 {
			f.Errorf("Tries = %v, want 3", r.Schedule.Tries)
		}
		if r.Schedule.FailedAt != 5 {
			f.Errorf("FailedAt = %v, want 5", r.Schedule.FailedAt)
		}
		if !bytes.Equal(r.Request, c.Next.Request) {
			f.Errorf("the stored request differs: got %d bytes, want %d", len(r.Request), len(c.Next.Request))
		}
		if r := f.read(key("dead")); r.State != lock.StateDead || r.Scheduled() {
			f.Errorf("got %s", brief(r))
		}
	}},
}
