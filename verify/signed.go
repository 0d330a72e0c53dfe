package verify

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
)

// An engine performs the cryptographic check for a signedScheme.
type engine interface {
	// check reports whether any signature matches any key. It calls render to write the
	// signed text, passing the secret for the {secret} placeholder.
	check(ctx context.Context, s *scope, render func(w io.Writer, secret []byte) error, signatures [][]byte) (bool, error)
	// checkSecret returns an error if the engine cannot use secret.
	checkSecret(secret string) error
	// ready returns an error if the current secrets cannot be loaded or decoded.
	ready() error
}

// A signedScheme verifies an hmac, hash, ed25519, ecdsa or rsa signature. It parses the
// delivery's signatures and builds the text that the provider signed. The embedded engine
// does the cryptography.
type signedScheme struct {
	engine
	self       Scheme
	location   location
	format     *format
	envelope   *envelope
	headers    *Headers
	text       *template
	lower      bool
	fields     *Fields
	jsonInForm string
	each       string
	absent     forbiddenHeaders
	bodyHash   *bodyHash
	pinned     equalsRules
	patterns   patternRules
	time       *timing
	url        *publicURL
	params     map[string]string
}

func (ss *signedScheme) precheck(h http.Header) error {
	if err := ss.absent.check(h); err != nil {
		return err
	}
	s := ss.scope(&request{Delivery: headerOnly(h)})
	if ss.location.kind == "header" {
		if _, err := ss.read(s); err != nil {
			return err
		}
	}
	if ss.time != nil && ss.time.location.kind == "header" {
		text, err := ss.time.location.one(s)
		if err != nil {
			return err
		}
		if _, err := ss.time.parse(text); err != nil {
			return err
		}
	}
	return nil
}

func (ss *signedScheme) scope(r *request) *scope {
	return &scope{r: r, jsonInForm: ss.jsonInForm, params: ss.params, fields: ss.fields, headers: ss.headers}
}

// read parses the delivery's signatures. It returns an error if there are none.
func (ss *signedScheme) read(s *scope) (signatureSet, error) {
	lines, err := ss.location.lines(s)
	if err != nil {
		return signatureSet{}, err
	}
	set, err := ss.envelope.open(lines, ss.format)
	if err != nil {
		return signatureSet{}, &Error{Kind: Malformed, Location: ss.location.String(), Err: err}
	}
	if len(set.signatures) == 0 {
		return signatureSet{}, &Error{Kind: Malformed, Location: ss.location.String(), Detail: "no signature has the expected format"}
	}
	if ss.format.carriesTime() {
		if !set.hasTime {
			return signatureSet{}, &Error{Kind: Malformed, Location: ss.location.String(), Detail: "the timestamp is missing"}
		}
		if _, err := ss.time.parse(set.time); err != nil {
			return signatureSet{}, err
		}
	}
	return set, nil
}

func (ss *signedScheme) verify(ctx context.Context, r *request) error {
	timeApart := ss.time != nil && ss.time.location.kind != ""
	if !timeApart && ss.bodyHash == nil && len(ss.pinned) == 0 && len(ss.absent) == 0 && ss.each == "" {
		return ss.verifyOne(ctx, ss.scope(r)) // verifyOne covers the precheck in this case
	}
	if err := ss.precheck(r.Header); err != nil {
		return err
	}
	if err := ss.bodyHash.check(r); err != nil {
		return err
	}
	if err := ss.pinned.check(ss.scope(r)); err != nil {
		return err
	}
	scopes, err := ss.scopes(r)
	if err != nil {
		return err
	}
	for _, s := range scopes {
		if err := ss.verifyOne(ctx, s); err != nil {
			return s.itemError(err)
		}
	}
	return nil
}

// itemError adds the number of the batch item that is being verified to err. If items are
// not signed separately, it returns err unchanged.
func (s *scope) itemError(err error) error {
	e, ok := errors.AsType[*Error](err)
	if !ok || s.item == 0 {
		return err
	}
	of := *e
	of.Detail = strings.TrimSuffix(fmt.Sprintf("item %d: %s", s.item, e.Detail), ": ")
	return &of
}

// scopes returns the inputs for building each text that the provider signed. There is one
// entry for the whole delivery, or one per batch item if items are signed separately.
func (ss *signedScheme) scopes(r *request) ([]*scope, error) {
	if ss.each == "" {
		return []*scope{ss.scope(r)}, nil
	}
	doc, err := r.json(ss.jsonInForm)
	if err != nil {
		return nil, err
	}
	items, err := doc.items(ss.each)
	if err != nil {
		return nil, err
	}
	if err := r.reserve("json "+ss.each, len(items)*itemCost); err != nil {
		return nil, err
	}
	scopes := make([]*scope, len(items))
	for i := range items {
		scopes[i] = ss.scope(r)
		scopes[i].doc = &items[i]
		scopes[i].item = i + 1
	}
	return scopes, nil
}

func (ss *signedScheme) verifyOne(ctx context.Context, s *scope) error {
	set, err := ss.read(s)
	if err != nil {
		return err
	}
	s.kid = set.kid
	s.names = set.names
	s.protected = set.protected
	if err := ss.patterns.check(s); err != nil {
		return err
	}
	if s.time, err = ss.timeText(s, set); err != nil {
		return err
	}
	urls := []string{""}
	if ss.url != nil {
		if urls, err = ss.url.candidates(s.r.Target); err != nil {
			return err
		}
	}
	matches := false
	for _, s.url = range urls {
		ok, err := ss.check(ctx, s, ss.render(s), set.signatures)
		if s.r.watch != nil {
			ss.report(s, set, ok, err)
		}
		if err != nil {
			return err
		}
		matches = ok
		if matches {
			break
		}
	}
	if !matches {
		return &Error{Kind: Mismatch, Location: ss.location.String(), Detail: "no signature matches"}
	}
	if ss.time != nil {
		// Check the timestamp last, so that a delivery is reported as Stale only if its
		// signature is valid.
		return ss.time.check(s.time, s.r.Arrived)
	}
	return nil
}

// timeText returns the timestamp as it was sent.
func (ss *signedScheme) timeText(s *scope, set signatureSet) (string, error) {
	switch {
	case ss.time == nil:
		return "", nil
	case ss.time.location.kind == "":
		return set.time, nil
	}
	text, err := ss.time.location.one(s)
	if err != nil {
		return "", err
	}
	_, err = ss.time.parse(text)
	return text, err
}

// render returns a function that writes the signed text.
func (ss *signedScheme) render(s *scope) func(io.Writer, []byte) error {
	return func(w io.Writer, secret []byte) error {
		s.secret = secret
		defer func() { s.secret = nil }()
		if !ss.lower {
			return ss.text.render(w, s)
		}
		if err := s.r.reserve("body", signedCost*len(s.r.Body)); err != nil {
			return err
		}
		var b bytes.Buffer
		if err := ss.text.render(&b, s); err != nil {
			return err
		}
		_, err := w.Write(bytes.ToLower(b.Bytes()))
		return err
	}
}

func (ss *signedScheme) checksTimestamp() bool { return ss.time != nil && ss.time.tolerance > 0 }

var errNoTime error = safeError("{time} is used, but time is not set; add a setting such as time: {unit: s}")
