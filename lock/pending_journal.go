package lock

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"time"
)

var errNoWrite = errors.New("no pending write")

// A writeForm is what the text of a SavedWrite says, as JSON. Durations count from when it is
// read again: so the app is given too much time rather than too little.
type writeForm struct {
	Token     Token
	Change    *savedChange `json:",omitempty"`
	Undo      *savedChange `json:",omitempty"`
	Retention time.Duration
	Grace     time.Duration `json:",omitempty"`
	// Stood is what Undo was made over. It lacks the request where Undo wrote the same.
	Stood       *savedRecord `json:",omitempty"`
	SameRequest bool         `json:",omitempty"`
	// Held and Lease say as what, and for how long, the claim is renewed until the
	// change stands. Held lacks the request where the change has the same.
	Held        *savedRecord  `json:",omitempty"`
	HeldRequest bool          `json:",omitempty"`
	Lease       time.Duration `json:",omitempty"`
}

// A savedRecord is a Record whose text is its encoding, in base64.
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
		return errors.New("a newer release has saved it")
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

// save returns the text of a pending write, with its blobs encrypted where seal is not
// nil.
func (d *pendingWrite) save(seal func(*Record) error) ([]byte, error) {
	s := writeForm{Token: d.token, Retention: d.retention, Grace: d.grace}
	if d.undo == nil {
		s.Change = saveChange(d.due())
	} else {
		s.Undo = saveChange(*d.undo)
		if d.stood != nil {
			s.Stood, s.SameRequest = &savedRecord{*d.stood}, d.sameRequest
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
		return nil, fmt.Errorf("save a pending write: %w", err)
	}
	text, err := json.Marshal(&s)
	if err != nil {
		return nil, fmt.Errorf("save a pending write: %w", err)
	}
	return text, nil
}

// seal encrypts the blobs.
func (s *writeForm) seal(seal func(*Record) error) error {
	if seal == nil {
		return nil
	}
	var errs []error
	for _, c := range []*savedChange{s.Change, s.Undo} {
		if c != nil {
			errs = append(errs, seal(&c.Next.Record))
		}
	}
	for _, r := range []*savedRecord{s.Held, s.Stood} {
		if r != nil {
			errs = append(errs, seal(&r.Record))
		}
	}
	return errors.Join(errs...)
}

// CanRead reports whether a text is that of a SavedWrite, of a release that this one
// understands.
func CanRead(text []byte) bool {
	_, err := readSaved(text)
	return err == nil
}

func readSaved(text []byte) (*pendingWrite, error) {
	var s writeForm
	if err := json.Unmarshal(text, &s); err != nil {
		return nil, fmt.Errorf("%w: %w", errNoWrite, err)
	}
	d := &pendingWrite{token: s.Token, retention: s.Retention, grace: s.Grace}
	switch {
	case s.Undo != nil && s.Change == nil:
		d.undo, d.key, d.sameRequest = new(s.Undo.change()), s.Undo.Next.Key, s.SameRequest
		if s.Stood != nil {
			d.stood = &s.Stood.Record
		}
		if d.stood == nil && d.sameRequest || d.stood != nil && d.stood.Key != d.key {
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
	if err := d.hold(&s); err != nil {
		return nil, err
	}
	return d, nil
}

// hold takes over how the claim is renewed. How long ago it was is not known, so
// that the first renewal is due at once.
func (d *pendingWrite) hold(s *writeForm) error {
	if s.Held == nil {
		return nil // an undo, or a claim that was given back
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

// A Journal keeps a Gate's pending writes for the next process. What it gives out may
// have been given out before, which the versions make harmless. It is safe for
// concurrent use. Texts given to it are its own from then on.
type Journal interface {
	// Number returns a number for a write that is about to be written: whoever has
	// made it in the meantime strikes it off by that.
	Number() uint64
	// Write returns when writes are on disk. Its error means that some may not be.
	Write(writes []SavedWrite) error
	// Strike takes writes off that were made. It need not be on disk at once.
	Strike(numbers []uint64)
	// Has reports whether a write is kept.
	Has(number uint64) bool
	// Take returns, once, the writes that processes have left which had ended when the
	// journal was opened.
	Take() []SavedWrite
	// Adopt returns those of processes that have ended since. With an error there may
	// be some all the same.
	Adopt() ([]SavedWrite, error)
}

// A SavedWrite is a pending write as a Journal keeps it. The text is a JSON object on one
// line. It holds answers of the app's and may hold requests; see Options.Seal.
type SavedWrite struct {
	Number uint64
	Text   []byte
}

// savedBefore makes pending writes of what a journal gave out. Which of them can't be read
// the journal has said.
func savedBefore(found []SavedWrite) []*pendingWrite {
	writes := make([]*pendingWrite, 0, len(found))
	for _, w := range found {
		if d, err := readSaved(w.Text); err == nil {
			d.saved = w.Number
			writes = append(writes, d)
		}
	}
	return writes
}
