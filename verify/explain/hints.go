package explain

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json/jsontext"
	"slices"
	"strings"

	"oncegate/delivery"
	"oncegate/verify"
)

// Hints suggests why d fails verification. It corrects common mistakes one at a time and
// reports the corrections that make the signature match. Hints never contain a secret or the
// body.
func Hints(ctx context.Context, v *verify.Verifier, d *delivery.Delivery) []string {
	if v == nil || v.Verify(ctx, d) == nil {
		return nil
	}
	_, options := v.Source()
	var hints []string
	for _, try := range bodyFixes {
		if body := try.change(d.Body); !bytes.Equal(body, d.Body) && passesWithBody(ctx, v, d, body) {
			hints = append(hints, try.hint)
			break // any other match would produce the same body
		}
	}
	for _, encoding := range []string{"text", "hex", "base64", "whsec"} {
		if passesWith(ctx, v, d, func(s *verify.Spec) { s.Encoding = encoding }, options) {
			hints = append(hints, "the signature matches if the secret is read as "+encoding+": set encoding: "+encoding)
		}
	}
	if len(hints) == 0 && passesWith(ctx, v, d, signSorted, options) {
		hints = append(hints, "the signature matches if the JSON members are sorted by name: replace {body} with {sorted_json} in signed")
	}
	o := options
	o.Secrets = trimmed(options.Secrets)
	if passesWith(ctx, v, d, nil, o) {
		hints = append(hints, "the signature matches without the whitespace around the secret: remove it")
	}
	return append(hints, urlHints(ctx, v, d)...)
}

func signSorted(s *verify.Spec) {
	s.Signed = strings.ReplaceAll(cmp.Or(s.Signed, "{body}"), "{body}", "{sorted_json}")
}

// urlHints returns a hint for each variant of the URL with which d's signature would match,
// such as http instead of https, or an added trailing slash.
func urlHints(ctx context.Context, v *verify.Verifier, d *delivery.Delivery) (hints []string) {
	_, options := v.Source()
	for _, public := range urls(options.PublicURL, d.Host) {
		o := options
		o.PublicURL = public
		if passesWith(ctx, v, d, nil, o) {
			hints = append(hints, "the signature matches for "+public+": set public_url to the URL registered with the provider")
		}
	}
	if options.PublicURL == "" {
		return hints // no URL is signed
	}
	path, query := d.RawPath(), ""
	if d.RawQuery() != "" {
		query = "?" + d.RawQuery()
	}
	for _, try := range []struct{ target, hint string }{
		{path + "/" + query, "with a trailing slash"},
		{strings.TrimSuffix(path, "/") + query, "without the trailing slash"},
		{path, "without the query"},
	} {
		c := *d
		c.Target = try.target
		if c.Target != d.Target && v.Verify(ctx, &c) == nil {
			hints = append(hints, "the signature matches for the URL "+try.hint+": the URL registered with the provider differs from the one received")
		}
	}
	return hints
}

// bodyFixes undo common changes that proxies and capture tools make to a body.
var bodyFixes = []struct {
	hint   string
	change func([]byte) []byte
}{
	{"the signature matches without the newline at the end of the body: it was added after signing", func(b []byte) []byte {
		return bytes.TrimRight(b, "\r\n")
	}},
	{"the signature matches with a newline at the end of the body: it was removed after signing", func(b []byte) []byte {
		return append(slices.Clone(b), '\n')
	}},
	{"the signature matches with CRLF line endings: they were changed after signing", func(b []byte) []byte {
		return bytes.ReplaceAll(bytes.ReplaceAll(b, []byte("\r\n"), []byte("\n")), []byte("\n"), []byte("\r\n"))
	}},
	{"the signature matches with LF line endings: they were changed after signing", func(b []byte) []byte {
		return bytes.ReplaceAll(b, []byte("\r\n"), []byte("\n"))
	}},
	{"the signature matches without the byte order mark: it was added after signing", func(b []byte) []byte {
		return bytes.TrimPrefix(b, []byte("\xef\xbb\xbf"))
	}},
	{"the signature matches if the JSON has no white space: the body was reformatted after signing", func(b []byte) []byte {
		compact := jsontext.Value(slices.Clone(b))
		if compact.Compact(jsontext.PreserveRawStrings(true), jsontext.AllowDuplicateNames(true)) != nil {
			return b
		}
		return compact
	}},
	{"the signature matches if the JSON is formatted as JavaScript writes it: the body was reformatted after signing", javaScript.rewrite},
	{"the signature matches if the JSON is formatted as PHP writes it: the body was reformatted after signing", php.rewrite},
	{"the signature matches if the JSON is formatted as Python writes it: the body was reformatted after signing", python.rewrite},
	{"the signature matches if the JSON is formatted as Go writes it: the body was reformatted after signing", golang.rewrite},
	{"the signature matches if spaces in the form are written as +: the body was re-encoded after signing", func(b []byte) []byte {
		return rewriteForm(b, "+")
	}},
	{"the signature matches if spaces in the form are written as %20: the body was re-encoded after signing", func(b []byte) []byte {
		return rewriteForm(b, "%20")
	}},
	{"the signature matches if the body is in ISO 8859-1: it was converted to UTF-8 after signing", asLatin1},
	{"the signature matches if the body is in UTF-8: it was converted to ISO 8859-1 after signing", asUTF8},
}

func passesWithBody(ctx context.Context, v *verify.Verifier, d *delivery.Delivery, body []byte) bool {
	c := *d
	c.Body = body
	return v.Verify(ctx, &c) == nil
}

// passesWith reports whether d would pass verification with different settings. It compiles
// a copy of v with the options o, after applying change (if not nil) to every HMAC and hash
// scheme.
func passesWith(ctx context.Context, v *verify.Verifier, d *delivery.Delivery, change func(*verify.Spec), o verify.Options) bool {
	specs, _ := v.Source()
	if change != nil {
		changeAll(specs, change)
	}
	other, err := verify.Compile(specs, o)
	return err == nil && other.Verify(ctx, d) == nil
}

// changeAll applies change to every HMAC or hash scheme, including alternatives.
func changeAll(specs []verify.Spec, change func(*verify.Spec)) {
	for i := range specs {
		specs[i].Any = slices.Clone(specs[i].Any)
		changeAll(specs[i].Any, change)
		if specs[i].HMAC != "" || specs[i].Hash != "" {
			change(&specs[i])
		}
	}
}

// trimmed wraps source to trim whitespace from each secret.
func trimmed(source verify.Secrets) verify.Secrets {
	return func() ([]string, error) {
		if source == nil {
			return nil, nil // Compile will report the missing secret
		}
		texts, err := source()
		texts = slices.Clone(texts)
		for i := range texts {
			texts[i] = strings.TrimSpace(texts[i])
		}
		return texts, err
	}
}

// urls returns other likely values of public_url.
func urls(public, host string) []string {
	var all []string
	for _, scheme := range []string{"https://", "http://"} {
		for _, h := range []string{host, strings.TrimPrefix(strings.TrimPrefix(public, "https://"), "http://")} {
			if url := scheme + h; h != "" && url != public && !slices.Contains(all, url) {
				all = append(all, url)
			}
		}
	}
	return all
}
