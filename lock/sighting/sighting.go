// Package sighting remembers which events have arrived on routes that are only observed, so that
// any replica can recognize a duplicate.
//
// A sighting is not a claim. It is used only for counting, and never stops a delivery.
package sighting

import (
	"context"
	"errors"
	"time"

	"oncegate/lock"
	"oncegate/lock/document"
)

// Scope is the scope of the documents that contain the sightings.
const Scope = document.ScopePrefix + "sighting"

// An Event is one of the events in a delivery.
type Event struct {
	Key lock.Key // the key that its claim would have
	// Accepted is the digest of its payload if the app accepted the delivery, and otherwise zero.
	Accepted lock.Digest
	// URL is a short ID for the URL of the delivery. It must not contain a secret.
	URL string
}

// Earlier describes the earlier deliveries of an event. It is zero if there were none.
type Earlier struct {
	Seen bool
	// Accepted is the digest of the first payload that the app accepted, or zero.
	Accepted lock.Digest
	// URL is the [Event.URL] of that delivery or, if there is none, of the first one.
	URL string
	// Age is the time since the same delivery.
	Age time.Duration
}

type value struct {
	Writer   lock.Token  `json:"writer"` // identifies the call of Note
	Accepted lock.Digest `json:"accepted,omitzero"`
	URL      string      `json:"url,omitempty"`
}

// Note records a delivery of events, whose keys must differ, for the duration retain. It returns
// what was known about each event before. Of concurrent deliveries of a new event, exactly one
// finds no earlier delivery. Errors are those of [document.Write].
func Note(ctx context.Context, s document.Store, events []Event, retain time.Duration) ([]Earlier, error) {
	documents := make([]*document.Document[value], len(events))
	for i, e := range events {
		documents[i] = document.New[value](e.Key.Namespace, Scope, e.Key.Scope+"/"+e.Key.Digest.String())
	}
	writer := lock.NewToken()
	earlier := make([]Earlier, len(events))
	for range lock.MaxRounds {
		var changed []*document.Document[value]
		for i, d := range documents {
			if d.Value.Writer == writer {
				continue // saved in an earlier round
			}
			earlier[i] = Earlier{Seen: d.Exists(), Accepted: d.Value.Accepted, URL: d.Value.URL, Age: d.Age}
			firstAccepted := events[i].Accepted != lock.Digest{} && d.Value.Accepted == lock.Digest{}
			if !d.Exists() || firstAccepted {
				d.Value = value{Writer: writer, Accepted: events[i].Accepted, URL: events[i].URL}
				d.Retain = retain
				changed = append(changed, d)
			}
		}
		if err := document.Write(ctx, s, changed...); !errors.Is(err, document.ErrConflict) {
			return earlier, err
		}
	}
	return nil, document.ErrConflict
}
