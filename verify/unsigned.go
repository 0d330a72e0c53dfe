package verify

import (
	"bytes"
	"errors"
	"net/http"
	"slices"
	"strings"

	"oncegate/delivery"
	"oncegate/delivery/phpvars"
)

// Unsigned reports whether a delivery has nothing at any place where one of the
// schemes looks for a signature. That is more than an error of the kind Missing
// says, which a signature without its time gets too. Where it can't be told (the
// body is unreadable, a verifier of one's own decides) a delivery counts as signed.
func (v *Verifier) Unsigned(d *delivery.Delivery) bool {
	return v != nil && !(&request{Delivery: d}).bearsAny(v.specs)
}

// bearsAny reports whether a signature of one of the schemes may be there.
func (r *request) bearsAny(specs []Spec) bool {
	return slices.ContainsFunc(specs, func(s Spec) bool {
		switch {
		case len(s.Any) > 0:
			return r.bearsAny(s.Any)
		case s.Basic:
			return r.bearsHeader("Authorization")
		case len(s.Header) > 0:
			return slices.ContainsFunc(s.Header, r.bearsHeader)
		}
		return r.bearsValue(&s)
	})
}

// bearsHeader reports whether the app would see such a header, be it empty.
func (r *request) bearsHeader(name string) bool {
	name, wild := strings.CutSuffix(name, "*")
	for have := range r.Header {
		if wild {
			have = have[:min(len(have), len(name))]
		}
		if phpvars.SameHeader(have, http.CanonicalHeaderKey(name)) {
			return true
		}
	}
	return false
}

// bearsValue is bearsAny for one scheme whose signature stands in body or target.
func (r *request) bearsValue(s *Spec) bool {
	at, err := onePlace(nil, "", s.JSON, s.Form, s.Query)
	if err != nil || at.kind == "" {
		return true
	}
	if at.kind != "query" && !r.mayBe(s.Form+s.Within != "") {
		return false
	}
	scopes, err := (&signedScheme{within: s.Within, each: s.Each}).scopes(r)
	if err != nil {
		return tells(err) != Missing && !errors.Is(err, errAbsent)
	}
	return slices.ContainsFunc(scopes, func(item *scope) bool {
		_, err := at.lines(item)
		return err == nil || tells(err) != Missing
	})
}

// mayBe reports whether somebody could take the body for a form, or else for JSON.
func (r *request) mayBe(form bool) bool {
	if form {
		return strings.Contains(strings.ToLower(strings.Join(phpvars.HeaderLines(r.Header, "Content-Type"), "")), "form")
	}
	return len(r.Codings()) > 0 || bytes.IndexAny(bytes.TrimLeft(r.Body, "\ufeff \t\r\n"), "{[") == 0
}
