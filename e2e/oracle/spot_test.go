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

// A spotCheck says how a preset is put before its SDK in node/spot.mjs.
type spotCheck struct {
	// secret stands for a random one, where its form matters.
	secret string
	// ways is by how many of its alternatives it is signed; without it, by the first.
	ways int
	// dress adds to the signature's header what the provider sends, and oncegate ignores.
	dress func(header string) string
}

var spotChecks = map[string]spotCheck{
	"cashfree": {}, "cloudinary": {}, "coinbase-business": {}, "dodo": {}, "ebay": {}, "messagebird": {ways: 3}, "mux": {}, "notion": {},
	"onfido": {}, "paddle-classic": {}, "payu-india": {}, "qstash": {}, "replicate": {}, "sanity": {}, "sinch": {}, "telnyx": {},
	"truelayer": {}, "vonage": {}, "webflow": {}, "worldline-connect": {}, "worldline-direct": {},
	"easypost": {secret: "s\u00e9cret \ufb01ve"},
	"phonepe":  {secret: "shop_hook:Passw0rd42"},
	"polar":    {secret: "whsec_MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3", ways: 2},
	"whop":     {secret: "ws_0123456789abcdef0123456789abcdef"},
	"payu-eu":  {dress: func(h string) string { return "sender=checkout;" + h + ";algorithm=MD5;content=DOCUMENT" }},
	"paymongo": {ways: 2, dress: func(h string) string {
		if strings.Contains(h, ",te=") {
			return h + ",li="
		}
		return strings.Replace(h, ",li=", ",te=,li=", 1)
	}},
}

// TestSpotChecks: the SDK accepts what oncegate signs, and the two judge alike what was
// changed here and there. It is TestNodeSDKs for a hundredth of the questions, and leaves
// out how loosely an SDK reads a signature's text.
func TestSpotChecks(t *testing.T) {
	n := startNode(t)
	for name, c := range spotChecks {
		t.Run(name, func(t *testing.T) {
			for way := range max(c.ways, 1) {
				b, spec := c.prepare(t, name, way)
				d := b.sample(t)
				if c.dress != nil {
					d.Header.Set(spec.Header[0], c.dress(d.Header.Get(spec.Header[0])))
				}
				n.spotCheck(t, name, b, d)
			}
		})
	}
	t.Run(apple, n.checkApple)
	for _, name := range googleTokens {
		t.Run(name, func(t *testing.T) {
			b := prepareToken(t, name)
			n.spotCheck(t, "google-pubsub", b.rig, b.deliver(t, nil))
		})
	}
}

// googleTokens are the presets whose token is that of Pub/Sub.
var googleTokens = []string{"google-cloud-tasks", "google-play-rtdn"}

func (n *node) spotCheck(t *testing.T, oracle string, b *rig, d *delivery.Delivery) {
	t.Helper()
	if a, err := n.ask(t, b.question(oracle, "verify", d))[0], b.ours(d); !a.OK || err != nil {
		t.Fatalf("of what is genuine the SDK says %v %s, and oncegate %v", a.OK, a.Error, err)
	}
	refused := 0
	for _, m := range spots(d) {
		mine := b.ours(m.delivery) == nil
		if theirs := n.ask(t, b.question(oracle, "verify", m.delivery))[0]; mine != theirs.OK {
			t.Errorf("%s: oncegate accepts: %v, and the SDK says otherwise %s", m, mine, theirs.Error)
		}
		if !mine {
			refused++
		}
	}
	if refused == 0 {
		t.Error("no change was refused")
	}
}

// spots changes the middle of each header, and twenty places of the body.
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
		c.Header.Set(name, other(values[0], len(values[0])/2|3)) // in base64 no byte's high bit, which eBay's SDK drops
		all = append(all, mutation{&c, name, values[0], c.Header.Get(name)})
	}
	return slices.DeleteFunc(all, func(m mutation) bool { return m.place == "Content-Type" })
}

// prepare makes a rig that signs by one alternative, and verifies by the whole preset.
func (c spotCheck) prepare(t *testing.T, name string, way int) (*rig, verify.Spec) {
	t.Helper()
	b := &rig{Preset: must(provider.Get(name))}
	b.params = b.ExampleParams()
	spec := b.Verify[0]
	if len(spec.Any) > 0 {
		spec = spec.Any[way]
	}
	if key, err := signing.NewTestKey(b.Verify); err == nil {
		b.secret, b.public = key, publicPart(key)
	} else {
		b.secret = cmp.Or(c.secret, must(signing.NewSecret(b.Verify)))
	}
	compile := func(specs []verify.Spec, secret string) *verify.Verifier {
		specs, _ = verify.WithTestKey(specs, secret)
		return must(verify.Compile(specs, verify.Options{PublicURL: publicURL, Params: b.params, Secrets: secrets(secret)}))
	}
	b.signer, b.verifier = compile([]verify.Spec{spec}, b.secret), compile(b.Verify, cmp.Or(b.public, b.secret))
	return b, spec
}

// publicPart returns a private key's public one: in PEM, or for Ed25519 in base64.
func publicPart(private string) string {
	block, _ := pem.Decode([]byte(private))
	public := must(x509.ParsePKCS8PrivateKey(block.Bytes)).(crypto.Signer).Public()
	if raw, ok := public.(ed25519.PublicKey); ok {
		return base64.StdEncoding.EncodeToString(raw)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: must(x509.MarshalPKIXPublicKey(public))}))
}

// must is for what fails only where the test itself is wrong.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
