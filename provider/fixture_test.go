package provider

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"encoding/json"
	"encoding/pem"
	"io"
	"maps"
	"math/big"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"oncegate/delivery"
	"oncegate/keyextract"
	"oncegate/verify"
	"oncegate/verify/signing"
)

var now = time.Date(2026, 3, 4, 5, 6, 7, 0, time.UTC)

// rsaKey is shared by all fake key servers, because generating a key is slow.
var rsaKey = sync.OnceValues(func() (*rsa.PrivateKey, error) { return rsa.GenerateKey(rand.Reader, 2048) })

// A fixture is a compiled preset with a signer.
type fixture struct {
	*Preset
	verifier *verify.Verifier
	rules    *keyextract.Rules
	secret   string
	// sign signs d as the provider would at the given time.
	sign func(t *testing.T, d *delivery.Delivery, at time.Time) *delivery.Delivery
}

// newFixture compiles a preset as a route would.
func newFixture(t *testing.T, p *Preset) *fixture {
	t.Helper()
	f := &fixture{Preset: p}
	var err error
	if len(p.Key)+len(p.Tags) > 0 {
		if f.rules, err = keyextract.Compile(p.KeySpec()); err != nil {
			t.Fatalf("key: %v", err)
		}
	}
	if verify.Unverified(p.Verify) {
		return f
	}
	o := verify.Options{PublicURL: "https://shop.example", Params: map[string]string{}}
	for name, param := range p.Params {
		o.Params[name] = param.Example
	}
	keys := &keyServer{}
	o.Transport = keys
	specs := p.Verify
	f.secret, err = signing.NewSecret(specs)
	if s := specs[0]; s.Keys != nil && (s.Envelope != nil || s.Keys.Roots != nil) { // fetching these keys is tested in package verify
		var key string
		key, err = signing.NewTestKey(specs)
		specs, _ = verify.WithTestKey(specs, key)
		f.secret = "api-secret"
	}
	if err == nil {
		f.sign = func(t *testing.T, d *delivery.Delivery, at time.Time) *delivery.Delivery {
			t.Helper()
			done, err := signing.Complete(f.verifier, d, at)
			if err != nil {
				t.Fatal(err)
			}
			return done
		}
	} else {
		f.secret = "api-secret"
		f.sign = keys.signer(t, p, o)
	}
	if p.Name != "amazon-sns" { // its keys are fetched without credentials
		o.Secrets = secrets(f.secret)
	}
	if f.verifier, err = verify.Compile(specs, o); err != nil {
		t.Fatalf("verify: %v", err)
	}
	return f
}

func secrets(texts ...string) verify.Secrets { return func() ([]string, error) { return texts, nil } }

func (f *fixture) sample(body string) *delivery.Delivery {
	d := f.Delivery("/" + f.Name)
	if body != "" {
		d.Body = []byte(body)
	}
	return d
}

// key returns d's event keys separated by spaces, or "" if it has none.
func (f *fixture) key(d *delivery.Delivery) string {
	if len(f.Key) == 0 {
		return ""
	}
	values, err := f.rules.Extract(keyextract.Parse(d))
	if err != nil {
		return ""
	}
	return strings.Join(values.Keys, " ")
}

// A keyServer is a fake key host that can also sign with the key it serves.
type keyServer struct{ page []byte }

func (k *keyServer) RoundTrip(r *http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: 200, Body: io.NopCloser(bytes.NewReader(k.page)), Request: r}, nil
}

func (k *keyServer) signer(t *testing.T, p *Preset, o verify.Options) func(*testing.T, *delivery.Delivery, time.Time) *delivery.Delivery {
	t.Helper()
	spec := p.Verify[0]
	if len(spec.Any) > 0 {
		spec = spec.Any[0]
	}
	if spec.JWT != "" {
		return k.tokenSigner(t, spec, o)
	}
	key, err := rsaKey()
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotBefore: now.AddDate(-1, 0, 0), NotAfter: now.AddDate(1, 0, 0)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	k.page = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	spec.Keys = nil
	o.Secrets = secrets(string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})))
	v, err := verify.Compile([]verify.Spec{spec}, o)
	if err != nil {
		t.Fatal(err)
	}
	return func(t *testing.T, d *delivery.Delivery, at time.Time) *delivery.Delivery {
		t.Helper()
		done, err := signing.Complete(v, d, at)
		if err != nil {
			t.Fatal(err)
		}
		return done
	}
}

func (k *keyServer) tokenSigner(t *testing.T, spec verify.Spec, o verify.Options) func(*testing.T, *delivery.Delivery, time.Time) *delivery.Delivery {
	t.Helper()
	var key crypto.Signer
	var err error
	if spec.JWT == "ES256" {
		key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	} else {
		key, err = rsaKey()
	}
	if err != nil {
		t.Fatal(err)
	}
	jwk := jose.JSONWebKey{Key: key.Public(), KeyID: "k1"}
	if k.page, err = json.Marshal(map[string]any{"key": jwk, "keys": []any{jwk}}); err != nil {
		t.Fatal(err)
	}
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.SignatureAlgorithm(spec.JWT), Key: key}, (&jose.SignerOptions{}).WithHeader("kid", "k1"))
	if err != nil {
		t.Fatal(err)
	}
	return func(t *testing.T, d *delivery.Delivery, at time.Time) *delivery.Delivery {
		t.Helper()
		sum := sha256.Sum256(d.Body)
		claims := map[string]any{
			"iat": at.Unix(), "exp": at.Add(time.Hour).Unix(), "iss": "https://accounts.google.com",
			"aud": o.Params["audience"], "email": o.Params["service_account"], "email_verified": true,
			"request_body_sha256": hex.EncodeToString(sum[:]),
		}
		text, err := jwt.Signed(signer).Claims(claims).Serialize()
		if err != nil {
			t.Fatal(err)
		}
		c := *d
		c.Header = maps.Clone(d.Header)
		c.Header.Set(spec.Header[0], strings.Replace(spec.Format+"{jwt}", "{jwt}", text, 1))
		c.Header.Set(spec.Header[0], strings.TrimSuffix(c.Header.Get(spec.Header[0]), "{jwt}"))
		c.Arrived = at
		return &c
	}
}
