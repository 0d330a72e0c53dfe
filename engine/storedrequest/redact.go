package storedrequest

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"oncegate/config"
	"oncegate/delivery"
	"oncegate/delivery/phpvars"
	"oncegate/verify"
	"oncegate/verify/explain"
)

// credentials are header lines that no request keeps when its claim is done.
var credentials = []string{"Authorization", "Proxy-Authorization", "Cookie"}

// secretHeader reports whether a header is a credential, or one that the route
// redacts, in any spelling that PHP can't tell from it.
func secretHeader(r *config.Route, name string) bool {
	same := func(other string) bool { return phpvars.SameHeader(name, other) }
	return slices.ContainsFunc(credentials, same) || slices.ContainsFunc(r.Redact, same)
}

// KeepDone returns what a route keeps of a request when its claim is done; nil
// for nothing. Until then a request that is kept at all is whole, or it could not
// be sent.
func KeepDone(r *config.Route) func([]byte) []byte {
	var whole bool
	switch r.Record {
	case "full":
		whole = true
	case "headers":
	default:
		return nil
	}
	return func(kept []byte) []byte {
		k, body, err := readKept(kept)
		if err != nil {
			return nil // ours can always be read
		}
		k.Partial = !whole
		if k.Partial {
			body = nil
		}
		d := &delivery.Delivery{Target: k.Target, Header: k.Header, Body: body}
		r.Verifier.Redact(d)
		maps.DeleteFunc(d.Header, func(name string, _ []string) bool { return secretHeader(r, name) })
		k.Target, k.Header, k.Peer = d.Target, d.Header, ""
		return k.write(d.Body)
	}
}

const redactedText = "[redacted]"

// Redacted returns a kept request as an operator may see it: without what the routes of its
// scope take for secret, without its signatures, with which it could be sent again, and
// without the headers and query fields that are named as credentials are.
func Redacted(routes []*config.Route, kept []byte) (*delivery.Delivery, error) {
	if len(routes) == 0 {
		return nil, errors.New("no route has its scope any more, so nothing says what in it is secret")
	}
	k, body, err := readKept(kept)
	if err != nil {
		return nil, errors.New("it can't be read")
	}
	d := &delivery.Delivery{Method: k.Method, Target: k.Target, Host: k.Host, Header: k.Header, Body: body, Arrived: time.Now()}
	var signatures []string
	for _, r := range routes {
		signatures = append(signatures, signaturesOf(r.Verifier, d)...)
	}
	for _, r := range routes {
		r.Verifier.Redact(d)
	}
	for name := range d.Header {
		secret := func(r *config.Route) bool {
			return secretHeader(r, name) || r.Verifier != nil && signedIn(r.Verifier.Schemes(), name)
		}
		if namedSecret(name) || slices.ContainsFunc(routes, secret) {
			d.Header[name] = []string{redactedText}
		}
	}
	d.Target, d.Body = string(Conceal([]byte(redactQuery(d.Target)), signatures)), Conceal(d.Body, signatures)
	return d, nil
}

// signaturesOf finds a delivery's signatures, as they may be spelled in a query or a body.
func signaturesOf(v *verify.Verifier, d *delivery.Delivery) (spellings []string) {
	offline, err := v.Offline()
	if err != nil || offline == nil { // none, for it was compiled before
		return nil
	}
	for _, check := range explain.Verify(context.Background(), offline, d).Checks {
		for _, given := range check.Given {
			if len(given) >= minSecret {
				spellings = append(spellings, given, url.QueryEscape(given), strings.ReplaceAll(given, "/", `\/`))
			}
		}
	}
	return spellings
}

func signedIn(schemes []verify.Scheme, header string) bool {
	same := func(name string) bool { return phpvars.SameHeader(name, header) }
	return slices.ContainsFunc(schemes, func(s verify.Scheme) bool {
		return slices.ContainsFunc(s.Spec.Header, same) || signedIn(s.Alternatives(), header)
	})
}

// namedSecret catches what the app checks and oncegate was not told of.
func namedSecret(name string) bool {
	name = strings.ToLower(name)
	return slices.ContainsFunc([]string{"auth", "cookie", "credential", "hash", "hmac", "jwt", "key", "pass", "secret", "sig", "token"},
		func(word string) bool { return strings.Contains(name, word) })
}

func redactQuery(target string) string {
	path, query, found := strings.Cut(target, "?")
	if !found {
		return target
	}
	fields := strings.Split(query, "&")
	for i, field := range fields {
		name, _, _ := strings.Cut(field, "=")
		if plain, err := url.QueryUnescape(name); err != nil || namedSecret(plain) {
			fields[i] = name + "=" + redactedText
		}
	}
	return path + "?" + strings.Join(fields, "&")
}

// A secret is looked for in a text if its length, in bytes, lies between these.
const (
	minSecret = 8
	MaxSecret = 4 << 10
)

// Secrets returns what of a request must not be kept, should the app have put it
// into its answer: credentials, and what the route redacts.
func Secrets(r *config.Route, header http.Header) (secrets []string) {
	secrets = r.Verifier.Tokens()
	for name, values := range header {
		if !secretHeader(r, name) {
			continue
		}
		for _, value := range values {
			secrets = append(secrets, value)
			// Without its scheme, and cookie by cookie.
			if _, alone, ok := strings.Cut(value, " "); ok {
				secrets = append(secrets, alone)
			}
			for pair := range strings.SplitSeq(value, ";") {
				if _, alone, ok := strings.Cut(pair, "="); ok {
					secrets = append(secrets, alone)
				}
			}
		}
	}
	return slices.DeleteFunc(secrets, func(s string) bool { return len(s) < minSecret || len(s) > MaxSecret })
}

// Conceal replaces secrets in a text, as far as they stand there as they came.
func Conceal(text []byte, secrets []string) []byte {
	for _, s := range secrets {
		text = bytes.ReplaceAll(text, []byte(s), []byte(redactedText))
	}
	return text
}
