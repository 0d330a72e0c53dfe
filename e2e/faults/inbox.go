package faults

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/sleep"
)

// An Inbox selects a scenario's inbox configuration. The zero value means no inbox.
type Inbox string

// The kinds of inbox.
const (
	// Ordered sets "order: arrival", so the events of one object run in the order of their
	// arrival. No event is stuck for long enough to let later ones run first.
	Ordered Inbox = "ordered"
	// Overtaking is like Ordered, but with such a short unblock_after that later events
	// overtake most failed ones.
	Overtaking Inbox = "overtaking"
	// Lenient has only a lock rule, so first attempts run in order of arrival. One replica has a
	// delay, so that later events often become due first.
	Lenient Inbox = "lenient"
	// Switching simulates a partial rollout in which only one oncegate replica is in inbox
	// mode. Events use object locks but those that skip the inbox are not ordered.
	Switching Inbox = "switching"
)

// InboxOf returns each kind of inbox in rotation as n increases. The rotation has five steps, so
// that it does not coincide with that of the faults, which has four.
func InboxOf(n int64) Inbox { return []Inbox{Lenient, Overtaking, Switching, Ordered, Lenient}[n%5] }

// settings returns the top-level and route YAML that configure the inbox of one oncegate
// replica. Events become dead letters after only two failures, so that the simulated
// operator has some to retry.
func (in Inbox) settings(gate int) (top, route string) {
	if in == "" {
		return "", ""
	}
	route = `    concurrency: 32
    schedule: [100ms, 400ms]
    give_up_after: {tries: 2}
    lock: {object: customer, key: {json: /data/object/customer}}
`
	switch {
	case in == Ordered:
		route += "    mode: inbox\n    order: arrival\n"
	case in == Overtaking:
		route += "    mode: inbox\n    order: arrival\n    unblock_after: 300ms\n"
	case in == Lenient && gate == 0:
		route += "    mode: inbox\n    delay: 2s\n"
	case in == Lenient, gate == 0:
		route += "    mode: inbox\n"
	}
	return "objects: {customer: {wait: 200ms, on_timeout: reject}}\n", route
}

// newEvents creates the scenario's events. With an inbox, two thirds of them are assigned to
// random objects, about two events per object.
func (sc *scenario) newEvents() []harness.Event {
	rng := rand.New(rand.NewPCG(uint64(sc.Seed), 3))
	events := make([]harness.Event, sc.Events)
	sc.record.Objects = map[string]string{}
	for i := range events {
		object := ""
		if sc.Inbox != "" && i%3 > 0 {
			object = fmt.Sprint("cus_", rng.IntN(sc.Events/3+1))
		}
		events[i] = harness.NewEventOf(i, object)
		sc.record.Events = append(sc.record.Events, events[i].ID)
		sc.record.Objects[events[i].ID] = object
	}
	return events
}

// drain waits until every event has taken effect, for at most sc.Retries. It sends no
// duplicates, because they would hide an event that the inbox lost.
func (sc *scenario) drain(t *testing.T, ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, sc.Retries)
	defer cancel()
	for sleep.For(ctx, 250*ms) {
		happened, err := sc.ledger.effects()
		if err != nil {
			t.Fatal(err)
		}
		if len(happened) >= sc.Events {
			break
		}
	}
	sc.record.Drained = time.Now()
}
