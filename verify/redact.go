package verify

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"encoding/json/jsontext"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"oncegate/delivery"
)

// minRedacted is the length from which Redact removes a secret wherever it appears in a
// request. A shorter secret could match ordinary text, so it is removed only from the field
// in which the provider sends it.
const minRedacted = 8

// Redact removes plaintext secrets, such as tokens and passwords, from d so that it can be
// stored. The caller must also remove the headers listed by Credentials.
func (v *Verifier) Redact(d *delivery.Delivery) {
	if v == nil {
		return
	}
	for _, s := range tokens(v.schemes) {
		s.put(d, "")
	}
	for _, text := range v.plaintextSecrets() {
		erase(d, text)
	}
	for _, name := range v.Credentials() {
		for _, text := range d.Header[name] {
			erase(d, text)
			if _, alone, ok := strings.Cut(text, " "); ok {
				erase(d, alone)
			}
		}
	}
}

// Secrets returns the current secrets of all schemes, so that the caller can conceal them. It omits
// those that cannot be loaded, and may repeat others.
func (v *Verifier) Secrets() []string {
	if v == nil {
		return nil
	}
	texts := specSecrets(v.specs)
	if v.options.Secrets != nil {
		shared, _ := v.options.Secrets()
		texts = append(texts, shared...)
	}
	return texts
}

func specSecrets(specs []Spec) (texts []string) {
	for i := range specs {
		texts = slices.Concat(texts, specs[i].Secrets, specSecrets(specs[i].Any))
	}
	return texts
}

// plaintextSecrets returns the secrets that senders transmit in plaintext.
func (v *Verifier) plaintextSecrets() (texts []string) {
	for _, s := range tokens(v.schemes) {
		if raw, err := s.secrets.source(); err == nil { // skip secrets that cannot be loaded
			texts = append(texts, raw...)
		}
	}
	return texts
}

// Restore puts the route's first secret back into the query or body field that Redact
// cleared, so that the app accepts a stored request. It also replaces an outdated token in
// the query.
func (v *Verifier) Restore(d *delivery.Delivery) {
	if v == nil {
		return
	}
	for _, s := range tokens(v.schemes) {
		text, err := s.location.one(&scope{r: &request{Delivery: d}, jsonInForm: s.jsonInForm})
		unreadable := text == "" && err != nil
		replace := unreadable || s.location.kind == "query"
		if raw, err := s.secrets.source(); replace && err == nil && len(raw) > 0 {
			s.put(d, s.before+raw[0]+s.after)
		}
	}
}

// HasTokens reports whether d contains every plaintext secret that v expects in the query or
// body. It checks only that the fields have a value, not that the value is correct.
func (v *Verifier) HasTokens(d *delivery.Delivery) bool {
	if v == nil {
		return true
	}
	for _, s := range v.schemes {
		if !hasToken(s, d) {
			return false
		}
	}
	return true
}

func hasToken(s scheme, d *delivery.Delivery) bool {
	switch s := s.(type) {
	case *sharedSecret:
		_, err := s.location.one(&scope{r: &request{Delivery: d}, jsonInForm: s.jsonInForm})
		return s.location.kind == "header" || err == nil
	case anyScheme:
		for _, one := range s {
			if hasToken(one, d) {
				return true
			}
		}
		return false
	}
	return true
}

// tokens returns the token and Basic schemes, including alternatives.
func tokens(schemes []scheme) (all []*sharedSecret) {
	for _, s := range schemes {
		switch s := s.(type) {
		case *sharedSecret:
			all = append(all, s)
		case anyScheme:
			all = append(all, tokens(s)...)
		}
	}
	return all
}

// put replaces the token in d's query or body with text, if the field exists.
func (s *sharedSecret) put(d *delivery.Delivery, text string) {
	switch at := s.location; at.kind {
	case "query":
		if path, query, ok := strings.Cut(d.Target, "?"); ok {
			d.Target = path + "?" + putField(query, at.arg, text)
		}
	case "form":
		d.Body = putForm(d, at.arg, text)
	case "json":
		if s.jsonInForm != "" {
			d.Body = putForm(d, s.jsonInForm, "") // clear the whole field that contains the JSON
			return
		}
		d.Body = putJSON(d.Body, at.arg, text)
	}
}

func putForm(d *delivery.Delivery, name, text string) []byte {
	for _, line := range delivery.HeaderLines(d.Header, "Content-Type") {
		if delivery.PHPMediaType(line) == "application/x-www-form-urlencoded" {
			return []byte(putField(string(d.Body), name, text))
		}
	}
	fields, err := (&request{Delivery: d}).formFields()
	if err != nil || text != "" {
		return d.Body
	}
	body := d.Body
	for _, f := range fields {
		if f.Value != "" && sameField(f.Name, name) {
			body = bytes.ReplaceAll(body, []byte(f.Value), nil) // multipart values are not encoded
		}
	}
	return body
}

// putField replaces the value of the named field in a URL-encoded string.
func putField(encoded, name, text string) string {
	pairs := strings.Split(encoded, "&")
	for i, pair := range pairs {
		is, _, _ := strings.Cut(pair, "=")
		if plain, err := url.QueryUnescape(is); err == nil && sameField(plain, name) {
			pairs[i] = is + "=" + url.QueryEscape(text)
		}
	}
	return strings.Join(pairs, "&")
}

func sameField(a, b string) bool {
	return a == b || delivery.NamesOverlap(delivery.PHPName(a), delivery.PHPName(b))
}

// putJSON replaces the value at pointer with the string text. Invalid JSON is copied
// unchanged.
func putJSON(body []byte, pointer, text string) []byte {
	quoted, err := json.Marshal(text)
	if err != nil {
		return body
	}
	if pointer == "#" {
		return quoted
	}
	dec := jsontext.NewDecoder(bytes.NewReader(body), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	var out []byte
	from := 0
	for {
		switch dec.PeekKind() {
		case 0:
			return append(out, body[from:]...)
		case '{', '[', '}', ']':
			if _, err := dec.ReadToken(); err != nil {
				return append(out, body[from:]...)
			}
			continue
		}
		value, err := dec.ReadValue()
		if err != nil {
			return append(out, body[from:]...)
		}
		kind, n := dec.StackIndex(dec.StackDepth())
		isName := kind == '{' && n%2 == 1
		if isName || string(dec.StackPointer()) != pointer {
			continue
		}
		end := int(dec.InputOffset())
		out = append(append(out, body[from:end-len(value)]...), quoted...)
		from = end
	}
}

// erase removes text and its common encodings from d's target, body and headers.
func erase(d *delivery.Delivery, text string) {
	if len(text) < minRedacted {
		return
	}
	quoted, err := json.Marshal(text)
	if err != nil {
		quoted = []byte(`""`)
	}
	inner := string(quoted[1 : len(quoted)-1])
	pairs := []string{}
	for _, form := range []string{
		text, url.QueryEscape(text), url.PathEscape(text), strings.ReplaceAll(url.QueryEscape(text), "+", "%20"),
		inner, strings.ReplaceAll(inner, "/", `\/`), base64.StdEncoding.EncodeToString([]byte(text)),
	} {
		pairs = append(pairs, form, "")
	}
	out := strings.NewReplacer(pairs...)
	d.Target = out.Replace(d.Target)
	d.Body = []byte(out.Replace(string(d.Body)))
	header := make(http.Header, len(d.Header))
	for name, values := range d.Header {
		for _, value := range values {
			header[name] = append(header[name], out.Replace(value))
		}
	}
	d.Header = header
}

// Credentials returns the names of headers that carry a reusable credential, such as a
// token, password or JWT. Callers must remove these headers before storing a delivery,
// because anyone who reads them could forge deliveries.
func (v *Verifier) Credentials() []string {
	if v == nil {
		return nil
	}
	return credentials(v.schemes)
}

func credentials(schemes []scheme) (names []string) {
	for _, s := range schemes {
		var at location
		switch s := s.(type) {
		case *sharedSecret:
			at = s.location
		case *jwtScheme:
			at = s.location
		case *signedScheme:
			if s.signsOnlySecret() {
				at = s.location
			}
		case anyScheme:
			names = append(names, credentials(s)...)
		}
		if at.kind == "header" && !slices.Contains(names, at.arg) {
			names = append(names, at.arg)
		}
	}
	return names
}
