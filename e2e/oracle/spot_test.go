package oracle

import (
	"cmp"
	"crypto"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"slices"
	"strings"
	"testing"

	"oncegate/delivery"
	"oncegate/provider"
	"oncegate/verify"
	"oncegate/verify/signing"
)

// A spotCheck configures the test of one preset against its SDK in node/spot.mjs.
type spotCheck struct {
	// secret replaces the random secret if its format matters.
	secret string
	// alternatives is the number of the preset's signature schemes to test. Zero means only
	// the first.
	alternatives int
	// decorate adds the parts of the signature header that the provider sends but oncegate
	// ignores.
	decorate func(header string) string
}

var spotChecks = map[string]spotCheck{
	"cashfree": {}, "cloudinary": {}, "coinbase-business": {}, "dodo": {}, "ebay": {}, "messagebird": {alternatives: 3}, "mux": {}, "notion": {},
	"onfido": {}, "paddle-classic": {}, "payu-india": {}, "qstash": {}, "replicate": {}, "sanity": {}, "sinch": {}, "telnyx": {},
	"truelayer": {}, "vonage": {}, "webflow": {}, "worldline-connect": {}, "worldline-direct": {},
	"easypost": {secret: "s\u00e9cret \ufb01ve"},
	"phonepe":  {secret: "shop_hook:Passw0rd42"},
	"polar":    {secret: "whsec_MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3", alternatives: 2},
	"whop":     {secret: "ws_0123456789abcdef0123456789abcdef"},
	"payu-eu":  {decorate: func(h string) string { return "sender=checkout;" + h + ";algorithm=MD5;content=DOCUMENT" }},
	"paymongo": {alternatives: 2, decorate: func(h string) string {
		if strings.Contains(h, ",te=") {
			return h + ",li="
		}
		return strings.Replace(h, ",li=", ",te=,li=", 1)
	}},
}

// TestSpotChecks is a faster variant of TestNodeSDKs. Instead of flipping every bit, it
// changes a few characters, chosen so that the verdict does not depend on how strictly an
// SDK parses signatures.
func TestSpotChecks(t *testing.T) {
	n := startNode(t)
	for name, c := range spotChecks {
		t.Run(name, func(t *testing.T) {
			for alternative := range max(c.alternatives, 1) {
				f, spec := c.prepare(t, name, alternative)
				d := f.sample(t)
				if c.decorate != nil {
					d.Header.Set(spec.Header[0], c.decorate(d.Header.Get(spec.Header[0])))
				}
				n.spotCheck(t, name, f, d)
			}
		})
	}
	t.Run(apple, n.checkApple)
	for _, name := range googleTokens {
		t.Run(name, func(t *testing.T) {
			f := prepareToken(t, name)
			n.spotCheck(t, "google-pubsub", f.fixture, f.deliver(t, nil))
		})
	}
}

// googleTokens lists the presets that use the same kind of token as Pub/Sub.
var googleTokens = []string{"google-cloud-tasks", "google-play-rtdn"}

func (n *node) spotCheck(t *testing.T, oracle string, f *fixture, d *delivery.Delivery) {
	t.Helper()
	if a, err := n.call(t, f.nodeRequest(oracle, "verify", d))[0], f.ours(d); !a.OK || err != nil {
		t.Fatalf("valid delivery: SDK accepts = %v (%s), oncegate error = %v", a.OK, a.Error, err)
	}
	rejected := 0
	for _, m := range spots(d) {
		mine := f.ours(m.delivery) == nil
		if theirs := n.call(t, f.nodeRequest(oracle, "verify", m.delivery))[0]; mine != theirs.OK {
			t.Errorf("%s: oncegate accepts = %v, but the SDK disagrees (%s)", m, mine, theirs.Error)
		}
		if !mine {
			rejected++
		}
	}
	if rejected == 0 {
		t.Error("no mutation was rejected")
	}
}

// spots returns copies of d that each have one character changed, either near the middle of
// a header or at one of twenty places in the body.
func spots(d *delivery.Delivery) (all []mutation) {
	other := func(text string, at int) string {
		if text[at] == '1' {
			return text[:at] + "2" + text[at+1:]
		}
		return text[:at] + "1" + text[at+1:]
	}
	for i := range 20 {
		c := *d
		c.Body = []byte(other(string(d.Body), i*len(d.Body)/20))
		all = append(all, mutation{&c, "body", string(d.Body), string(c.Body)})
	}
	for name, values := range d.Header {
		c := *d
		c.Header = d.Header.Clone()
		// "|3" selects the last character of a base64 group, which encodes only the low bits
		// of a byte. eBay's SDK would not notice a change to a byte's high bit.
		c.Header.Set(name, other(values[0], len(values[0])/2|3))
		all = append(all, mutation{&c, name, values[0], c.Header.Get(name)})
	}
	return slices.DeleteFunc(all, func(m mutation) bool { return m.place == "Content-Type" })
}

// prepare returns a fixture for the named preset. If the preset accepts several signature
// schemes, the fixture signs with the one at index alternative, but verifies with all of
// them.
func (c spotCheck) prepare(t *testing.T, name string, alternative int) (*fixture, verify.Spec) {
	t.Helper()
	f := &fixture{Preset: must(provider.Get(name))}
	f.params = f.ExampleParams()
	spec := f.Verify[0]
	if len(spec.Any) > 0 {
		spec = spec.Any[alternative]
	}
	if key, err := signing.NewTestKey(f.Verify); err == nil {
		f.secret, f.public = key, publicPart(key)
	} else {
		f.secret = cmp.Or(c.secret, must(signing.NewSecret(f.Verify)))
	}
	compile := func(specs []verify.Spec, secret string) *verify.Verifier {
		specs, _ = verify.WithTestKey(specs, secret)
		return must(verify.Compile(specs, verify.Options{PublicURL: publicURL, Params: f.params, Secrets: secrets(secret)}))
	}
	f.signer, f.verifier = compile([]verify.Spec{spec}, f.secret), compile(f.Verify, cmp.Or(f.public, f.secret))
	return f, spec
}

// publicPart returns the public key of a private key, as base64 for Ed25519 and otherwise as
// PEM.
func publicPart(private string) string {
	block, _ := pem.Decode([]byte(private))
	public := must(x509.ParsePKCS8PrivateKey(block.Bytes)).(crypto.Signer).Public()
	if raw, ok := public.(ed25519.PublicKey); ok {
		return base64.StdEncoding.EncodeToString(raw)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: must(x509.MarshalPKIXPublicKey(public))}))
}

// must panics on an error that indicates a bug in the test.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
