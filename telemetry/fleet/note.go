package fleet

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"time"
)

// A Note records that an operator has paused or drained an inbox or queue.
type Note struct {
	Who    string    `json:"who"`              // the operator
	Reason string    `json:"reason,omitempty"` // the operator's reason
	Since  time.Time `json:"since"`            // when the note was set

	// ID differs from that of every earlier note with the same name. [Registry.Notes] sets it.
	ID string `json:"-"`
}

// storedID returns the ID of a note as it is stored, with the writer's time.
func (n *Note) storedID() string {
	return fmt.Sprintf("%.8x", sha256.Sum256(fmt.Appendf(nil, "%q %q %d", n.Who, n.Reason, n.Since.UnixNano())))
}

func (n *Note) raise() {
	n.Who = "an operator"
	n.Reason = "cannot be decrypted: this replica lacks the encryption key"
}

const (
	noteKind = "note/"
	// noteRetention is long enough that a note lasts until it is cleared.
	noteRetention = 10 * 365 * 24 * time.Hour
)

// SetNote stores an operator's note under a name, until ClearNote is called.
func (r Registry) SetNote(ctx context.Context, name, who, reason string) error {
	return put(ctx, r, noteKind+name, noteRetention, Note{Who: who, Reason: reason, Since: time.Now()})
}

// ClearNote removes the named note, if there is one.
func (r Registry) ClearNote(ctx context.Context, name string) error {
	return put[*Note](ctx, r, noteKind+name, time.Second, nil)
}

// ErrNoteChanged means that another operator has set a note.
var ErrNoteChanged = errors.New("the note has changed")

// ReplaceNote is like SetNote, or like ClearNote if who is empty. If there is a note whose ID is not
// id, it changes nothing and returns ErrNoteChanged.
func (r Registry) ReplaceNote(ctx context.Context, name, id, who, reason string) error {
	next, retain := &Note{Who: who, Reason: reason, Since: time.Now()}, noteRetention
	if who == "" {
		next, retain = nil, time.Second
	}
	changed := false
	err := update(ctx, r, noteKind+name, retain, func(current **Note) bool {
		changed = *current != nil && (*current).storedID() != id
		*current = next
		return !changed
	})
	if changed {
		return ErrNoteChanged
	}
	return err
}

// Notes returns those of the named notes that are set. Their times are converted from the
// store's clock to this host's.
func (r Registry) Notes(ctx context.Context, names ...string) (map[string]*Note, error) {
	documents, err := read[Note](ctx, r, noteKind, names...)
	notes, now := map[string]*Note{}, time.Now()
	for i, d := range documents {
		if d.Value.Who != "" {
			d.Value.ID = d.Value.storedID()
			d.Value.Since = now.Add(-d.Age)
			notes[names[i]] = &d.Value
		}
	}
	return notes, err
}
