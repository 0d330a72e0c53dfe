package oracle

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"oncegate/delivery"
	"oncegate/verify"
)

// tokenSDKs maps the JSON Web Token presets to their functions in oracle.mjs. The libraries
// do not check body hashes, so those functions do it as the providers document.
var tokenSDKs = map[string]string{"google-pubsub": "google-pubsub", "plaid": "plaid", "netlify": "netlify"}

// A tokenFixture signs tokens with a private key or a shared secret.
type tokenFixture struct {
	*fixture
	issuer jose.Signer
	claims map[string]any
	now    time.Time
}

func prepareToken(t *testing.T, name string) *tokenFixture {
	t.Helper()
	f := &tokenFixture{fixture: prepare(t, name), now: time.Now()}
	spec := f.Verify[0]
	var key any = []byte(f.secret)
	switch spec.JWT {
	case "RS256":
		var signer crypto.Signer
		signer, f.public = certificate(t)
		f.fetches(t, signer.Public())
		key = signer
	case "ES256":
		signer, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		der, err := x509.MarshalPKIXPublicKey(signer.Public())
		if err != nil {
			t.Fatal(err)
		}
		f.public = base64.StdEncoding.EncodeToString(der)
		f.fetches(t, signer.Public())
		key = signer
	}
	var err error
	if f.issuer, err = jose.NewSigner(jose.SigningKey{Algorithm: jose.SignatureAlgorithm(spec.JWT), Key: key}, (&jose.SignerOptions{}).WithHeader("kid", "k1")); err != nil {
		t.Fatal(err)
	}
	if slices.Contains(googleTokens, name) {
		name = "google-pubsub"
	}
	body := sha256.Sum256(f.Delivery("/").Body)
	f.claims = map[string]map[string]any{
		"google-pubsub": {"iss": "https://accounts.google.com", "aud": f.params["audience"], "email": f.params["service_account"], "email_verified": true, "iat": f.now.Unix() - 10, "exp": f.now.Add(time.Hour).Unix()},
		"plaid":         {"iat": f.now.Unix(), "request_body_sha256": hex.EncodeToString(body[:])},
		"netlify":       {"iss": "netlify", "sha256": hex.EncodeToString(body[:])},
	}[name]
	return f
}

// fetches makes oncegate's key requests return public.
func (f *tokenFixture) fetches(t *testing.T, public crypto.PublicKey) {
	t.Helper()
	key := jose.JSONWebKey{Key: public, KeyID: "k1"}
	body, err := json.Marshal(map[string]any{"keys": []any{key}, "key": key})
	if err != nil {
		t.Fatal(err)
	}
	o := verify.Options{Params: f.params, Transport: keyServer(body), Secrets: secrets("api-secret")}
	if f.verifier, err = verify.Compile(f.Verify, o); err != nil {
		t.Fatal(err)
	}
}

// deliver returns the preset's sample delivery with a signed JSON Web Token. change
// overrides fields of the token's payload.
func (f *tokenFixture) deliver(t *testing.T, change map[string]any) *delivery.Delivery {
	t.Helper()
	claims := maps.Clone(f.claims)
	maps.Copy(claims, change)
	token, err := jwt.Signed(f.issuer).Claims(claims).Serialize()
	if err != nil {
		t.Fatal(err)
	}
	d := f.Delivery("/hooks/" + f.Name)
	d.Arrived = f.now
	d.Header.Set(f.Verify[0].Header[0], strings.TrimSuffix(f.Verify[0].Format, "{jwt}")+token)
	return d
}

// TestTokens checks that oncegate and the providers' libraries give the same verdict on JSON
// Web Tokens that are valid, have one bit flipped, or have invalid payload fields.
func TestTokens(t *testing.T) {
	n := startNode(t)
	for name, oracle := range tokenSDKs {
		t.Run(name, func(t *testing.T) {
			f := prepareToken(t, name)
			agreeOn(t, f.fixture, f.deliver(t, nil), tokenDifferences[name], n.verifier(oracle))
		})
	}
	hour := time.Hour
	for name, c := range map[string]struct {
		preset string
		change map[string]any
	}{
		"another audience":          {"google-pubsub", map[string]any{"aud": "https://other.example"}},
		"another issuer":            {"google-pubsub", map[string]any{"iss": "https://evil.example"}},
		"another sender":            {"google-pubsub", map[string]any{"email": "x@example.test"}},
		"expired":                   {"google-pubsub", map[string]any{"iat": time.Now().Add(-2 * hour).Unix(), "exp": time.Now().Add(-hour).Unix()}},
		"issued an hour ago":        {"plaid", map[string]any{"iat": time.Now().Add(-hour).Unix()}},
		"wrong request_body_sha256": {"plaid", map[string]any{"request_body_sha256": hex.EncodeToString(make([]byte, 32))}},
		"wrong issuer":              {"netlify", map[string]any{"iss": "evil"}},
		"wrong sha256":              {"netlify", map[string]any{"sha256": hex.EncodeToString(make([]byte, 32))}},
	} {
		t.Run(c.preset+" "+name, func(t *testing.T) {
			f := prepareToken(t, c.preset)
			d := f.deliver(t, c.change)
			if f.ours(d) == nil {
				t.Error("oncegate accepts the invalid token")
			}
			if n.verifier(tokenSDKs[c.preset])(t, f.fixture, []*delivery.Delivery{d})[0] {
				t.Error("the library accepts the invalid token")
			}
		})
	}
}
