package verify

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
)

// An anyScheme passes if at least one of its alternatives passes.
type anyScheme []scheme

func (c *compiler) alternatives(field string, s *Spec) scheme {
	var a anyScheme
	before := len(c.errs)
	for i := range s.Any {
		at := fmt.Sprintf("%s.any[%d]", field, i)
		if s.Any[i].None {
			c.errorf(at, "none cannot be used as an alternative, because it would accept every request")
			continue
		}
		// An alternative without its own secrets uses the route's. It may skip those that it
		// cannot decode, because they may be meant for another alternative. If it has its
		// own secrets, all of them must be valid.
		a = append(a, c.scheme(at, &s.Any[i], len(s.Any[i].Secrets) == 0))
	}
	if len(c.errs) > before {
		return a
	}
	// Each secret must be usable by at least one alternative.
	secrets, err := c.secrets(s)()
	if !c.check(field+".secrets", err) {
		return a
	}
	for i, text := range secrets {
		if err := a.checkSecret(text); err != nil {
			c.errorf(field+".secrets", "secret %d of %d: %s", i+1, len(secrets), err)
		}
	}
	return a
}

func (a anyScheme) precheck(h http.Header) error {
	return a.first(func(s scheme) error { return s.precheck(h) })
}

func (a anyScheme) verify(ctx context.Context, r *request) error {
	return a.first(func(s scheme) error { return s.verify(ctx, r) })
}

// first returns nil as soon as try succeeds for one of the alternative schemes. If all fail,
// it returns the error with the highest Kind, which is the most informative. For example, a
// wrong signature is reported in preference to a missing one.
func (a anyScheme) first(try func(scheme) error) error {
	var best error
	for _, s := range a {
		err := try(s)
		if err == nil {
			return nil
		}
		if best == nil || errorKind(err) > errorKind(best) {
			best = err
		}
	}
	return best
}

// errorKind returns the Kind of err. A higher Kind means that verification got further.
func errorKind(err error) Kind {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Kind
	}
	return Malformed
}

func (a anyScheme) checksTimestamp() bool {
	for _, s := range a {
		if s.checksTimestamp() {
			return true
		}
	}
	return false
}

func (a anyScheme) checkSecret(secret string) error {
	if strings.TrimSpace(secret) == "" {
		return errBlank
	}
	var all []error
	for _, s := range a {
		err := s.checkSecret(secret)
		if err == nil {
			return nil
		}
		if !slices.ContainsFunc(all, func(seen error) bool { return seen.Error() == err.Error() }) {
			all = append(all, err)
		}
	}
	return errors.Join(all...)
}
