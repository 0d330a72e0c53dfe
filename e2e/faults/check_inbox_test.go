package faults

import (
	"slices"
	"testing"
)

// In each case, events a and b belong to the same object, and a is acknowledged at 10 ms.
func TestCheckInbox(t *testing.T) {
	marked := run("b", 1, 100)
	marked.OutOfOrder = true
	for name, c := range map[string]struct {
		inbox  Inbox
		bSent  int
		a, b   *Run
		atLast string // result of the final duplicates
		want   []Invariant
	}{
		"all is well":                       {Ordered, 20, run("a", 1, 100), run("b", 1, 200), "replay", nil},
		"the later one first":               {Ordered, 20, run("a", 1, 200), run("b", 1, 100), "replay", []Invariant{InOrder}},
		"concurrent arrival":                {Ordered, 5, run("a", 1, 200), run("b", 1, 100), "replay", nil},
		"overtaken, and marked":             {Overtaking, 20, run("a", 1, 200), marked, "replay", nil},
		"marked although overtaking is off": {Ordered, 20, run("a", 1, 200), marked, "replay", []Invariant{NoOvertake}},
		"first attempts are swapped":        {Lenient, 20, run("a", 1, 200), run("b", 1, 100), "replay", []Invariant{FirstInOrder}},
		"a retry is overtaken":              {Lenient, 20, run("a", 2, 200), run("b", 1, 100), "replay", nil},
		"concurrent runs":                   {Switching, 20, run("a", 1, 100), run("b", 1, 120), "replay", []Invariant{Exclusive}},
		"runs only after a redelivery":      {Ordered, 20, run("a", 1, 100), run("b", 1, 1500), "replay", []Invariant{Delivered}},
		"forgotten":                         {Switching, 20, run("a", 1, 100), run("b", 1, 200), "fresh", []Invariant{Kept, Kept}},
		"pending forever":                   {Ordered, 20, run("a", 1, 100), run("b", 1, 200), "accepted", []Invariant{Delivered, Delivered}},
	} {
		r := &Record{
			Inbox: c.inbox, Events: []string{"a", "b"}, Objects: map[string]string{"a": "o", "b": "o"},
			Runs: []*Run{c.a, c.b}, Drained: at(1000),
		}
		for event, sent := range map[string]int{"a": 0, "b": c.bSent} {
			r.Deliveries = append(r.Deliveries,
				&Delivery{Event: event, Sent: at(sent), Finished: at(sent + 10), Status: 200, Result: "accepted"},
				&Delivery{Event: event, Sent: at(2000), Finished: at(2010), Status: 200, Result: c.atLast, Known: c.atLast != "fresh"})
		}
		if found := Check(r); !slices.EqualFunc(found, c.want, func(v Violation, i Invariant) bool { return v.Invariant == i }) {
			t.Errorf("%s: found %v, want %v", name, found, c.want)
		}
	}
}

// While only one replica has an inbox, the attempt that got a gateway's quick error decides how
// long the event and its object wait.
func TestOnlyASendersAttemptShortensTheWait(t *testing.T) {
	const gatewayError = "503 while the work continues"
	forwarded := Delivery{Gate: 1, Status: 503, Body: []byte(receipt("slow"))}
	accepted := Delivery{Gate: 1, Status: 200, Result: "accepted"}
	for name, c := range map[string]struct {
		behavior string
		gate     int // the replica that made the first run
		delivery Delivery
		next     int // when the later runs begin, in milliseconds
		excused  bool
	}{
		"after two seconds":           {gatewayError, 1, forwarded, 2100, true},
		"the sender disconnected":     {gatewayError, 1, Delivery{Gate: 1}, 2100, true},
		"too soon":                    {gatewayError, 1, forwarded, 1900, false},
		"after a 504":                 {"504 while the work continues", 1, forwarded, 2100, false},
		"on the replica with inbox":   {gatewayError, 0, Delivery{Gate: 0}, 2100, false},
		"stored by the other replica": {gatewayError, 1, accepted, 2100, false},
	} {
		t.Run(name, func(t *testing.T) {
			e := eventWith(t, c.behavior)
			c.delivery.Event, c.delivery.Sent = e, at(-1)
			slow := &Run{ID: "slow", Event: e, Attempt: 1, Gate: c.gate, Began: at(0), Effect: at(2700), Ended: at(2710)}
			for invariant, later := range map[Invariant]*Run{NoOverlap: run(e, 2, c.next), Exclusive: run("other", 1, c.next)} {
				found := Check(&Record{
					Inbox: Switching, Seed: testSeed, Events: []string{e, "other"}, Objects: map[string]string{e: "o", "other": "o"},
					Runs: []*Run{slow, later}, Deliveries: []*Delivery{&c.delivery},
				})
				if slices.ContainsFunc(found, func(v Violation) bool { return v.Invariant == invariant }) == c.excused {
					t.Errorf("found %v; want a violation of %q: %v", found, invariant, !c.excused)
				}
			}
		})
	}
}
