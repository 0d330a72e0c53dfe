package verify

import (
	"context"
	"errors"
	"net/http"
	"time"

	"oncegate/delivery"
)

// Secrets returns the current secrets, without the trailing newline of a secret file. It is
// called for each delivery, so secrets can be rotated without a restart.
type Secrets func() ([]string, error)

// Options contains the route settings that schemes need.
type Options struct {
	// Secrets supplies the route's secrets. Spec.Secrets overrides it.
	Secrets Secrets
	// PublicURL is the base URL registered with the provider, such as
	// "https://shop.example". It includes any path prefix that a front proxy removes.
	PublicURL string
	// Params are the values of the preset's parameters, for {param:name}.
	Params map[string]string
	// Transport overrides the transport for outgoing requests, for tests. The default does
	// not fetch keys from private addresses.
	Transport http.RoundTripper
	// Keys, if not nil, caches fetched keys under the name Route, so that they outlive the
	// Verifier.
	Keys  *KeyCache
	Route string
}

// A scheme is one compiled Spec.
type scheme interface {
	// precheck returns an error if the headers alone show that verification will fail.
	precheck(h http.Header) error
	verify(ctx context.Context, r *request) error
	// checksTimestamp reports whether the scheme rejects old signatures.
	checksTimestamp() bool
	// checkSecret returns an error if the scheme cannot use secret.
	checkSecret(secret string) error
}

// A Verifier checks deliveries against schemes that must all pass. It is safe for concurrent
// use. A nil Verifier rejects every delivery, so routes without verification must not call
// it.
type Verifier struct {
	schemes []scheme
	specs   []Spec // as passed to Compile
	options Options
}

var errNoScheme = &Error{Kind: Unavailable, Detail: "no signature scheme is configured"}

// Precheck returns an *Error if the headers alone show that verification will fail, so that
// the caller can avoid reading the body. If it returns nil, the caller must still call
// Verify.
func (v *Verifier) Precheck(h http.Header) error {
	if v == nil {
		return errNoScheme
	}
	for _, s := range v.schemes {
		if err := s.precheck(h); err != nil {
			return err
		}
	}
	return nil
}

// Verify returns nil if d passes every scheme, and an *Error otherwise. ctx limits the wait
// for key servers and external verifiers.
func (v *Verifier) Verify(ctx context.Context, d *delivery.Delivery) error {
	return v.verify(ctx, &request{Delivery: d})
}

// Local reports whether every scheme is an HMAC or hash. If so, Verify never uses the
// network or its context.
func (v *Verifier) Local() bool {
	for _, s := range v.schemes {
		signed, ok := s.(*signedScheme)
		if !ok {
			return false
		}
		if _, ok := signed.engine.(*keyedHash); !ok {
			return false
		}
	}
	return true
}

func (v *Verifier) verify(ctx context.Context, r *request) error {
	if v == nil || len(v.schemes) == 0 {
		return errNoScheme
	}
	for _, s := range v.schemes {
		if err := s.verify(ctx, r); err != nil {
			return asError(err)
		}
	}
	return nil
}

// asError converts err to an *Error.
func asError(err error) error {
	if e, ok := errors.AsType[*Error](err); ok {
		return e
	}
	return &Error{Kind: Malformed, Err: err}
}

// headerOnly returns a delivery that has only headers.
func headerOnly(h http.Header) *delivery.Delivery {
	return &delivery.Delivery{Header: h, Arrived: time.Time{}}
}
