package fleet

import (
	"context"
	"time"
)

// A Note records that an operator has paused or drained an inbox or queue.
type Note struct {
	Who    string    `json:"who"`              // the operator
	Reason string    `json:"reason,omitempty"` // the operator's reason
	Since  time.Time `json:"since"`            // when the note was set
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
	return put(ctx, r, noteKind+name, noteRetention, Note{Who: who, Reason: reason})
}

// ClearNote removes the named note, if there is one.
func (r Registry) ClearNote(ctx context.Context, name string) error {
	return put[*Note](ctx, r, noteKind+name, time.Second, nil)
}

// Notes returns those of the named notes that are set. Their times are converted from the
// store's clock to this host's.
func (r Registry) Notes(ctx context.Context, names ...string) (map[string]*Note, error) {
	documents, err := read[Note](ctx, r, noteKind, names...)
	notes, now := map[string]*Note{}, time.Now()
	for i, d := range documents {
		if d.Value.Who != "" {
			d.Value.Since = now.Add(-d.Age)
			notes[names[i]] = &d.Value
		}
	}
	return notes, err
}
