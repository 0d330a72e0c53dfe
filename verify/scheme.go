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

// A Scheme is one of a Verifier's schemes as it was compiled: what those need to
// know who make what it verifies, or say why it doesn't.
type Scheme struct {
	Spec    *Spec
	scheme  scheme
	options *Options
}

// Source returns what the Verifier was compiled from.
func (v *Verifier) Source() ([]Spec, Options) { return slices.Clone(v.specs), v.options }

// Schemes returns the schemes that must all hold.
func (v *Verifier) Schemes() []Scheme {
	all := make([]Scheme, len(v.schemes))
	for i, s := range v.schemes {
		all[i] = Scheme{&v.specs[i], s, &v.options}
	}
	return all
}

// Alternatives returns the schemes of which one must hold; none: it is no choice.
func (s Scheme) Alternatives() []Scheme {
	choice, _ := s.scheme.(anyScheme)
	all := make([]Scheme, len(choice))
	for i, alternative := range choice {
		all[i] = Scheme{&s.Spec.Any[i], alternative, s.options}
	}
	return all
}

// Plausible is a Verifier's, of the one scheme.
func (s Scheme) Plausible(h http.Header) error { return s.scheme.plausible(h) }

// Judges is a Verifier's, of the one scheme.
func (s Scheme) Judges() bool { return s.scheme.judges() }

// Watch is a Verifier's, of the one scheme.
func (s Scheme) Watch(ctx context.Context, d *delivery.Delivery, watch func(Comparison)) error {
	return s.scheme.verify(ctx, &request{Delivery: d, watch: watch})
}

// Secrets returns the texts of the secrets that suit the scheme.
func (s Scheme) Secrets() ([]string, error) {
	all, err := s.options.secretsOf(s.Spec)()
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(slices.Clone(all), func(text string) bool { return s.scheme.accepts(text) != nil }), nil
}

// Key decodes the text of a secret for a keyed hash.
func (s Scheme) Key(secret string) ([]byte, error) {
	decode, err := hmacKey(s.Spec.Encoding)
	if err != nil {
		return nil, err
	}
	return decode(secret)
}

// Param returns a text with the values of the route's parameters in it.
func (s Scheme) Param(text string) string { return expandParams(text, s.options.Params) }

// Bindings returns the claims that tie a JSON Web Token to a delivery: its URL, the
// hash of its body. Another scheme has none.
func (s Scheme) Bindings(d *delivery.Delivery) (map[string]string, error) {
	if t, ok := s.scheme.(*jsonToken); ok {
		return t.bindings(d)
	}
	return nil, nil
}

// A Message is the text that one signature is over.
type Message struct {
	of    *signedScheme
	scope *scope
}

// Write writes the text. A secret that is part of it is written as given here.
func (m Message) Write(w io.Writer, secret []byte) error { return m.of.render(m.scope)(w, secret) }

// Naming returns the message of a signature that brings this list of signed headers.
func (m Message) Naming(names string) Message {
	s := *m.scope
	s.names = names
	return Message{m.of, &s}
}

// At returns the message of a signature that is made at the time that is written so.
func (m Message) At(time string) Message {
	s := *m.scope
	s.time = time
	return Message{m.of, &s}
}

// Messages returns what a scheme that signs a text signs of a delivery, which was
// signed at the time that is written so: one text, or one for each item. They read
// the delivery as it is when they are written.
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
			urls, err := of.url.of(d.Target)
			if err != nil {
				return nil, err
			}
			scope.url = urls[0]
		}
		all[i] = Message{of, scope}
	}
	return all, nil
}

// A Comparison is one look at whether signatures fit.
type Comparison struct {
	Scheme  Scheme
	Message Message
	// Item is the number, from 1 on, of the item that is signed; 0: the delivery.
	Item int
	// Place is where the signatures were found, and Given what they are, as written
	// there.
	Place string
	Given []string
	// URL is the URL that went into the signed text, if one did.
	URL string
	// Time is the time of signing, as written; At the same, read.
	Time string
	At   time.Time
	// Err says why nothing was compared: the key was not at hand.
	Err  error
	Fits bool
}

// Watch is Verify, and tells watch of each comparison on the way.
func (v *Verifier) Watch(ctx context.Context, d *delivery.Delivery, watch func(Comparison)) error {
	return v.verify(ctx, &request{Delivery: d, watch: watch})
}

// tell says what a comparison has shown; err is what kept it from comparing.
func (c *signedScheme) tell(s *scope, g presentation, fits bool, err error) {
	comparison := Comparison{
		Scheme: c.self, Message: Message{c, s}, Item: s.item, Place: c.place.String(), Given: g.texts,
		URL: s.url, Time: s.time, Fits: fits, Err: err,
	}
	if c.time != nil {
		comparison.At, _ = c.time.parse(s.time) // read before, without a fault
	}
	s.r.watch(comparison)
}

// EditJSON returns the delivery's body with what edit makes of the JSON at the place
// of the scheme's signature.
func (s Scheme) EditJSON(d *delivery.Delivery, edit func(value []byte) ([]byte, error)) ([]byte, error) {
	doc, err := (&request{Delivery: d}).json("")
	if err != nil {
		return nil, err
	}
	value, ok := doc.find(s.Spec.JSON)
	if !ok {
		return nil, &Error{Kind: Missing, Place: "json " + s.Spec.JSON}
	}
	edited, err := edit(value)
	return bytes.Replace(d.Body, value, edited, 1), err
}
