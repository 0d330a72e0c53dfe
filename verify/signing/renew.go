package signing

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/go-jose/go-jose/v4"

	"oncegate/delivery/phpvars"
	"oncegate/verify"
)

// renew signs as the sender did: by the same alternatives, with the same secrets. The app may
// know but one of the route's, or tell its accounts apart by them. Where none of them has
// signed the delivery as it is now, the first does.
func (s *signing) renew(scheme verify.Scheme) error {
	renewals := s.renewals(scheme) // all, before one of them changes the time
	if len(renewals) == 0 {
		return s.by(scheme)
	}
	for _, renew := range renewals {
		if err := renew(); err != nil {
			return err
		}
	}
	return nil
}

// renewals returns what is to be done for each scheme that holds by a shared secret. It asks
// nobody for keys.
func (s *signing) renewals(scheme verify.Scheme) (all []func() error) {
	switch spec := scheme.Spec; {
	case len(spec.Any) > 0:
		for _, one := range scheme.Alternatives() {
			all = append(all, s.renewals(one)...)
		}
	case spec.Token, spec.Basic:
		if scheme.Watch(context.Background(), s.d, nil) == nil {
			all = append(all, func() error { return nil })
		}
	case len(spec.Header) == 0, spec.Keys != nil, isPublic(spec):
	case spec.JWT != "":
		if signer, ok := s.tokenSigner(scheme); ok {
			all = append(all, func() error { return s.byToken(signer) })
		}
	case spec.HMAC+spec.Hash != "":
		_ = scheme.Watch(context.Background(), s.d, func(c verify.Comparison) { // which may find it too old
			if secrets := signersOf(&c); len(secrets) > 0 {
				all = append(all, func() error { return s.renewText(&c, secrets) })
			}
		})
	}
	return all
}

// withSecret returns a scheme that signs with this secret.
func withSecret(scheme verify.Scheme, secret string) verify.Scheme {
	scheme.Spec = new(*scheme.Spec)
	scheme.Spec.Secrets = []string{secret}
	return scheme
}

// signersOf returns the secret of each signature that fits, by the signature's text.
func signersOf(c *verify.Comparison) map[string]string {
	secrets, err := c.Scheme.Secrets()
	if !c.Fits || err != nil {
		return nil
	}
	signers := map[string]string{}
	for _, secret := range secrets {
		sum, err := Sum(c.Scheme, secret, c.Message.Write)
		if err != nil {
			continue
		}
		own := Encode(c.Scheme.Spec, sum)
		for _, given := range c.Given {
			if unpadded := given[:min(len(given), len(own))]; strings.EqualFold(unpadded, own) {
				signers[unpadded] = secret
			}
		}
	}
	return signers
}

// renewText replaces time and signatures where they stand, and leaves the rest of their lines
// as the sender wrote it: apps read key IDs there, and count commas.
func (s *signing) renewText(c *verify.Comparison, secrets map[string]string) error {
	spec := c.Scheme.Spec
	if spec.Time == nil {
		return nil
	}
	place := *spec.Time
	if place.Unit == "auto" && len(c.Time) < len(timeText("ms", s.now)) {
		place.Unit = "s"
	}
	at, err := s.signTime(&place)
	if err != nil {
		return err
	}
	var pairs []string
	for old, secret := range secrets {
		if spec.Envelope != nil { // which holds one
			return s.byText(withSecret(c.Scheme, secret))
		}
		sum, err := Sum(c.Scheme, secret, c.Message.At(at).Write)
		if err != nil {
			return err
		}
		pairs = append(pairs, old, Encode(spec, sum))
	}
	replacer := strings.NewReplacer(append(pairs, c.Time, at)...)
	for name, lines := range s.d.Header {
		if carriesSignature(spec, name) {
			lines = slices.Clone(lines)
			for i := range lines {
				lines[i] = replacer.Replace(lines[i])
			}
			s.d.Header[name], s.set[name] = lines, lines
		}
	}
	return nil
}

func carriesSignature(spec *verify.Spec, name string) bool {
	return slices.ContainsFunc(spec.Header, func(pattern string) bool {
		if prefix, wild := strings.CutSuffix(pattern, "*"); wild {
			return phpvars.SameHeader(name[:min(len(name), len(prefix))], prefix)
		}
		return phpvars.SameHeader(name, pattern)
	})
}

// sentToken returns the JSON Web Token in the delivery's header.
func (s *signing) sentToken(spec *verify.Spec) (*jose.JSONWebSignature, error) {
	line := s.d.Header.Get(spec.Header[0])
	line = line[min(len(line), len(strings.TrimSuffix(spec.Format, "{jwt}"))):]
	return jose.ParseSignedCompact(line, []jose.SignatureAlgorithm{jose.SignatureAlgorithm(spec.JWT)})
}

// tokenSigner returns the scheme with the secret that has signed the delivery's token.
func (s *signing) tokenSigner(scheme verify.Scheme) (signer verify.Scheme, ok bool) {
	token, unreadable := s.sentToken(scheme.Spec)
	secrets, err := scheme.Secrets()
	if unreadable != nil || err != nil {
		return scheme, false
	}
	for _, secret := range secrets {
		signer = withSecret(scheme, secret)
		if key, err := tokenKey(signer); err == nil {
			if _, err := token.Verify(key); err == nil {
				return signer, true
			}
		}
	}
	return scheme, false
}

// sentClaims returns what the delivery's token says, such as whose account it is about; nothing
// for a sample.
func (s *signing) sentClaims(spec *verify.Spec) (claims map[string]any) {
	if token, err := s.sentToken(spec); err == nil && !s.marks {
		dec := json.NewDecoder(bytes.NewReader(token.UnsafePayloadWithoutVerification())) // it was, when it came
		dec.UseNumber()
		if dec.Decode(&claims) == nil && claims != nil {
			return claims
		}
	}
	return map[string]any{}
}
