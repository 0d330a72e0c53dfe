package verify

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// SpecErrors lists all errors in the Specs passed to Compile.
type SpecErrors []SpecError

// A SpecError describes one invalid field of a Spec.
type SpecError struct {
	Field string // path such as "[0].format"
	Msg   string // never contains a secret
}

func (errs SpecErrors) Error() string {
	lines := make([]string, len(errs))
	for i, f := range errs {
		lines[i] = f.Field + ": " + f.Msg
	}
	return strings.Join(lines, "\n")
}

// Unverified reports whether specs explicitly turn verification off.
func Unverified(specs []Spec) bool { return len(specs) == 1 && specs[0].None }

// Compile validates specs and returns a Verifier for them. It also checks that the secrets
// are present and can be decoded. Any error is of type SpecErrors. If Unverified(specs) is
// true, Compile returns nil, nil.
func Compile(specs []Spec, o Options) (*Verifier, error) {
	if Unverified(specs) {
		return nil, nil
	}
	c := &compiler{o: o, fetch: o.Keys.forRoute(o.Route, o.Transport)}
	v := &Verifier{specs: specs, options: o}
	for i := range specs {
		v.schemes = append(v.schemes, c.scheme(fmt.Sprintf("[%d]", i), &specs[i], false))
	}
	if len(specs) == 0 {
		c.errorf("", "no signature scheme is set; add one, or set none: true to turn verification off")
	}
	if len(c.errs) > 0 {
		return nil, c.errs
	}
	return v, nil
}

type compiler struct {
	o     Options
	fetch *fetcher
	errs  SpecErrors
}

func (c *compiler) errorf(field string, format string, args ...any) {
	c.errs = append(c.errs, SpecError{field, fmt.Sprintf(format, args...)})
}

// check records err, if any, and reports whether it was nil.
func (c *compiler) check(field string, err error) bool {
	if err != nil {
		c.errorf(field, "%s", err)
	}
	return err == nil
}

// scheme compiles one spec. It returns nil only after recording an error. alternative is
// true if the spec is in an "any" list and shares the route's secrets with the other
// entries. The scheme then skips secrets that it cannot decode.
func (c *compiler) scheme(field string, s *Spec, alternative bool) scheme {
	schemeNames := s.schemeNames()
	if len(schemeNames) != 1 {
		found := cmp.Or(strings.Join(schemeNames, ", "), "none")
		c.errorf(field, "set exactly one of hmac, token, basic or http (a provider file also allows hash, ed25519, ecdsa, rsa, jwt and any); found %s", found)
		return nil
	}
	for _, name := range s.unsupportedSettings(schemeNames[0]) {
		c.errorf(field+"."+name, "cannot be used with %s", schemeNames[0])
	}
	switch schemeNames[0] {
	case "none":
		c.errorf(field, "none cannot be combined with other schemes")
	case "any":
		return c.alternatives(field, s)
	case "token", "basic":
		return c.shared(field, s, alternative)
	case "http":
		return c.external(field, s)
	case "jwt":
		return c.jwt(field, s, alternative)
	default:
		return c.signed(field, s, schemeNames[0], alternative)
	}
	return nil
}

// schemeNames returns the sorted names of the schemes that s selects.
func (s *Spec) schemeNames() []string {
	var schemeNames []string
	for schemeName, set := range map[string]bool{
		"none": s.None, "hmac": s.HMAC != "", "hash": s.Hash != "", "ed25519": s.Ed25519, "ecdsa": s.ECDSA != "",
		"rsa": s.RSA != "", "jwt": s.JWT != "", "token": s.Token, "basic": s.Basic, "http": s.HTTP != "",
		"any": len(s.Any) > 0,
	} {
		if set {
			schemeNames = append(schemeNames, schemeName)
		}
	}
	slices.Sort(schemeNames)
	return schemeNames
}

func (c *compiler) secrets(s *Spec) Secrets { return c.o.secretsOf(s) }

// secretsOf returns the source of a spec's secrets.
func (o *Options) secretsOf(s *Spec) Secrets {
	if len(s.Secrets) > 0 {
		own := slices.Clone(s.Secrets)
		return func() ([]string, error) { return own, nil }
	}
	if o.Secrets != nil {
		return o.Secrets
	}
	return func() ([]string, error) { return nil, nil }
}

// signed compiles an hmac, hash, ed25519, ecdsa or rsa scheme. These all verify a signature
// over text that is built from the request.
func (c *compiler) signed(field string, s *Spec, schemeName string, alternative bool) scheme {
	out := &signedScheme{lower: s.Lowercase, fields: s.Fields, headers: s.Headers, jsonInForm: s.JSONInForm, each: s.Each, absent: s.ForbiddenHeaders, params: c.o.Params}
	out.self = Scheme{s, out, &c.o}
	before := len(c.errs)
	cryptography, size, err := c.engine(s, schemeName, alternative)
	if err != nil {
		c.errorf(field+"."+schemeName, "%s", err)
		return out
	}
	out.engine = cryptography
	if out.location, err = oneLocation(s.Header, "", s.JSON, s.Form, s.Query); c.check(field, err) && out.location.kind == "" {
		c.errorf(field, "set header, json, form or query to locate the signature")
	}
	out.format, err = parseFormat(s.Format, s.List, size)
	c.check(field+".format", err)
	out.envelope, err = compileEnvelope(s)
	c.check(field+".envelope", err)
	text := s.Signed
	if text == "" {
		text = "{body}"
	}
	out.text, err = parseTemplate(text)
	c.check(field+".signed", err)
	if s.Time != nil {
		out.time, err = compileTime(s.Time)
		c.check(field, err)
	}
	out.bodyHash, err = compileBodyHash(s.BodyHash)
	c.check(field, err)
	if s.Fields != nil {
		c.check(field, s.Fields.check())
	}
	out.pinned, err = compileEquals(s.Equals, c.o.Params)
	c.check(field, err)
	out.patterns, err = compilePatterns(s.Patterns, s.Fields)
	c.check(field, err)
	if len(c.errs) > before {
		return out
	}
	if out.text.uses["url"] {
		out.url, err = compileURL(c.o.PublicURL, s.Port, s.Decode)
		c.check(field, err)
	}
	c.check(field, checkCovered(s, out.text))
	c.check(field, out.validate(schemeName == "hash", s))
	c.check(field+".secrets", out.ready())
	return out
}

// validate checks that the scheme's settings are consistent with each other.
func (ss *signedScheme) validate(plain bool, s *Spec) error {
	inFormat, inText := ss.format.carriesTime(), ss.text.uses["time"]
	signsTime := inFormat || inText
	adjustsURL := s.Port != "" || s.Decode != ""
	switch {
	case signsTime && ss.time == nil:
		return errNoTime
	case ss.time != nil && ss.time.location.kind == "" && !inFormat:
		return errors.New("time: set header, json, form or query, or add {time} to format")
	case ss.time != nil && ss.time.location.kind != "" && inFormat:
		return errors.New("time: cannot have its own location when format contains {time}")
	case ss.text.uses["fields"] && ss.fields == nil:
		return errors.New("signed contains {fields}, but fields is not set")
	case ss.text.uses["secret"] && !plain && s.HMAC == "":
		return errors.New("{secret} can only be used with hash or hmac")
	case plain && !ss.text.uses["secret"]:
		return errors.New("hash: signed must contain {secret}; otherwise anyone could compute the signature")
	case ss.fields != nil && !ss.text.uses["fields"]:
		return errors.New("fields: requires {fields} in signed")
	case adjustsURL && ss.url == nil:
		return errors.New("port and decode require {url} in signed, because they apply to the signed URL")
	case ss.each != "" && ss.location.kind != "json":
		return errors.New("each: requires json to locate each item's signature")
	}
	for _, seg := range ss.text.segments {
		for _, p := range append(seg.group, seg) {
			if p.kind == "param" && ss.params[p.arg] == "" {
				return fmt.Errorf("params.%s: is required by the signature scheme", p.arg)
			}
		}
	}
	return nil
}

// engine returns the part of the scheme that does the cryptography, and the size of a
// signature in bytes (0 if it varies).
func (c *compiler) engine(s *Spec, schemeName string, lenient bool) (engine, int, error) {
	if schemeName != "hmac" && schemeName != "hash" {
		return c.publicKey(s, schemeName, lenient)
	}
	h, err := newHash(s.HMAC + s.Hash)
	if err != nil {
		return nil, 0, err
	}
	decode, err := hmacKey(s.Encoding)
	if err != nil {
		return nil, 0, err
	}
	return &keyedHash{h, schemeName == "hash", &keyring[*hashKey]{source: c.secrets(s), decode: hashKeyOf(decode), lenient: lenient}}, h().Size(), nil
}

// supportedSettings returns the settings that a scheme uses. Any other setting is an error,
// because the user would wrongly assume that it is enforced.
func supportedSettings(schemeName string) []string {
	location := []string{"header", "forbidden_headers", "json", "form", "query", "format", "json_in_form", "secrets"}
	switch schemeName {
	case "hmac", "hash", "ed25519", "ecdsa", "rsa":
		fields := append(location, "list", "envelope", "headers", "signed", "lowercase", "fields", "each", "body_hash", "time", "equals", "patterns", "port", "decode", "encoding")
		if schemeName == "rsa" || schemeName == "ecdsa" {
			fields = append(fields, "keys")
		}
		return fields
	case "token":
		return location
	case "basic":
		return []string{"forbidden_headers", "secrets"}
	case "jwt":
		return []string{"header", "json", "format", "encoding", "secrets", "keys", "claims"}
	}
	return nil
}

// unsupportedSettings returns the settings in s that the named scheme does not use.
func (s *Spec) unsupportedSettings(schemeName string) (names []string) {
	v, known := reflect.ValueOf(*s), supportedSettings(schemeName)
	for i := range v.NumField() {
		name := v.Type().Field(i).Tag.Get("yaml")
		if name != schemeName && !v.Field(i).IsZero() && !slices.Contains(known, name) {
			names = append(names, name)
		}
	}
	return names
}
