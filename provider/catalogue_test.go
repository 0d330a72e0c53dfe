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
			f := newFixture(t, p)
			t.Run("key", f.testKey)
			if f.verifier == nil {
				return
			}
			t.Run("signs and verifies", f.testSigns)
			t.Run("fails closed", f.testFailsClosed)
			t.Run("secret rotation", f.testRotation)
			t.Run("stale timestamp", f.testTime)
			t.Run("mutated body", f.testMutatedBody)
			t.Run("mutated headers", f.testMutatedHeaders)
		})
	}
}

func (f *fixture) testKey(t *testing.T) {
	d := f.sample("")
	key := f.key(d)
	if f.Sample.Key != "" && key != f.Sample.Key {
		t.Errorf("key %q, want %q", key, f.Sample.Key)
	}
	if f.Mode == "enforce" && f.Run != "latest" && key == "" {
		_, err := f.rules.Extract(keyextract.Parse(d))
		t.Errorf("enforced, and the sample has no key: %v", err)
	}
	if f.Sample.Retry != "" && f.key(f.sample(f.Sample.Retry)) != key {
		t.Error("the retry has another key")
	}
	t.Run("empty requests have no key", func(t *testing.T) {
		for _, body := range []string{"{}", "[]", "", `[{}]`, `{"id":null}`} {
			empty := f.sample("")
			empty.Target, empty.Body = "/", []byte(body)
			empty.Header = http.Header{"Content-Type": {"application/json"}}
			if key := f.key(empty); key != "" && !slices.ContainsFunc(f.Key, func(s keyextract.Selector) bool { return s.Digest != "" }) {
				t.Errorf("body %q has the key %q", body, key)
			}
		}
	})
}

func (f *fixture) testSigns(t *testing.T) {
	first := f.sign(t, f.sample(""), now)
	if err := f.verifier.Verify(context.Background(), first); err != nil {
		t.Fatal(err)
	}
	if err := f.verifier.Precheck(first.Header); err != nil {
		t.Errorf("Precheck: %v", err)
	}
	// A retry that is re-signed an hour later must have the same key.
	again := f.sign(t, f.sample(f.Sample.Retry), now.Add(time.Hour))
	if err := f.verifier.Verify(context.Background(), again); err != nil {
		t.Errorf("an hour later: %v", err)
	}
	if f.StableRetries == "yes" && f.key(again) != f.key(first) && !slices.ContainsFunc(f.Key, func(s keyextract.Selector) bool { return s.Digest != "" }) {
		t.Errorf("an hour later the key is %q, before %q", f.key(again), f.key(first))
	}
	t.Run("redirected", func(t *testing.T) {
		if spec := f.Verify[0]; strings.Contains(spec.Signed, "{url}") {
			elsewhere := *first
			elsewhere.Target = "/elsewhere"
			if f.verifier.Verify(context.Background(), &elsewhere) == nil {
				t.Error("the URL is signed, and another one is accepted")
			}
		}
	})
}

func (f *fixture) testFailsClosed(t *testing.T) {
	unsigned := f.sample("")
	unsigned.Arrived = now
	if err := f.verifier.Verify(context.Background(), unsigned); err == nil {
		t.Error("an unsigned delivery is accepted")
	}
	for _, s := range []string{"", "  "} {
		o := verify.Options{PublicURL: "https://shop.example", Secrets: secrets(s), Params: map[string]string{}}
		for name, param := range f.Params {
			o.Params[name] = param.Example
		}
		if f.secret == "api-secret" {
			continue // keys are fetched
		}
		if _, err := verify.Compile(f.Verify, o); err == nil {
			t.Errorf("the secret %q compiles", s)
		}
	}
	if len(f.Params) > 0 {
		if _, err := verify.Compile(f.Verify, verify.Options{Secrets: secrets(f.secret)}); err == nil && f.Name != "plaid" {
			t.Error("compiles without its parameters")
		}
	}
}

func (f *fixture) testRotation(t *testing.T) {
	if f.secret == "api-secret" {
		return
	}
	other, err := signing.NewSecret(f.Verify)
	if err != nil {
		t.Fatal(err)
	}
	d := f.sign(t, f.sample(""), now)
	for name, c := range map[string]struct {
		texts []string
		want  bool
	}{"new and old": {[]string{other, f.secret}, true}, "new alone": {[]string{other}, false}} {
		v, err := verify.Compile(f.Verify, verify.Options{PublicURL: "https://shop.example", Params: f.ExampleParams(), Secrets: secrets(c.texts...)})
		if err != nil {
			t.Fatal(err)
		}
		if err := v.Verify(context.Background(), d); (err == nil) != c.want {
			t.Errorf("%s: Verify = %v, want success: %v", name, err, c.want)
		}
	}
}

func (f *fixture) testTime(t *testing.T) {
	if !slices.ContainsFunc(f.verifier.Schemes(), verify.Scheme.ChecksTimestamp) || f.scheme().Token {
		return
	}
	d := f.sign(t, f.sample(""), now)
	for _, late := range []time.Duration{97 * time.Hour, -97 * time.Hour} {
		c := *d
		c.Arrived = now.Add(late)
		err := f.verifier.Verify(context.Background(), &c)
		if e, ok := errors.AsType[*verify.Error](err); f.Verify[0].JWT != "" && late < 0 && f.Verify[0].Claims.MaxAge == 0 {
			continue // without max_age, only the token's expiry is checked
		} else if !ok || e.Kind != verify.Stale {
			t.Errorf("%s off: %v", late, err)
		}
	}
}

// testMutatedBody flips one bit in each byte of the body. Verification may succeed only for
// unsigned bytes, and a signed key must then stay the same.
func (f *fixture) testMutatedBody(t *testing.T) {
	d := f.sign(t, f.sample(""), now)
	key := f.key(d)
	for n := 0; n < len(d.Body); n += f.stride() {
		i := n*8 + n%8
		c := *d
		c.Body = slices.Clone(d.Body)
		c.Body[i/8] ^= 1 << (i % 8)
		if f.verifier.Verify(context.Background(), &c) != nil {
			continue
		}
		if signsWholeBody(f.Verify) {
			t.Fatalf("bit %d of byte %d (%q): accepted", i%8, i/8, d.Body[i/8])
		}
		if got := f.key(&c); f.KeySigned && got != key && got != "" {
			t.Fatalf("bit %d of byte %d: accepted under the key %q", i%8, i/8, got)
		}
	}
}

// stride returns the step with which tests go through a request to corrupt its bytes. It is
// 1, except for ECDSA with SHA-512 (P-521), which is too slow to verify once for every byte.
func (f *fixture) stride() int {
	if f.scheme().ECDSA == "sha512" {
		return 17
	}
	return 1
}

// testMutatedHeaders flips one bit at a time in the header values of a signed request. If
// the request still passes verification, a signed event key must not have changed.
func (f *fixture) testMutatedHeaders(t *testing.T) {
	d := f.sign(t, f.sample(""), now)
	key := f.key(d)
	for name, values := range d.Header {
		for n := 0; n < len(values[0]); n += f.stride() {
			i := n*8 + n%8
			c := *d
			c.Header = d.Header.Clone()
			text := []byte(values[0])
			text[i/8] ^= 1 << (i % 8)
			c.Header.Set(name, string(text))
			if f.verifier.Verify(context.Background(), &c) != nil {
				continue
			}
			// If the signature's format starts with {any}, verification ignores that part of
			// the header, so it may change. Package signing fills it with "oncegate".
			free := strings.HasPrefix(f.scheme().Format, "{any}") && i/8 < len("oncegate")
			// A signature that is wrapped in base64 or JSON may survive a flipped bit too.
			// After decoding, the flip may only change the case of a hex digit, or the key
			// ID, which a test key ignores.
			free = free || f.scheme().Envelope != nil && f.scheme().Envelope.Kind != verify.EnvelopeJWS
			if !free && signature(f.Verify, name) && !strings.EqualFold(string(text), values[0]) {
				t.Fatalf("%s with %q: accepted", name, text)
			}
			if got := f.key(&c); f.KeySigned && got != key && got != "" {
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
