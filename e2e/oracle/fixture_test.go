package oracle

import (
	"bytes"
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"io"
	"math/big"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"oncegate/delivery"
	"oncegate/keyextract"
	"oncegate/provider"
	"oncegate/verify"
	"oncegate/verify/signing"
)

const publicURL = "https://shop.example"

// A fixture is a preset, ready to sign and to verify.
type fixture struct {
	*provider.Preset
	secret   string
	public   string // the public key in the SDK's format
	verifier *verify.Verifier
	signer   *verify.Verifier
	params   map[string]string
}

func prepare(t *testing.T, name string) *fixture {
	t.Helper()
	p, err := provider.Get(name)
	if err != nil {
		t.Fatal(err)
	}
	f := &fixture{Preset: p, params: map[string]string{}}
	for param, about := range p.Params {
		f.params[param] = about.Example
	}
	o := verify.Options{PublicURL: publicURL, Params: f.params}
	if f.secret, err = signing.NewSecret(p.Verify); errors.Is(err, signing.ErrCannotSign) {
		f.fetched(t, o)
		return f
	}
	if err != nil {
		t.Fatal(err)
	}
	f.compile(t, o)
	return f
}

// compile creates the signer and the verifier. For asymmetric schemes, the verifier gets
// only the public key.
func (f *fixture) compile(t *testing.T, o verify.Options) {
	t.Helper()
	o.Secrets = secrets(f.secret)
	var err error
	if f.signer, err = verify.Compile(f.Verify, o); err != nil {
		t.Fatal(err)
	}
	held := f.secret
	if strings.HasPrefix(held, "-----BEGIN PRIVATE KEY") {
		held = f.publicKey(t)
	}
	o.Secrets = secrets(held)
	if f.verifier, err = verify.Compile(f.Verify, o); err != nil {
		t.Fatal(err)
	}
}

// publicKey returns the public key in the format of the provider's dashboard.
func (f *fixture) publicKey(t *testing.T) string {
	t.Helper()
	block, _ := pem.Decode([]byte(f.secret))
	key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	if err != nil {
		t.Fatal(err)
	}
	switch k := key.(type) {
	case ed25519.PrivateKey:
		f.public = hex.EncodeToString(k.Public().(ed25519.PublicKey))
	case *ecdsa.PrivateKey:
		der, err := x509.MarshalPKIXPublicKey(k.Public())
		if err != nil {
			t.Fatal(err)
		}
		f.public = base64.StdEncoding.EncodeToString(der)
	default:
		t.Fatalf("a key of type %T", key)
	}
	return f.public
}

// keyServer is an http.RoundTripper that returns the same body for every key request.
type keyServer []byte

func (s keyServer) RoundTrip(r *http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: 200, Body: io.NopCloser(bytes.NewReader(s)), Request: r}, nil
}

// fetched sets up f for a provider that signs with RSA and whose certificate oncegate
// downloads. It does nothing for other providers.
func (f *fixture) fetched(t *testing.T, o verify.Options) {
	t.Helper()
	spec := f.Verify[0]
	if len(spec.Any) > 0 {
		spec = spec.Any[0]
	}
	if spec.RSA == "" {
		return // prepareToken handles JWT schemes
	}
	key, cert := certificate(t)
	f.public = cert
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	o.Transport = keyServer(cert)
	if f.verifier, err = verify.Compile(f.Verify, o); err != nil {
		t.Fatal(err)
	}
	spec.Keys = nil
	o.Secrets = secrets(string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})))
	if f.signer, err = verify.Compile([]verify.Spec{spec}, o); err != nil {
		t.Fatal(err)
	}
}

func certificate(t *testing.T) (crypto.Signer, string) {
	t.Helper()
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	return key, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
}

func secrets(texts ...string) verify.Secrets { return func() ([]string, error) { return texts, nil } }

// sample returns the preset's sample with a fresh signature.
func (f *fixture) sample(t *testing.T) *delivery.Delivery {
	t.Helper()
	d := f.Delivery("/hooks/" + f.Name)
	if f.Name == "linear" { // the SDK requires a current timestamp in the body
		d.Body = bytes.Replace(d.Body, []byte("1676056940508"), []byte(strconv.FormatInt(time.Now().UnixMilli(), 10)), 1)
	}
	d, err := signing.Complete(f.signer, d, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// ours verifies a delivery with oncegate.
func (f *fixture) ours(d *delivery.Delivery) error { return f.verifier.Verify(context.Background(), d) }

func (f *fixture) key(d *delivery.Delivery) string {
	if len(f.Key) == 0 {
		return ""
	}
	rules, err := keyextract.Compile(f.KeySpec())
	if err != nil {
		return ""
	}
	values, err := rules.Extract(keyextract.Parse(d))
	if err != nil {
		return ""
	}
	return strings.Join(values.Keys, " ")
}
