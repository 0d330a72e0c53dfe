// Package signing creates signatures that package verify accepts. It signs test samples and
// re-signs stored requests.
//
//	signed, err := signing.Complete(verifier, sample, time.Now())
//	headers, err := signing.Renew(verifier, stored, time.Now())
//
// Renew uses the secrets that originally signed the request. Sign and Complete
// use the route's first suitable secret. A public-key scheme can sign only if its secret is
// a private key; see [NewTestKey].
package signing

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"time"

	"oncegate/delivery"
	"oncegate/verify"
)

// ErrCannotSign means that oncegate cannot create the signature, for example because it has
// only the public key.
var ErrCannotSign = errors.New("signing: no signing key is available")

// Placeholders that Complete replaces in a sample's body or target.
const (
	markTime      = "@time@"
	markSignature = "@signature@"
	markBodyHash  = "@bodyhash@"
)

// Sign returns the headers to set so that d passes verification at time now. It does not
// modify d. The result is empty if no header needs to change. Sign returns ErrCannotSign if
// the signing key is unavailable, or if it would have to change a timestamp in the body.
func Sign(v *verify.Verifier, d *delivery.Delivery, now time.Time) (http.Header, error) {
	s, err := sign(v, d, now, (*signing).apply)
	if err != nil {
		return nil, err
	}
	return s.set, nil
}

// Renew is like Sign, but only updates the timestamps of signatures that one of v's secrets
// has made. It never turns an invalid signature into a valid one.
func Renew(v *verify.Verifier, d *delivery.Delivery, now time.Time) (http.Header, error) {
	s, err := sign(v, d, now, (*signing).renew)
	if err != nil {
		return nil, err
	}
	return s.set, nil
}

// Complete returns a signed copy of the sample request d, with now as both its signing time
// and its arrival time. It replaces "@signature@", "@time@" and "@bodyhash@" in the body and
// target. Without these placeholders, it sets the fields that the scheme names. If the scheme
// expects a JWT in the body, the object at that location becomes the token's payload.
func Complete(v *verify.Verifier, d *delivery.Delivery, now time.Time) (*delivery.Delivery, error) {
	s, err := sign(v, d, now, (*signing).complete)
	if err != nil {
		// This is a second pass, because placeholders also choose among alternative schemes.
		s, err = sign(v, d, now, (*signing).completeFields)
	}
	if err != nil {
		return nil, err
	}
	s.d.Body = slices.Clone(s.d.Body)
	return s.d, nil
}

// A signing is the state of one signing operation.
type signing struct {
	d   *delivery.Delivery // working copy
	now time.Time
	set http.Header // headers set so far
	// isSample is true if d is a test sample, not a stored request. Only then may signing
	// change the body and target, by filling in placeholders such as "@signature@".
	isSample bool
	// setsFields is true if a field of the sample may be set although it has no placeholder.
	setsFields bool
}

func sign(v *verify.Verifier, d *delivery.Delivery, now time.Time, apply func(*signing, verify.Scheme) error) (*signing, error) {
	if v == nil {
		return nil, ErrCannotSign
	}
	s := &signing{d: clone(d), now: now, set: http.Header{}}
	s.d.Arrived = now
	for _, scheme := range v.Schemes() {
		if err := apply(s, scheme); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// complete signs a sample with scheme.
func (s *signing) complete(scheme verify.Scheme) error {
	s.isSample = true
	return s.apply(scheme)
}

// completeFields is like complete, for a sample without placeholders.
func (s *signing) completeFields(scheme verify.Scheme) error {
	s.setsFields = true
	return s.complete(scheme)
}

// apply signs the delivery with scheme.
func (s *signing) apply(scheme verify.Scheme) error {
	switch spec := scheme.Spec; {
	case len(spec.Any) > 0:
		return s.signAny(scheme.Alternatives())
	case spec.Token, spec.Basic:
		return s.addSharedSecret(scheme)
	case spec.JWT != "":
		return s.signJWT(scheme)
	case spec.HTTP != "":
		return ErrCannotSign
	}
	return s.signText(scheme)
}

// signAny signs with the first alternative that works. It starts with those that match the
// delivery's values and existing headers, followed by those that match only its values.
func (s *signing) signAny(all []verify.Scheme) error {
	var matchesBoth, matchesValues []verify.Scheme
	for _, one := range all {
		if !one.MatchesEquals(s.d) || s.lacksToken(one) {
			continue
		}
		matchesValues = append(matchesValues, one)
		if one.Precheck(s.d.Header) == nil || one.HasBlankHeader(s.d.Header) {
			matchesBoth = append(matchesBoth, one)
		}
	}
	var best error
	for _, one := range slices.Concat(matchesBoth, matchesValues, all) {
		try := &signing{d: clone(s.d), now: s.now, set: s.set.Clone(), isSample: s.isSample, setsFields: s.setsFields}
		err := try.apply(one)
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

// lacksToken reports whether scheme expects a token in the query or body of a stored request, which
// has no valid one there. Signing can add only a header.
func (s *signing) lacksToken(scheme verify.Scheme) bool {
	outsideHeader := scheme.Spec.Token && len(scheme.Spec.Header) == 0
	return outsideHeader && !s.isSample && scheme.Watch(context.Background(), s.d, nil) != nil
}

// clone copies d and its header map. The body is shared, since it is never modified in
// place.
func clone(d *delivery.Delivery) *delivery.Delivery {
	c := *d
	c.Header = maps.Clone(d.Header)
	if c.Header == nil {
		c.Header = http.Header{}
	}
	return &c
}

// header sets a header and records the change.
func (s *signing) header(name, value string) {
	s.set.Set(name, value)
	s.d.Header.Set(name, value)
}

// removeHeaders deletes the named headers if the delivery is a test sample. A provider with
// several signature schemes has only one sample, which may contain headers that the chosen
// scheme forbids.
func (s *signing) removeHeaders(names []string) {
	if !s.isSample {
		return
	}
	for _, name := range names {
		s.d.Header.Del(name)
	}
}
