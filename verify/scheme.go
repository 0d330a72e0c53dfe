package verify

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"slices"
	"time"

	"oncegate/delivery"
)

// A Scheme exposes one compiled scheme of a Verifier to the signing and explain packages.
type Scheme struct {
	Spec    *Spec
	scheme  scheme
	options *Options
}

// Source returns the arguments that were passed to Compile.
func (v *Verifier) Source() ([]Spec, Options) { return slices.Clone(v.specs), v.options }

// Schemes returns the top-level schemes, all of which must pass.
func (v *Verifier) Schemes() []Scheme {
	all := make([]Scheme, len(v.schemes))
	for i, s := range v.schemes {
		all[i] = Scheme{&v.specs[i], s, &v.options}
	}
	return all
}

// Alternatives returns the alternatives of an "any" scheme. It is empty for other schemes.
func (s Scheme) Alternatives() []Scheme {
	choice, _ := s.scheme.(anyScheme)
	all := make([]Scheme, len(choice))
	for i, alternative := range choice {
		all[i] = Scheme{&s.Spec.Any[i], alternative, s.options}
	}
	return all
}

// Precheck is like [Verifier.Precheck] for this scheme only.
func (s Scheme) Precheck(h http.Header) error { return s.scheme.precheck(h) }

// MatchesEquals reports whether d contains the values that the scheme's equals setting requires.
func (s Scheme) MatchesEquals(d *delivery.Delivery) bool {
	signed, ok := s.scheme.(*signedScheme)
	return !ok || signed.pinned.check(signed.scope(&request{Delivery: d})) == nil
}

// ChecksTimestamp reports whether the scheme rejects old signatures.
func (s Scheme) ChecksTimestamp() bool { return s.scheme.checksTimestamp() }

// Watch is like [Verifier.Watch] for this scheme only.
func (s Scheme) Watch(ctx context.Context, d *delivery.Delivery, watch func(Comparison)) error {
	return s.scheme.verify(ctx, &request{Delivery: d, watch: watch})
}

// Secrets returns the configured secrets that this scheme can decode.
func (s Scheme) Secrets() ([]string, error) {
	all, err := s.options.secretsOf(s.Spec)()
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(slices.Clone(all), func(text string) bool { return s.scheme.checkSecret(text) != nil }), nil
}

// Key decodes secret according to the scheme's encoding setting, and returns the bytes to
// use as the HMAC or hash key.
func (s Scheme) Key(secret string) ([]byte, error) {
	decode, err := hmacKey(s.Spec.Encoding)
	if err != nil {
		return nil, err
	}
	return decode(secret)
}

// Param replaces each {param:NAME} in text with the route's value.
func (s Scheme) Param(text string) string { return expandParams(text, s.options.Params) }

// Bindings returns the JWT claims that a token needs in order to be valid for d, such as the
// hash of d's body. It returns nil if s is not a JWT scheme.
func (s Scheme) Bindings(d *delivery.Delivery) (map[string]string, error) {
	if j, ok := s.scheme.(*jwtScheme); ok {
		return j.bindings(d)
	}
	return nil, nil
}

// A Message is the text that one signature covers.
type Message struct {
	of    *signedScheme
	scope *scope
}

// Write writes the signed text to w, using secret for the {secret} placeholder.
func (m Message) Write(w io.Writer, secret []byte) error { return m.of.render(m.scope)(w, secret) }

// WithHeaderNames returns a copy of m that uses names as the list of signed headers.
func (m Message) WithHeaderNames(names string) Message {
	s := *m.scope
	s.names = names
	return Message{m.of, &s}
}

// At returns a copy of m that uses the given timestamp.
func (m Message) At(time string) Message {
	s := *m.scope
	s.time = time
	return Message{m.of, &s}
}

// Of returns a copy of m that reads the request's parts from d. The URL and timestamp stay the same.
func (m Message) Of(d *delivery.Delivery) Message {
	s := *m.scope
	s.r = &request{Delivery: d}
	return Message{m.of, &s}
}

// Messages returns the signed text of d for the given timestamp, or one text per item if
// items are signed separately. It returns nil for schemes without a signed text. The
// messages read d when they are written, so they reflect later changes to it.
func (s Scheme) Messages(d *delivery.Delivery, time string) ([]Message, error) {
	of, ok := s.scheme.(*signedScheme)
	if !ok {
		return nil, nil
	}
	scopes, err := of.scopes(&request{Delivery: d})
	if err != nil {
		return nil, err
	}
	all := make([]Message, len(scopes))
	for i, scope := range scopes {
		scope.time = time
		if of.url != nil {
			urls, err := of.url.candidates(d.Target)
			if err != nil {
				return nil, err
			}
			scope.url = urls[0]
		}
		all[i] = Message{of, scope}
	}
	return all, nil
}

// A Comparison describes one signature check.
type Comparison struct {
	Scheme  Scheme
	Message Message
	// Item is the 1-based number of the signed item, or 0 for the whole delivery.
	Item int
	// Location is where the signatures were found, and Given lists them as they were sent.
	Location string
	Given    []string
	// URL is the URL in the signed text, if any.
	URL string
	// Time is the timestamp as it was sent, and At is its parsed value.
	Time string
	At   time.Time
	// Err is set if no comparison was possible, for example because the key was unavailable.
	Err     error
	Matches bool
}

// Watch is like Verify, but also calls watch for each signature comparison.
func (v *Verifier) Watch(ctx context.Context, d *delivery.Delivery, watch func(Comparison)) error {
	return v.verify(ctx, &request{Delivery: d, watch: watch})
}

// report passes the result of a comparison to the request's watch callback.
func (ss *signedScheme) report(s *scope, set signatureSet, matches bool, err error) {
	comparison := Comparison{
		Scheme: ss.self, Message: Message{ss, s}, Item: s.item, Location: ss.location.String(), Given: set.texts,
		URL: s.url, Time: s.time, Matches: matches, Err: err,
	}
	if ss.time != nil {
		comparison.At, _ = ss.time.parse(s.time) // already validated
	}
	s.r.watch(comparison)
}

// EditJSON returns a copy of d's body with edit applied to the JSON value at the signature's
// location.
func (s Scheme) EditJSON(d *delivery.Delivery, edit func(value []byte) ([]byte, error)) ([]byte, error) {
	doc, err := (&request{Delivery: d}).json("")
	if err != nil {
		return nil, err
	}
	value, ok := doc.find(s.Spec.JSON)
	if !ok {
		return nil, &Error{Kind: Missing, Location: "json " + s.Spec.JSON}
	}
	edited, err := edit(value.Raw())
	return bytes.Replace(d.Body, value.Raw(), edited, 1), err
}
