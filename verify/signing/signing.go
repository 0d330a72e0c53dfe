// Package signing makes deliveries that package verify finds genuine: samples for a
// test, and what is sent later than it came.
//
//	done, err := signing.Complete(verifier, sample, time.Now())
//	lines, err := signing.Sign(verifier, kept, kept.Arrived)
//
// What has come is signed with the secrets that signed it then; all else with the
// route's first that suits a scheme. A scheme of public keys
// signs where a private key in PEM (or as its encoding has it) stands in the place
// of the public one; see NewTestKey.
package signing

import (
	"bytes"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"oncegate/delivery"
	"oncegate/verify"
)

// ErrCannotSign says that no signing key is held: only a public key is known,
// or others make the signature.
var ErrCannotSign = errors.New("signing: no signing key is held")

// Marks that stand in the body or target of a sample for what the scheme puts
// there; Complete replaces them.
const (
	markTime      = "@time@"
	markSignature = "@signature@"
	markBodyHash  = "@bodyhash@"
)

// Sign returns the header lines that make the delivery pass at the moment now,
// for one that is sent later than it came. The delivery isn't changed. Where
// nothing has to change the result is empty; where the key is not held, or the
// signature stands in the body and bears a time that is judged, the error is
// ErrCannotSign.
func Sign(v *verify.Verifier, d *delivery.Delivery, now time.Time) (http.Header, error) {
	s, err := sign(v, d, now, false)
	if err != nil {
		return nil, err
	}
	return s.set, nil
}

// Complete returns a copy of a sample that is signed at the moment now, in the
// body and the target too: "@signature@", "@time@" and "@bodyhash@" there are
// replaced, and an object in a token's place becomes its payload. Arrived of the copy is now.
func Complete(v *verify.Verifier, d *delivery.Delivery, now time.Time) (*delivery.Delivery, error) {
	s, err := sign(v, d, now, true)
	if err != nil {
		return nil, err
	}
	s.d.Body = slices.Clone(s.d.Body)
	return s.d, nil
}

// A signing is a delivery on its way to being signed.
type signing struct {
	d   *delivery.Delivery // a copy, changed as schemes go along
	now time.Time
	set http.Header // header lines that were set
	// marks: body and target may be changed too, at their marks.
	marks bool
}

func sign(v *verify.Verifier, d *delivery.Delivery, now time.Time, marks bool) (*signing, error) {
	if v == nil {
		return nil, ErrCannotSign
	}
	s := &signing{d: clone(d), now: now, set: http.Header{}, marks: marks}
	s.d.Arrived = now
	by := s.renew
	if marks {
		by = s.by
	}
	for _, scheme := range v.Schemes() {
		if err := by(scheme); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// by adds what a scheme adds to a delivery.
func (s *signing) by(scheme verify.Scheme) error {
	switch spec := scheme.Spec; {
	case len(spec.Any) > 0:
		return s.byOne(scheme.Alternatives())
	case spec.Token, spec.Basic:
		return s.byShared(scheme)
	case spec.JWT != "":
		return s.byToken(scheme)
	case spec.HTTP != "", spec.Postback != nil:
		return ErrCannotSign
	}
	return s.byText(scheme)
}

// byOne uses the first alternative that can, those that the delivery's headers
// already speak for first.
func (s *signing) byOne(all []verify.Scheme) error {
	var order []verify.Scheme
	for _, one := range all {
		if one.Plausible(s.d.Header) == nil {
			order = append(order, one)
		}
	}
	var best error
	for _, one := range append(order, all...) {
		try := &signing{d: clone(s.d), now: s.now, set: s.set.Clone(), marks: s.marks}
		err := try.by(one)
		if err == nil {
			*s = *try
			return nil
		}
		if best == nil || errors.Is(best, ErrCannotSign) {
			best = err
		}
	}
	return best
}

// clone shares the body, which is never changed in place.
func clone(d *delivery.Delivery) *delivery.Delivery {
	c := *d
	c.Header = maps.Clone(d.Header)
	if c.Header == nil {
		c.Header = http.Header{}
	}
	return &c
}

// header sets a header line.
func (s *signing) header(name, value string) {
	s.set.Set(name, value)
	s.d.Header.Set(name, value)
}

// leaveOut takes headers out of a sample, which holds those of every alternative.
func (s *signing) leaveOut(names []string) {
	if !s.marks {
		return
	}
	for _, name := range names {
		s.d.Header.Del(name)
	}
}

// replace puts text at the first mark in the body, or else in the target. A
// sample without the mark is none of this scheme's: ErrCannotSign.
func (s *signing) replace(mark, text string) error {
	if before, after, ok := bytes.Cut(s.d.Body, []byte(mark)); ok {
		s.d.Body = slices.Concat(before, []byte(text), after)
		return nil
	}
	before, after, ok := strings.Cut(s.d.Target, mark)
	if !ok {
		return ErrCannotSign
	}
	s.d.Target = before + text + after
	return nil
}
