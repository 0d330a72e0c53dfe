package provider

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"oncegate/keyextract"
	"oncegate/verify"
	"oncegate/verify/signing"
)

// signsWholeBody reports whether the signature covers every byte of the body.
func signsWholeBody(specs []verify.Spec) bool {
	for _, s := range specs {
		switch {
		case len(s.Any) > 0:
			for _, alt := range s.Any {
				if !signsWholeBody([]verify.Spec{alt}) {
					return false
				}
			}
			return true
		case s.Claims != nil && s.Claims.BodySHA256 != "", s.BodyHash != nil:
			return true
		case s.HMAC+s.Hash+s.ECDSA+s.RSA != "" || s.Ed25519:
			return s.Signed == "" || strings.Contains(s.Signed, "{body}") || strings.Contains(s.Signed, "{crc32}") || strings.Contains(s.Signed, "{sha256}")
		}
	}
	return false
}

func all(t *testing.T) []*Preset {
	t.Helper()
	presets, err := All()
	if err != nil {
		t.Fatal(err)
	}
	return presets
}

// TestCatalogue tests each preset's key rule and signature scheme on its sample.
func TestCatalogue(t *testing.T) {
	presets := all(t)
	if len(presets) < 140 {
		t.Errorf("got %d presets, want at least 140", len(presets))
	}
	for _, p := range presets {
		t.Run(p.Name, func(t *testing.T) {
			t.Parallel()
			b := newFixture(t, p)
			t.Run("key", b.testKey)
			if b.verifier == nil {
				return
			}
			t.Run("signs and verifies", b.testSigns)
			t.Run("fails closed", b.testFailsClosed)
			t.Run("secret rotation", b.testRotation)
			t.Run("stale timestamp", b.testTime)
			t.Run("mutated body", b.testMutatedBody)
			t.Run("mutated headers", b.testMutatedHeaders)
		})
	}
}

func (b *fixture) testKey(t *testing.T) {
	d := b.sample("")
	key := b.key(d)
	if b.Sample.Key != "" && key != b.Sample.Key {
		t.Errorf("key %q, want %q", key, b.Sample.Key)
	}
	if b.Mode == "enforce" && b.Run != "latest" && key == "" {
		_, err := b.rules.Extract(keyextract.Parse(d))
		t.Errorf("enforced, and the sample has no key: %v", err)
	}
	if b.Sample.Retry != "" && b.key(b.sample(b.Sample.Retry)) != key {
		t.Error("the retry has another key")
	}
	t.Run("empty requests have no key", func(t *testing.T) {
		for _, body := range []string{"{}", "[]", "", `[{}]`, `{"id":null}`} {
			empty := b.sample("")
			empty.Target, empty.Body = "/", []byte(body)
			empty.Header = http.Header{"Content-Type": {"application/json"}}
			if key := b.key(empty); key != "" && !slices.ContainsFunc(b.Key, func(p keyextract.Selector) bool { return p.Digest != "" }) {
				t.Errorf("body %q has the key %q", body, key)
			}
		}
	})
}

func (b *fixture) testSigns(t *testing.T) {
	first := b.sign(t, b.sample(""), now)
	if err := b.verifier.Verify(context.Background(), first); err != nil {
		t.Fatal(err)
	}
	if err := b.verifier.Precheck(first.Header); err != nil {
		t.Errorf("Precheck: %v", err)
	}
	// A retry that is re-signed an hour later must have the same key.
	again := b.sign(t, b.sample(b.Sample.Retry), now.Add(time.Hour))
	if err := b.verifier.Verify(context.Background(), again); err != nil {
		t.Errorf("an hour later: %v", err)
	}
	if b.StableRetries == "yes" && b.key(again) != b.key(first) && !slices.ContainsFunc(b.Key, func(p keyextract.Selector) bool { return p.Digest != "" }) {
		t.Errorf("an hour later the key is %q, before %q", b.key(again), b.key(first))
	}
	t.Run("redirected", func(t *testing.T) {
		if spec := b.Verify[0]; strings.Contains(spec.Signed, "{url}") {
			elsewhere := *first
			elsewhere.Target = "/elsewhere"
			if b.verifier.Verify(context.Background(), &elsewhere) == nil {
				t.Error("the URL is signed, and another one is accepted")
			}
		}
	})
}

func (b *fixture) testFailsClosed(t *testing.T) {
	unsigned := b.sample("")
	unsigned.Arrived = now
	if err := b.verifier.Verify(context.Background(), unsigned); err == nil {
		t.Error("an unsigned delivery is accepted")
	}
	for _, s := range []string{"", "  "} {
		o := verify.Options{PublicURL: "https://shop.example", Secrets: secrets(s), Params: map[string]string{}}
		for name, param := range b.Params {
			o.Params[name] = param.Example
		}
		if b.secret == "api-secret" {
			continue // keys are fetched
		}
		if _, err := verify.Compile(b.Verify, o); err == nil {
			t.Errorf("the secret %q compiles", s)
		}
	}
	if len(b.Params) > 0 {
		if _, err := verify.Compile(b.Verify, verify.Options{Secrets: secrets(b.secret)}); err == nil && b.Name != "plaid" {
			t.Error("compiles without its parameters")
		}
	}
}

func (b *fixture) testRotation(t *testing.T) {
	if b.secret == "api-secret" {
		return
	}
	other, err := signing.NewSecret(b.Verify)
	if err != nil {
		t.Fatal(err)
	}
	d := b.sign(t, b.sample(""), now)
	for name, c := range map[string]struct {
		texts []string
		want  bool
	}{"new and old": {[]string{other, b.secret}, true}, "new alone": {[]string{other}, false}} {
		v, err := verify.Compile(b.Verify, verify.Options{PublicURL: "https://shop.example", Params: b.ExampleParams(), Secrets: secrets(c.texts...)})
		if err != nil {
			t.Fatal(err)
		}
		if err := v.Verify(context.Background(), d); (err == nil) != c.want {
			t.Errorf("%s: Verify = %v, want success: %v", name, err, c.want)
		}
	}
}

func (b *fixture) testTime(t *testing.T) {
	if !slices.ContainsFunc(b.verifier.Schemes(), verify.Scheme.ChecksTimestamp) || b.scheme().Token {
		return
	}
	d := b.sign(t, b.sample(""), now)
	for _, late := range []time.Duration{97 * time.Hour, -97 * time.Hour} {
		c := *d
		c.Arrived = now.Add(late)
		err := b.verifier.Verify(context.Background(), &c)
		if e, ok := errors.AsType[*verify.Error](err); b.Verify[0].JWT != "" && late < 0 && b.Verify[0].Claims.MaxAge == 0 {
			continue // without max_age, only the token's expiry is checked
		} else if !ok || e.Kind != verify.Stale {
			t.Errorf("%s off: %v", late, err)
		}
	}
}

// testMutatedBody flips one bit in each byte of the body. Verification may succeed only for
// unsigned bytes, and a signed key must then stay the same.
func (b *fixture) testMutatedBody(t *testing.T) {
	d := b.sign(t, b.sample(""), now)
	key := b.key(d)
	for n := 0; n < len(d.Body); n += b.stride() {
		i := n*8 + n%8
		c := *d
		c.Body = slices.Clone(d.Body)
		c.Body[i/8] ^= 1 << (i % 8)
		if b.verifier.Verify(context.Background(), &c) != nil {
			continue
		}
		if signsWholeBody(b.Verify) {
			t.Fatalf("bit %d of byte %d (%q): accepted", i%8, i/8, d.Body[i/8])
		}
		if got := b.key(&c); b.KeySigned && got != key && got != "" {
			t.Fatalf("bit %d of byte %d: accepted under the key %q", i%8, i/8, got)
		}
	}
}

// stride returns the step with which tests go through a request to corrupt its bytes. It is
// 1, except for ECDSA with SHA-512 (P-521), which is too slow to verify once for every byte.
func (b *fixture) stride() int {
	if b.scheme().ECDSA == "sha512" {
		return 17
	}
	return 1
}

// testMutatedHeaders flips one bit at a time in the header values of a signed request. If
// the request still passes verification, a signed event key must not have changed.
func (b *fixture) testMutatedHeaders(t *testing.T) {
	d := b.sign(t, b.sample(""), now)
	key := b.key(d)
	for name, values := range d.Header {
		for n := 0; n < len(values[0]); n += b.stride() {
			i := n*8 + n%8
			c := *d
			c.Header = d.Header.Clone()
			text := []byte(values[0])
			text[i/8] ^= 1 << (i % 8)
			c.Header.Set(name, string(text))
			if b.verifier.Verify(context.Background(), &c) != nil {
				continue
			}
			// If the signature's format starts with {any}, verification ignores that part of
			// the header, so it may change. Package signing fills it with "oncegate".
			free := strings.HasPrefix(b.scheme().Format, "{any}") && i/8 < len("oncegate")
			// A signature that is wrapped in base64 or JSON may survive a flipped bit too.
			// After decoding, the flip may only change the case of a hex digit, or the key
			// ID, which a test key ignores.
			free = free || b.scheme().Envelope != nil && b.scheme().Envelope.Kind != verify.EnvelopeJWS
			if !free && signature(b.Verify, name) && !strings.EqualFold(string(text), values[0]) {
				t.Fatalf("%s with %q: accepted", name, text)
			}
			if got := b.key(&c); b.KeySigned && got != key && got != "" {
				t.Fatalf("%s with %q: accepted under the key %q", name, text, got)
			}
		}
	}
}

// signature reports whether the header carries a signature or its time.
func signature(specs []verify.Spec, name string) bool {
	for _, s := range specs {
		if signature(s.Any, name) || s.Time != nil && strings.EqualFold(s.Time.Header, name) {
			return true
		}
		for _, h := range s.Header {
			if prefix, wild := strings.CutSuffix(h, "*"); strings.EqualFold(h, name) || wild && strings.HasPrefix(name, http.CanonicalHeaderKey(prefix)) {
				return true
			}
		}
	}
	return false
}
