package provider

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"math/big"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"oncegate/delivery"
	"oncegate/verify"
	"oncegate/verify/signing"
)

// TestVectors checks that the presets accept signed example requests that providers and
// others have published, and requests that the providers' own code has accepted.
func TestVectors(t *testing.T) {
	for _, v := range vectors {
		t.Run(v.preset, func(t *testing.T) {
			verifier, d := v.verifier(t), v.delivery()
			if err := verifier.Verify(context.Background(), d); err != nil {
				t.Fatalf("the vector from %s was rejected: %v", v.from, err)
			}
			// Changing any byte must fail verification, unless the provider signs only some
			// fields.
			rejected := 0
			for i := range d.Body {
				c := *d
				c.Body = append([]byte(nil), d.Body...)
				c.Body[i] ^= 1
				if verifier.Verify(context.Background(), &c) != nil {
					rejected++
				}
			}
			if rejected < len(d.Body) && !v.partlySigned || rejected == 0 {
				t.Errorf("changed %d bodies, but only %d were rejected", len(d.Body), rejected)
			}
		})
	}
}

// A preset's tested_against field must mention a test vector (a signed example
// request) if and only if the tests contain one for that preset.
func TestVectorsAreNamed(t *testing.T) {
	for _, p := range all(t) {
		here := slices.ContainsFunc(vectors, func(v vector) bool { return v.preset == p.Name })
		if p.Name == "payfast" { // its vector is in package verify
			here = true
		}
		if mentioned := strings.Contains(p.TestedAgainst, "vector"); mentioned != here {
			t.Errorf("%s: tested_against = %q, but has vector = %v", p.Name, p.TestedAgainst, here)
		}
	}
}

func (v *vector) verifier(t *testing.T) *verify.Verifier {
	t.Helper()
	p, err := Get(v.preset)
	if err != nil {
		t.Fatal(err)
	}
	o := verify.Options{PublicURL: "https://example.test", Params: v.params}
	if v.secret != "" {
		o.Secrets = secrets(v.secret)
	}
	if v.key != "" {
		o.Transport = &keyServer{v.certificate(t)}
	}
	if v.change != nil {
		v.change(&p.Verify[0])
	}
	verifier, err := verify.Compile(p.Verify, o)
	if err != nil {
		t.Fatal(err)
	}
	return verifier
}

// certificate returns a PEM certificate for the vector's public key, issued by a throwaway
// key.
func (v *vector) certificate(t *testing.T) []byte {
	t.Helper()
	modulus, err := base64.StdEncoding.DecodeString(v.key)
	if err != nil {
		t.Fatal(err)
	}
	signer, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotBefore: v.at.Add(-time.Hour), NotAfter: v.at.Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &rsa.PublicKey{N: new(big.Int).SetBytes(modulus), E: 65537}, signer)
	if err != nil {
		t.Fatal(err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}

func (v *vector) delivery() *delivery.Delivery {
	d := &delivery.Delivery{
		Method: "POST", Target: cmp.Or(v.target, "/"), Body: []byte(v.body), Arrived: cmp.Or(v.at, now),
		Header: http.Header{"Content-Type": {"application/json"}},
	}
	for name, value := range v.header {
		d.Header.Set(name, value)
	}
	return d
}

// The signer must choose the alternative that applies to the type of event. Otherwise, send and
// retry --re-sign would produce a signature that the app rejects.
func TestSignerReproducesAcceptedVectors(t *testing.T) {
	for _, v := range acceptedVectors {
		t.Run(v.preset, func(t *testing.T) {
			d := v.delivery()
			header, err := signing.Sign(v.verifier(t), d, d.Arrived)
			if err != nil {
				t.Fatal(err)
			}
			for name := range header {
				if got, want := header.Get(name), d.Header.Get(name); got != want {
					t.Errorf("%s = %s, want %s, for the body %s", name, got, want, v.body)
				}
			}
		})
	}
}
