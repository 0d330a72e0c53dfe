package fleet

import (
	"context"
	"time"
)

// A Note is a temporary marker that an operator has set, for example to pause an inbox.
type Note struct {
	Who    string    `json:"who"`              // the operator
	Reason string    `json:"reason,omitempty"` // the operator's reason
	Since  time.Time `json:"since"`            // when the note was set
	Until  time.Time `json:"until"`            // when the note expires
}

func (n *Note) raise() {
	n.Who = "an operator"
	n.Reason = "cannot be decrypted: this replica lacks the encryption key"
}

// A NoteKind identifies the meaning of a Note.
type NoteKind string

// SetNote stores an operator's note that expires after ttl. subject identifies what the note
// applies to, such as the inbox to pause. A ttl of 0 clears the note.
func (r Registry) SetNote(ctx context.Context, kind NoteKind, subject, who, reason string, ttl time.Duration) error {
	if ttl <= 0 {
		return put[*Note](ctx, r, string(kind)+subject, time.Second, nil)
	}
	return put(ctx, r, string(kind)+subject, ttl, Note{Who: who, Reason: reason})
}

// Notes returns the unexpired notes of one kind for the given subjects, such as route names.
// Notes expire by the store's clock, and their times are converted to this host's clock.
func (r Registry) Notes(ctx context.Context, kind NoteKind, subjects []string) (map[string]*Note, error) {
	documents, err := read[Note](ctx, r, string(kind), subjects...)
	notes, now := map[string]*Note{}, time.Now()
	for i, d := range documents {
		if d.Value.Who != "" {
			d.Value.Since = now.Add(-d.Age)
			d.Value.Until = now.Add(d.Retain)
			notes[subjects[i]] = &d.Value
		}
	}
	return notes, err
}

const revokedKind = "revoked/"

type revocation bool

func (r *revocation) raise() { *r = true }

// Revoke revokes an ID on all replicas for the given duration. It reports whether the ID was
// already revoked.
func (r Registry) Revoke(ctx context.Context, id string, ttl time.Duration) (before bool, err error) {
	err = update(ctx, r, revokedKind+id, ttl, func(revoked *revocation) bool {
		before, *revoked = bool(*revoked), true
		return !before
	})
	return before, err
}

// Revoked reports whether an ID has been revoked.
func (r Registry) Revoked(ctx context.Context, id string) (bool, error) {
	documents, err := read[revocation](ctx, r, revokedKind, id)
	return err == nil && bool(documents[0].Value), err
}
