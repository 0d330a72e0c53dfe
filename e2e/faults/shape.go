package faults

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"

	"oncegate/e2e/harness"
)

// A Shape is how a scenario's sender puts events into requests.
type Shape int

// The shapes.
const (
	// Single sends each event alone.
	Single Shape = iota
	// Batches sends an event with a random selection of the others in its group. One replica sends
	// whole batches to the app, and the other splits them.
	Batches
	// SecondaryKeys sends half of an event's deliveries under another ID.
	SecondaryKeys
)

// Shape returns the scenario's shape. It varies only if the operator resends events, because the
// rules for automatic second runs assume one event per request.
func (o Options) Shape() Shape {
	if !o.resends() {
		return Single
	}
	return Shape(o.Seed % 3)
}

// settings returns the route YAML for one replica.
func (s Shape) settings(gate int) string {
	switch s {
	case Batches:
		return "    each: /events\n    key: {json: /id}\n    batch: " + []string{"whole", "split"}[gate] + "\n"
	case SecondaryKeys:
		return "    secondary_key: {json: /data/object/id}\n    on_mismatch: replay\n"
	}
	return ""
}

// groupSize is the number of consecutive events that can share a batch.
const groupSize = 3

// copySuffix turns an event's ID into its other ID.
const copySuffix = "_copy"

// eventOf returns the event that has the given key.
func eventOf(key string) string { return strings.TrimSuffix(key, copySuffix) }

// numberOf returns the position of an event in its scenario.
func numberOf(event string) (n int) {
	_, _ = fmt.Sscanf(event, "evt_%d", &n) // harness.NewEventOf writes this format
	return n
}

// A message is the content of one delivery.
type message struct {
	events []string
	body   []byte
}

func (m message) delivery() harness.Delivery { return harness.Event{Body: m.body}.Delivery() }

// messageOf returns the message with exactly the given events, which must be one unless s is Batches.
func (s Shape) messageOf(events ...harness.Event) message {
	var m message
	var bodies [][]byte
	for _, e := range events {
		m.events = append(m.events, e.ID)
		bodies = append(bodies, e.Body)
	}
	m.body = bytes.Join(bodies, []byte(","))
	if s == Batches {
		m.body = fmt.Appendf(nil, `{"events": [%s]}`, m.body)
	}
	return m
}

// randomMessage returns a message that contains e, which is one of the scenario's events.
func (s Shape) randomMessage(e harness.Event, all []harness.Event, rng *rand.Rand) message {
	events := []harness.Event{e}
	switch {
	case s == Batches:
		first := numberOf(e.ID) / groupSize * groupSize
		for _, other := range all[first:min(first+groupSize, len(all))] {
			if other.ID != e.ID && rng.IntN(3) > 0 {
				events = append(events, other)
			}
		}
	case s == SecondaryKeys && rng.IntN(2) == 0:
		events[0].Body = bytes.Replace(e.Body, []byte(e.ID), []byte(e.ID+copySuffix), 1)
	}
	return s.messageOf(events...)
}
