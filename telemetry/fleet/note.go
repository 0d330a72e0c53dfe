package fleet

import (
	"context"
	"time"
)

// A Note is something that an operator has said, and that ends by itself.
type Note struct {
	Who    string    `json:"who"`              // the operator
	Reason string    `json:"reason,omitempty"` // the reason that they gave
	Since  time.Time `json:"since"`            // when they said it
	Until  time.Time `json:"until"`            // when it ends
}

func (n *Note) raise() { n.Who, n.Reason = "an operator", "sealed: its encryption key is missing here" }

// A NoteKind says what a Note means.
type NoteKind string

// The kinds of notes.
const (
	Off   NoteKind = "off/"   // a route is switched off
	Taken NoteKind = "taken/" // somebody is looking into an event
)

// SetNote says something about a subject, for a time. A time of 0 takes it back.
func (r Registry) SetNote(ctx context.Context, kind NoteKind, subject, who, reason string, lasts time.Duration) error {
	if lasts <= 0 {
		return put[*Note](ctx, r, string(kind)+subject, time.Second, nil)
	}
	return put(ctx, r, string(kind)+subject, lasts, Note{Who: who, Reason: reason})
}

// Notes returns the notes that stand, by subject. The store's clock ends them; their
// moments are counted from this host's.
func (r Registry) Notes(ctx context.Context, kind NoteKind, subjects []string) (map[string]*Note, error) {
	documents, err := read[Note](ctx, r, string(kind), subjects...)
	notes, now := map[string]*Note{}, time.Now()
	for i, d := range documents {
		if d.sealed && kind == Off { // what can't be read lets nothing unverified through
			continue
		}
		if d.value.Who != "" {
			d.value.Since, d.value.Until = now.Add(-d.age), now.Add(d.left)
			notes[subjects[i]] = &d.value
		}
	}
	return notes, err
}

const revokedKind = "revoked/"

type revocation bool

func (r *revocation) raise() { *r = true }

// Revoke makes an ID void on all replicas for a time, and reports whether it was already.
func (r Registry) Revoke(ctx context.Context, id string, lasts time.Duration) (before bool, err error) {
	err = update(ctx, r, revokedKind+id, lasts, func(revoked *revocation) bool {
		before, *revoked = bool(*revoked), true
		return !before
	})
	return before, err
}

// Revoked reports whether an ID is void.
func (r Registry) Revoked(ctx context.Context, id string) (bool, error) {
	documents, err := read[revocation](ctx, r, revokedKind, id)
	return err == nil && bool(documents[0].value), err
}
