package lock

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"time"
)

// A Journal keeps the writes that have not reached the store, so that the next process can
// retry them. It may return a write that was already applied, which is harmless because
// writes compare versions. It takes ownership of the texts passed to it and must be safe for
// concurrent use.
type Journal interface {
	// Number reserves a number for a new write. Remove may be called with the number even
	// before Write.
	Number() uint64
	// Write returns once the writes are on disk. After an error, some may be missing.
	Write(writes []SavedWrite) error
	// Remove deletes completed writes. The deletion need not be durable immediately.
	Remove(numbers []uint64)
	// Has reports whether the journal contains the write.
	Has(number uint64) bool
	// Take returns the writes that were recovered when the journal was opened. Later calls
	// return nothing.
	Take() []SavedWrite
	// Adopt returns the writes of processes that have exited since the journal was opened.
	// It may return writes together with an error.
	Adopt() ([]SavedWrite, error)
}

// A SavedWrite is a journal entry for a write that has not reached the store. Text is a JSON
// object on one line. It can contain the app's response and the request, which Options.Seal
// can encrypt.
type SavedWrite struct {
	Number uint64
	Text   []byte
}

// AdoptJournal takes over the unsaved writes of processes that have exited since the journal
// was opened. Every replica should call it periodically, because replicas may use different
// directories.
func (g *Gate) AdoptJournal() error {
	if g.pending.journal == nil {
		return nil
	}
	saved, err := g.pending.journal.Adopt()
	g.pending.keep(decodeSaved(saved))
	return err
}

// CanRead reports whether text is a SavedWrite.Text that this release can decode.
func CanRead(text []byte) bool {
	_, err := decodeWrite(text)
	return err == nil
}

// decodeSaved decodes writes from a journal. It skips unreadable ones, which the journal has
// already reported.
func decodeSaved(found []SavedWrite) (writes []*pendingWrite) {
	for _, saved := range found {
		if w, err := decodeWrite(saved.Text); err == nil {
			w.number = saved.Number
			writes = append(writes, w)
		}
	}
	return writes
}

var errCorruptEntry = errors.New("journal entry is corrupt")

// A journalEntry is the JSON form of SavedWrite.Text. Its durations count from the time at
// which the entry is loaded. After a restart, oncegate may therefore wait longer than
// necessary for the app to finish, but never too briefly.
type journalEntry struct {
	Format int // of the records
	Token  Token

	// Change ends an attempt. Held is the running record, which is renewed with Lease until
	// Change is saved. If HeldRequest is set, its request is omitted because Change has the
	// same one.
	Change      *savedChange  `json:",omitempty"`
	Grace       time.Duration `json:",omitempty"`
	Held        *savedRecord  `json:",omitempty"`
	HeldRequest bool          `json:",omitempty"`
	Lease       time.Duration `json:",omitempty"`

	// If Unclaimed is set, Change, Alias and RejectMismatch describe an unclaimedRun instead.
	Unclaimed      bool         `json:",omitempty"`
	Alias          *savedRecord `json:",omitempty"`
	RejectMismatch bool         `json:",omitempty"`

	// These fields replace the ones above for an unconfirmedBegin.
	Undo        *savedChange  `json:",omitempty"`
	Previous    *savedRecord  `json:",omitempty"`
	SameRequest bool          `json:",omitempty"`
	Retention   time.Duration `json:",omitempty"`
}

// A savedRecord is a Record that marshals as its binary encoding in base64.
type savedRecord struct{ Record }

func (r *savedRecord) MarshalText() ([]byte, error) {
	return base64.StdEncoding.AppendEncode(nil, r.Encode(nil)), nil
}

func (r *savedRecord) UnmarshalText(text []byte) error {
	b, err := base64.StdEncoding.AppendDecode(nil, text)
	if err != nil {
		return err
	}
	return r.Decode(b)
}

type savedChange struct {
	Expect Version
	Next   savedRecord
	Seen   bool
}

func saveChange(c Change) *savedChange { return &savedChange{c.Expect, savedRecord{c.Next}, c.Seen} }

func (c *savedChange) change() Change {
	return Change{Expect: c.Expect, Next: c.Next.Record, Seen: c.Seen}
}

// encode returns the write's journal entry. If seal is not nil, it encrypts the requests and
// responses.
func (w *pendingWrite) encode(seal func(*Record) error) ([]byte, error) {
	e := journalEntry{Format: Format, Token: w.token}
	if u := w.undo; u != nil {
		e.Undo = saveChange(u.change)
		e.SameRequest = u.sameRequest
		e.Retention = u.retention
		if u.previous != nil {
			e.Previous = &savedRecord{*u.previous}
		}
	} else {
		e.Change = saveChange(w.due())
		e.Grace = w.grace
	}
	if u := w.unclaimed; u != nil {
		e.Unclaimed = true
		e.RejectMismatch = u.rejectMismatch
		if u.alias != nil {
			e.Alias = &savedRecord{*u.alias}
		}
	}
	if w.running != nil && w.lease > 0 {
		e.Held = &savedRecord{*w.running}
		e.Lease = w.lease
		e.HeldRequest = w.running.Request != nil && bytes.Equal(w.running.Request, w.change.Next.Request)
		if e.HeldRequest {
			e.Held.Request = nil
		}
	}
	if err := e.seal(seal); err != nil {
		return nil, fmt.Errorf("encrypt a pending write for the journal: %w", err)
	}
	text, err := json.Marshal(&e)
	if err != nil {
		return nil, fmt.Errorf("encode a pending write for the journal: %w", err)
	}
	return text, nil
}

// seal encrypts the request and response of every record in the entry.
func (e *journalEntry) seal(seal func(*Record) error) error {
	if seal == nil {
		return nil
	}
	var errs []error
	for _, c := range []*savedChange{e.Change, e.Undo} {
		if c != nil {
			errs = append(errs, seal(&c.Next.Record))
		}
	}
	for _, r := range []*savedRecord{e.Held, e.Previous} {
		if r != nil {
			errs = append(errs, seal(&r.Record))
		}
	}
	return errors.Join(errs...)
}

// decodeWrite reverses [pendingWrite.encode].
func decodeWrite(text []byte) (*pendingWrite, error) {
	var e journalEntry
	if err := json.Unmarshal(text, &e); err != nil {
		return nil, fmt.Errorf("%w: %w", errCorruptEntry, err)
	}
	switch {
	case e.Format != Format:
		return nil, ErrNewer
	case e.Undo != nil && e.Change == nil && e.Held == nil:
		return e.undoWrite()
	case e.Undo == nil && e.Change != nil && e.Unclaimed:
		return e.unclaimedWrite(), nil
	case e.Undo == nil && e.Change != nil:
		return e.settleWrite()
	}
	return nil, errCorruptEntry
}

func (e *journalEntry) unclaimedWrite() *pendingWrite {
	u := &unclaimedRun{record: e.Change.Next.Record, rejectMismatch: e.RejectMismatch}
	if e.Alias != nil {
		u.alias = &e.Alias.Record
	}
	return u.write()
}

func (e *journalEntry) undoWrite() (*pendingWrite, error) {
	u := &unconfirmedBegin{change: e.Undo.change(), sameRequest: e.SameRequest, retention: e.Retention}
	w := &pendingWrite{key: u.change.Next.Key, token: e.Token, undo: u}
	if e.Previous == nil {
		if e.SameRequest {
			return nil, errCorruptEntry
		}
		return w, nil
	}
	if e.Previous.Key != w.key {
		return nil, errCorruptEntry
	}
	u.previous = &e.Previous.Record
	return w, nil
}

// settleWrite returns the entry's write. The time of the last renewal is not saved, so the
// first renewal is due immediately.
func (e *journalEntry) settleWrite() (*pendingWrite, error) {
	w := &pendingWrite{key: e.Change.Next.Key, token: e.Token, change: e.Change.change(), grace: e.Grace}
	if left := w.change.Next.MayRunFor - w.grace; left > 0 {
		w.appUntil = time.Now().Add(left)
	}
	if e.Held == nil {
		return w, nil // the write gives back a claim, so there is no lease to renew
	}
	if e.Lease <= 0 || e.Held.Key != w.key {
		return nil, errCorruptEntry
	}
	w.running = &e.Held.Record
	w.lease = e.Lease
	if e.HeldRequest {
		w.running.Request = w.change.Next.Request
	}
	return w, nil
}
