package verify

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"net/http"
	"strings"
)

// A sharedSecret verifies a plaintext token or Basic credentials. It authenticates the
// sender but does not protect the body.
type sharedSecret struct {
	location   location
	before     string // literal text around the token
	after      string
	basic      bool
	jsonInForm string
	absent     forbiddenHeaders
	secrets    *keyring[[sha256.Size]byte]
}

func (c *compiler) shared(field string, s *Spec, lenient bool) scheme {
	out := &sharedSecret{basic: s.Basic, jsonInForm: s.JSONInForm, absent: s.ForbiddenHeaders}
	var err error
	headers := s.Header
	if s.Basic {
		headers = []string{"Authorization"}
	}
	if out.location, err = oneLocation(headers, "", s.JSON, s.Form, s.Query); c.check(field, err) && out.location.kind == "" {
		c.errorf(field, "set header, json, form or query to locate the token")
	}
	if len(headers) > 1 || strings.HasSuffix(out.location.arg, "*") {
		c.errorf(field+".header", "must be one name without *, because a token is read from only one header")
	}
	if s.Format != "" && s.Token {
		var ok bool
		if out.before, out.after, ok = strings.Cut(s.Format, "{token}"); !ok {
			c.errorf(field+".format", "must contain {token}")
		}
	}
	decode := func(text string) (sum [sha256.Size]byte, err error) {
		switch {
		case strings.TrimSpace(text) == "", s.Basic && strings.Trim(text, ": \t\r\n") == "":
			return sum, errBlank
		case s.Basic && !strings.Contains(text, ":"):
			return sum, errors.New(`must have the form "user:password"`)
		}
		return sha256.Sum256([]byte(text)), nil
	}
	out.secrets = &keyring[[sha256.Size]byte]{source: c.secrets(s), decode: decode, lenient: lenient}
	_, err = out.secrets.get()
	c.check(field+".secrets", err)
	return out
}

func (s *sharedSecret) precheck(h http.Header) error {
	if s.location.kind != "header" {
		return nil
	}
	return s.verify(context.Background(), &request{Delivery: headerOnly(h)})
}

func (s *sharedSecret) verify(_ context.Context, r *request) error {
	if err := s.absent.check(r.Header); err != nil {
		return err
	}
	text, err := s.location.one(&scope{r: r, jsonInForm: s.jsonInForm})
	if err != nil {
		return err
	}
	given, err := s.unwrap(text)
	if err != nil {
		return err
	}
	keys, err := s.secrets.get()
	if err != nil {
		return &Error{Kind: Unavailable, Location: locationSecrets, Err: err}
	}
	// Compare fixed-size hashes in constant time, so that timing reveals neither the
	// secret's content nor its length.
	sum, matches := sha256.Sum256([]byte(given)), 0
	for _, key := range keys {
		matches |= subtle.ConstantTimeCompare(sum[:], key[:])
	}
	if matches != 1 {
		return &Error{Kind: Mismatch, Location: s.location.String(), Detail: "does not match the shared secret"}
	}
	return nil
}

// unwrap extracts the secret from Basic credentials or from the configured format.
func (s *sharedSecret) unwrap(text string) (string, error) {
	malformed := &Error{Kind: Malformed, Location: s.location.String(), Detail: "does not have the expected format"}
	if s.basic {
		scheme, rest, _ := strings.Cut(text, " ")
		if !strings.EqualFold(scheme, "Basic") {
			return "", malformed
		}
		pair, err := base64.StdEncoding.DecodeString(strings.TrimSpace(rest))
		if err != nil || !strings.Contains(string(pair), ":") {
			return "", malformed
		}
		return string(pair), nil
	}
	if len(text) < len(s.before)+len(s.after) || !strings.HasPrefix(text, s.before) || !strings.HasSuffix(text, s.after) {
		return "", malformed
	}
	return text[len(s.before) : len(text)-len(s.after)], nil
}

func (s *sharedSecret) checksTimestamp() bool { return false }
func (s *sharedSecret) checkSecret(secret string) error {
	_, err := s.secrets.decode(secret)
	return err
}
