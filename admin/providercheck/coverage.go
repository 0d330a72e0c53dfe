package providercheck

import (
	"context"
	"slices"
	"strings"

	"oncegate/delivery"
	"oncegate/keyextract"
	"oncegate/keyextract/fields"
	"oncegate/verify"
)

// A coverage is the schemes by which a delivery was signed. What they sign is read
// from their text here, and not asked of package verify, which is to be held to it.
type coverage []verify.Spec

// coverage returns the route's schemes, and of alternatives the first that holds.
func (t *Trial) coverage(ctx context.Context, d *delivery.Delivery) coverage {
	if t.Route.Verifier == nil {
		return nil
	}
	specs, options := t.Route.Verifier.Source()
	holds := func(s verify.Spec) bool {
		v, err := verify.Compile([]verify.Spec{s}, options)
		return err == nil && v.Verify(ctx, d) == nil
	}
	for i, s := range specs {
		if first := slices.IndexFunc(s.Any, holds); first >= 0 {
			specs[i] = s.Any[first]
		}
	}
	return specs
}

// body reports whether each byte of the body is signed.
func (c coverage) body() bool {
	return slices.ContainsFunc(c, func(s verify.Spec) bool {
		overText := s.HMAC+s.ECDSA+s.RSA != "" || s.Ed25519
		return overText && s.Signed == "" || names(&s, "body", "crc32", "sha256") || s.BodyHash != nil || s.Claims != nil && s.Claims.BodySHA256 != ""
	})
}

// breaks reports whether an edit of a field must make the signature fail.
func (c coverage) breaks(f fields.Field, edit fields.Edit) bool {
	if f.Part.Header+f.Part.Query == "" && c.body() {
		return true
	}
	return slices.ContainsFunc(c, func(s verify.Spec) bool {
		at := relative(&s, f.Part)
		if carries(&s, at) { // beside a right signature a wrong one may stand
			return edit == fields.Dropped || edit == fields.Altered && !strings.Contains(s.Format, "{any}")
		}
		// What is absent may be signed as what is empty.
		return signs(&s, at) && (edit != fields.Dropped || f.Value != "")
	})
}

// relative returns a place as a scheme names it: from its form field and its item on.
func relative(s *verify.Spec, at keyextract.Part) keyextract.Part {
	switch {
	case at.Form != s.Within:
		at.JSON = ""
	case at.JSON != "":
		at.Form = ""
	}
	if item, ok := strings.CutPrefix(at.JSON, strings.TrimPrefix(s.Each, "#")+"/"); ok && s.Each != "" {
		at.JSON = strings.TrimLeft(item, "0123456789")
	}
	return at
}

// carries reports whether a scheme's signature stands at a place.
func carries(s *verify.Spec, at keyextract.Part) bool {
	if at.Header == "" {
		return at.XML == "" && at.JSON == s.JSON && at.Form == s.Form && at.Query == s.Query && s.JSON+s.Form+s.Query != ""
	}
	return s.Basic && at.Header == "Authorization" || slices.ContainsFunc(s.Header, func(name string) bool {
		return strings.EqualFold(strings.Replace(name, "*", "1", 1), at.Header)
	})
}

// signs reports whether what stands at a place goes into a scheme's signed text.
func signs(s *verify.Spec, at keyextract.Part) bool {
	if t := s.Time; t != nil && names(s, "time") {
		stamp := fields.Name(keyextract.Part{Header: t.Header, Query: t.Query, Form: t.Form, JSON: t.JSON})
		if stamp != "" && strings.EqualFold(stamp, fields.Name(at)) {
			return true
		}
	}
	switch {
	case at.Header != "" && s.Headers != nil:
		return slices.ContainsFunc(s.Headers.Covered, func(name string) bool { return strings.EqualFold(name, at.Header) })
	case at.Header != "":
		return names(s, "header:"+at.Header, "listed:"+at.Header)
	case at.Query != "":
		return names(s, "query:"+at.Query, "query_lower:"+at.Query, "url", "target")
	case at.Form != "":
		return names(s, "form:"+at.Form) || names(s, "fields") && (s.Fields == nil || !slices.Contains(s.Fields.Except, at.Form))
	}
	return names(s, "json:"+at.JSON, "sorted_json") || strings.Contains(s.Signed, "{amount:"+at.JSON+",")
}

// names reports whether a scheme's template holds one of the placeholders.
func names(s *verify.Spec, placeholders ...string) bool {
	text := strings.ToLower(strings.ReplaceAll(s.Signed, "?}", "}"))
	return slices.ContainsFunc(placeholders, func(p string) bool { return strings.Contains(text, "{"+strings.ToLower(p)+"}") })
}
