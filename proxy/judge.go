package proxy

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"

	"oncegate/config"
	"oncegate/config/order"
	"oncegate/delivery"
	"oncegate/delivery/phpvars"
	"oncegate/keyextract"
	"oncegate/proxy/internal/problem"
	"oncegate/transport/forward"
	"oncegate/transport/inflight"
	"oncegate/transport/routing"
)

// A judgement is what a route makes of a delivery by itself, before store and app are
// asked. Enforcing acts by it, observing counts it, a dry run prints it.
type judgement struct {
	voucher   voucher
	handshake string               // its name; empty: it is none
	values    keyextract.Values    // of an event
	order     *order.Values        // nil where the route says nothing about order
	older     bool                 // than an event that took effect; found under its turn
	doc       *keyextract.Document // as far as it was read
	err       error                // why there is nothing to claim
}

// A voucher says why a delivery may reach the app of an enforced route. Nothing else
// may: not where a body can't be read or verified, not where its sender never comes
// again.
type voucher int

const (
	byNobody    voucher = iota
	bySignature         // its signature was found right
	byRoute             // the route verifies nothing
	byShape             // it is a handshake that comes unsigned
	byMode              // it bears no signature, and the route's mode is when-verified
)

// A verifier is the route's Verifier, or in a dry run one that takes notes of it.
type verifier interface {
	Verify(context.Context, *delivery.Delivery) error
}

// judge says what a route makes of a delivery. It changes nothing, and asks nobody but
// those whom the verifier asks for keys. Enforcing takes the same three steps one by one:
// it reads the body after the first, and makes room for the delivery after the second.
func judge(ctx context.Context, r *config.Route, d *delivery.Delivery, v verifier) judgement {
	if err := admit(r, headOfWhole(d)); err != nil {
		return judgement{doc: keyextract.Parse(d), err: err}
	}
	return identify(ctx, r, d, v, authenticate(ctx, r, d, v))
}

// authenticate begins a judgement with who vouches for the delivery, or why nobody does.
func authenticate(ctx context.Context, r *config.Route, d *delivery.Delivery, v verifier) (j judgement) {
	j.doc = keyextract.Parse(d)
	j.handshake, j.err = handshake(r, d, j.doc, true)
	if j.err != nil {
		return j
	}
	switch {
	case j.handshake != "":
		j.voucher = byShape
	case r.WhenVerified && r.Verifier.Unsigned(d):
		j.voucher = byMode
	case r.Verifier == nil:
		j.voucher = byRoute
	default:
		j.err = v.Verify(ctx, d)
		if j.err == nil && (foreign(r, methodsInBody(d)) || posesAsChallenge(r, d)) {
			j.err = problem.ErrMethod
		}
		if j.err == nil {
			j.voucher = bySignature
		}
	}
	return j
}

// identify completes a judgement with what the delivery is: a handshake, or which events.
func identify(ctx context.Context, r *config.Route, d *delivery.Delivery, v verifier, j judgement) judgement {
	if j.err == nil && j.voucher == byMode {
		j.err = problem.ErrUnsigned // a stranger must spend no ID, and get no stored answer
	}
	if j.err != nil || j.handshake != "" || r.Rules == nil {
		return j
	}
	j.handshake, j.err = handshake(r, d, j.doc, false)
	if j.err != nil || j.handshake != "" {
		return j
	}
	j.order, j.err = r.Ordering.Read(j.doc)
	if j.err != nil {
		return j
	}
	j.values, j.err = r.Rules.Extract(j.doc)
	if j.err != nil || len(j.values.Keys) == 0 && !r.RunsLatest() {
		return j // it may have tags alone, where it is only observed
	}
	j.err = sameBare(ctx, r, d, v, j.values)
	return j
}

// handshake returns the name of the route's handshake whose shape a delivery has;
// empty: none. Unsigned leaves but those that may come without a signature, in exactly
// their shape, and small. An error says that there is no room to find out.
func handshake(r *config.Route, d *delivery.Delivery, doc *keyextract.Document, unsigned bool) (name string, err error) {
	if unsigned && (len(d.Body) > maxHandshake || !mayBeUnsigned(r, d.Method) || poses(d) || hidden.MatchString(d.RawQuery())) {
		return "", nil
	}
	for _, hs := range r.Handshakes {
		if unsigned && !hs.Unsigned || !slices.Contains(hs.Methods, d.Method) {
			continue
		}
		// What can't be read in one certain way has not this exact shape; nor has
		// what is JSON here and a form, with other contents, to the app, or is
		// compressed, which PHP doesn't undo.
		if unsigned && (hs.When.ReadsJSON() && doc.IsForm() || len(d.Codings()) > 0) {
			continue
		}
		holds, err := hs.When.Holds(doc)
		if errors.Is(err, keyextract.ErrNoRoom) {
			return "", err
		}
		if err == nil && holds && !(unsigned && doc.IsForm() && hidden.Match(d.Body)) {
			return hs.Name, nil
		}
	}
	return "", nil
}

// hidden finds in a query or form what is no field to PHP, and one to other parsers: a name
// that begins with a bracket (qs, Rack), or what follows a semicolon (Rack 2).
var hidden = regexp.MustCompile(`;|(^|&)([][]|%5[bdBD])`)

// posesAsChallenge reports whether the app may take an event for a handshake that comes by GET.
// The 200 for that would make the event done.
func posesAsChallenge(r *config.Route, d *delivery.Delivery) bool {
	return mayBeUnsigned(r, http.MethodGet) && (poses(d) || len(methodsInBody(d)) > 0)
}

// methodsInBody returns those that a body asks for where it is said to be a form. Signed JSON may
// be said so, with a customer's text in it.
func methodsInBody(d *delivery.Delivery) []string {
	for _, line := range phpvars.HeaderLines(d.Header, "Content-Type") {
		if phpvars.MediaType(line) == "application/x-www-form-urlencoded" {
			return routing.MethodsInForm(string(d.Body))
		}
	}
	return nil
}

// poses reports whether the app may take a delivery for one of another method.
func poses(d *delivery.Delivery) bool {
	return d.Method == http.MethodGet && len(d.Body) > 0 || len(posedMethods(headOfWhole(d))) > 0
}

// sameBare refuses a delivery that would not be the same one without the headers that
// its Connection header names: the app, which gets it without them, must be able to
// see what was verified and claimed.
func sameBare(ctx context.Context, r *config.Route, d *delivery.Delivery, v verifier, values keyextract.Values) error {
	carried := func(name string) bool { _, ok := d.Header[name]; return ok }
	if !slices.ContainsFunc(forward.Named(d.Header), carried) {
		return nil
	}
	bare := *d
	bare.Header = forward.EndToEnd(d.Header)
	if r.Verifier != nil {
		if err := v.Verify(ctx, &bare); err != nil {
			return hopNamed(err)
		}
	}
	again, err := r.Rules.Extract(keyextract.Parse(&bare))
	if err != nil {
		return hopNamed(err)
	}
	if !slices.Equal(again.Keys, values.Keys) || again.Guard != values.Guard {
		return problem.ErrHopNamed
	}
	return nil
}

// hopNamed says what an error means of a delivery that was read once before: that it
// is another one, or that there is no room to find out, without which it is not
// verified as the app would get it.
func hopNamed(err error) error {
	switch {
	case errors.Is(err, errNoSpare), errors.Is(err, inflight.ErrUnread):
		return err
	case errors.Is(err, inflight.ErrOverload):
		return fmt.Errorf("%w: %w", inflight.ErrUnread, err)
	}
	return problem.ErrHopNamed
}
