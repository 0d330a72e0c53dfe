package verify

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"net/url"
	"strings"

	"github.com/go-json-experiment/json/jsontext"

	"oncegate/delivery"
	"oncegate/delivery/phpvars"
)

// A secret shorter than this is taken out where it belongs, and is not looked for
// elsewhere, where it would be a part of other words.
const minRedacted = 8

// Redact takes out of a delivery whatever text is a secret as it is (a token, a
// user and password), wherever it stands, so that the rest may be kept. What
// carries one as a header is named by Credentials, and left to the caller.
func (v *Verifier) Redact(d *delivery.Delivery) {
	if v == nil {
		return
	}
	for _, s := range tokens(v.schemes) {
		s.put(d, "")
	}
	for _, text := range v.Tokens() {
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

// Tokens returns the secrets that arrive as they are.
func (v *Verifier) Tokens() (texts []string) {
	if v == nil {
		return nil
	}
	for _, s := range tokens(v.schemes) {
		if raw, err := s.secrets.source(); err == nil { // else there is nothing to know
			texts = append(texts, raw...)
		}
	}
	return texts
}

// Restore puts a secret back where Redact took it out, for the app.
func (v *Verifier) Restore(d *delivery.Delivery) {
	if v == nil {
		return
	}
	for _, s := range tokens(v.schemes) {
		text, err := s.place.one(&scope{r: &request{Delivery: d}, within: s.within})
		if raw, secret := s.secrets.source(); text == "" && err != nil && secret == nil && len(raw) > 0 {
			s.put(d, s.before+raw[0]+s.after)
		}
	}
}

// Bears reports whether a delivery holds, right or wrong, the secrets that it has
// to hold outside its headers.
func (v *Verifier) Bears(d *delivery.Delivery) bool {
	if v == nil {
		return true
	}
	for _, s := range v.schemes {
		if !bears(s, d) {
			return false
		}
	}
	return true
}

func bears(s scheme, d *delivery.Delivery) bool {
	switch s := s.(type) {
	case *sharedSecret:
		_, err := s.place.one(&scope{r: &request{Delivery: d}, within: s.within})
		return s.place.kind == "header" || err == nil
	case anyScheme:
		for _, one := range s {
			if bears(one, d) {
				return true
			}
		}
		return false
	}
	return true
}

// tokens lists the schemes of secrets that arrive as they are.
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

// put makes text what stands at the scheme's place, where something does.
func (t *sharedSecret) put(d *delivery.Delivery, text string) {
	switch at := t.place; at.kind {
	case "query":
		if path, query, ok := strings.Cut(d.Target, "?"); ok {
			d.Target = path + "?" + putField(query, at.arg, text)
		}
	case "form":
		d.Body = putForm(d, at.arg, text)
	case "json":
		if t.within != "" {
			d.Body = putForm(d, t.within, "") // with all that it holds
			return
		}
		d.Body = putJSON(d.Body, at.arg, text)
	}
}

func putForm(d *delivery.Delivery, name, text string) []byte {
	for _, line := range phpvars.HeaderLines(d.Header, "Content-Type") {
		if phpvars.MediaType(line) == "application/x-www-form-urlencoded" {
			return []byte(putField(string(d.Body), name, text))
		}
	}
	fields, err := (&request{Delivery: d}).formFields()
	if err != nil || text != "" {
		return d.Body
	}
	body := d.Body
	for _, f := range fields {
		if f.value != "" && sameField(f.name, name) {
			body = bytes.ReplaceAll(body, []byte(f.value), nil) // multipart writes it as it is
		}
	}
	return body
}

// putField makes text the value of a field in what is urlencoded.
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
	return a == b || phpvars.Overlap(phpvars.Name(a), phpvars.Name(b))
}

// putJSON makes text the value at a pointer. What is no JSON stays as it is.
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
		if isName := kind == '{' && n%2 == 1; isName || string(dec.StackPointer()) != pointer {
			continue
		}
		end := int(dec.InputOffset())
		out = append(append(out, body[from:end-len(value)]...), quoted...)
		from = end
	}
}

// erase takes a text out, in each form in which it is usually written.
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
