package lock

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"time"
)

var errNoWrite = errors.New("journal entry is corrupt")

// A journalEntry is the JSON form of SavedWrite.Text. Its durations count from the time at
// which the entry is loaded. After a restart, oncegate may therefore wait longer than
// necessary for the app to finish, but never too briefly.
type journalEntry struct {
	Token     Token
	Change    *savedChange `json:",omitempty"`
	Undo      *savedChange `json:",omitempty"`
	Retention time.Duration
	Grace     time.Duration `json:",omitempty"`
	// Previous is the record that the begin in Undo replaced. If SameRequest is set, its
	// request is omitted because the begin wrote the same one.
	Previous    *savedRecord `json:",omitempty"`
	SameRequest bool         `json:",omitempty"`
	// Held is the running record, which is renewed with Lease until Change is saved. If
	// HeldRequest is set, its request is omitted because Change has the same one.
	Held        *savedRecord  `json:",omitempty"`
	HeldRequest bool          `json:",omitempty"`
	Lease       time.Duration `json:",omitempty"`
}

// A savedRecord is a Record that marshals as its binary encoding in base64.
type savedRecord struct{ Record }

func (r *savedRecord) MarshalText() ([]byte, error) {
	return base64.StdEncoding.AppendEncode(nil, r.Encode(nil)), nil
}

func (r *savedRecord) UnmarshalText(text []byte) error {
	b, err := base64.StdEncoding.AppendDecode(nil, text)
	if err == nil {
		err = r.Decode(b)
	}
	if err == nil && r.Mark&markNewer != 0 {
		return errors.New("written by a newer version of oncegate")
	}
	return err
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

// save encodes the write for the journal. If seal is not nil, it encrypts the requests and
// responses.
func (d *pendingWrite) save(seal func(*Record) error) ([]byte, error) {
	s := journalEntry{Token: d.token, Retention: d.retention, Grace: d.grace}
	if d.undo == nil {
		s.Change = saveChange(d.due())
	} else {
		s.Undo = saveChange(*d.undo)
		if d.previous != nil {
			s.Previous, s.SameRequest = &savedRecord{*d.previous}, d.sameRequest
		}
	}
	if d.held != nil && d.lease > 0 {
		held := savedRecord{*d.held}
		s.Held, s.Lease = &held, d.lease
		if s.Change != nil && held.Request != nil && bytes.Equal(held.Request, s.Change.Next.Request) {
			held.Request, s.HeldRequest = nil, true
		}
	}
	err := s.seal(seal)
	if err != nil {
		return nil, fmt.Errorf("encrypt a pending write for the journal: %w", err)
	}
	text, err := json.Marshal(&s)
	if err != nil {
		return nil, fmt.Errorf("encode a pending write for the journal: %w", err)
	}
	return text, nil
}

// seal encrypts the request and response of every record in the entry.
func (s *journalEntry) seal(seal func(*Record) error) error {
	if seal == nil {
		return nil
	}
	var errs []error
	for _, c := range []*savedChange{s.Change, s.Undo} {
		if c != nil {
			errs = append(errs, seal(&c.Next.Record))
		}
	}
	for _, r := range []*savedRecord{s.Held, s.Previous} {
		if r != nil {
			errs = append(errs, seal(&r.Record))
		}
	}
	return errors.Join(errs...)
}

// CanRead reports whether text is a SavedWrite.Text that this release can decode.
func CanRead(text []byte) bool {
	_, err := readSaved(text)
	return err == nil
}

func readSaved(text []byte) (*pendingWrite, error) {
	var s journalEntry
	if err := json.Unmarshal(text, &s); err != nil {
		return nil, fmt.Errorf("%w: %w", errNoWrite, err)
	}
	d := &pendingWrite{token: s.Token, retention: s.Retention, grace: s.Grace}
	switch {
	case s.Undo != nil && s.Change == nil:
		d.undo, d.key, d.sameRequest = new(s.Undo.change()), s.Undo.Next.Key, s.SameRequest
		if s.Previous != nil {
			d.previous = &s.Previous.Record
		}
		if d.previous == nil && d.sameRequest || d.previous != nil && d.previous.Key != d.key {
			return nil, errNoWrite
		}
	case s.Undo == nil && s.Change != nil:
		d.change, d.key = s.Change.change(), s.Change.Next.Key
		if left := d.change.Next.RunsUntil - d.grace; left > 0 {
			d.appUntil = time.Now().Add(left)
		}
	default:
		return nil, errNoWrite
	}
	if err := d.restoreLease(&s); err != nil {
		return nil, err
	}
	return d, nil
}

// restoreLease loads the data for renewing the claim. The time of the last renewal is not
// saved, so the first renewal is due immediately.
func (d *pendingWrite) restoreLease(s *journalEntry) error {
	if s.Held == nil {
		return nil // the write undoes or gives back a claim, so there is no lease to renew
	}
	if d.undo != nil || s.Lease <= 0 || s.Held.Key != d.key {
		return errNoWrite
	}
	d.held, d.lease = &s.Held.Record, s.Lease
	if s.HeldRequest {
		d.held.Request = d.change.Next.Request
	}
	return nil
}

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

// decodeSaved decodes writes from a journal. It skips unreadable ones, which the journal has
// already reported.
func decodeSaved(found []SavedWrite) []*pendingWrite {
	writes := make([]*pendingWrite, 0, len(found))
	for _, w := range found {
		if d, err := readSaved(w.Text); err == nil {
			d.saved = w.Number
			writes = append(writes, d)
		}
	}
	return writes
}
