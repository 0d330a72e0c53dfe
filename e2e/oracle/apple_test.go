package oracle

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"

	"oncegate/delivery"
	"oncegate/provider"
	"oncegate/verify"
)

const apple = "apple-app-store-v2"

// appleChain returns a certificate chain (leaf, issuer, root) and the leaf's key. Apple
// marks a certificate's purpose with an extension whose OID starts with
// 1.2.840.113635.100.6. The arguments give the rest of that OID for the issuer and the leaf.
func appleChain(issuer, leaf []int) (chain [][]byte, key *ecdsa.PrivateKey) {
	var parent *x509.Certificate
	for i, purpose := range [][]int{{0}, issuer, leaf} {
		next := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
		cert := &x509.Certificate{
			Subject: pkix.Name{CommonName: fmt.Sprint("level ", i)}, NotBefore: time.Unix(1_600_000_000, 0), NotAfter: time.Now().AddDate(5, 0, 0),
			IsCA: i < 2, BasicConstraintsValid: true,
			ExtraExtensions: []pkix.Extension{{Id: append(asn1.ObjectIdentifier{1, 2, 840, 113635, 100, 6}, purpose...), Value: asn1.NullBytes}},
		}
		if parent == nil {
			parent, key = cert, next
		}
		chain = slices.Insert(chain, 0, must(x509.CreateCertificate(rand.Reader, cert, parent, next.Public(), key)))
		parent, key = cert, next
	}
	return chain, key
}

// appleDelivery replaces from with to in the sample, and signs it with a new chain.
func appleDelivery(t *testing.T, issuer, leaf []int, from, to string) (*fixture, *delivery.Delivery) {
	t.Helper()
	chain, key := appleChain(issuer, leaf)
	f := &fixture{Preset: must(provider.Get(apple)), public: string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: chain[2]}))}
	f.params = f.ExampleParams()
	specs, _ := verify.WithTestKey(f.Verify, f.public)
	f.verifier = must(verify.Compile(specs, verify.Options{Params: f.params}))
	var sample struct{ SignedPayload json.RawMessage }
	if err := json.Unmarshal([]byte(strings.Replace(f.Sample.Body, from, to, 1)), &sample); err != nil {
		t.Fatal(err)
	}
	signer := must(jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: key}, (&jose.SignerOptions{}).WithHeader("x5c", chain)))
	d := f.Delivery("/apple")
	d.Body = fmt.Appendf(nil, `{"signedPayload":%q}`, must(must(signer.Sign(sample.SignedPayload)).CompactSerialize()))
	d.Arrived = time.Now()
	return f, d
}

// checkApple checks that oncegate and Apple's library agree on various chains and payloads.
func (n *node) checkApple(t *testing.T) {
	issuer, leaf, other := []int{2, 1}, []int{11, 1}, []int{1, 2}
	f, d := appleDelivery(t, issuer, leaf, "", "")
	n.spotCheck(t, apple, f, d)
	check := func(name string, f *fixture, d *delivery.Delivery, want bool) {
		if mine, theirs := f.ours(d), n.call(t, f.nodeRequest(apple, "verify", d))[0]; (mine == nil) != want || theirs.OK != want {
			t.Errorf("%s: oncegate error = %v, library accepts = %v; want accepted = %v", name, mine, theirs.OK, want)
		}
	}
	_, foreign := appleDelivery(t, issuer, leaf, "", "")
	check("another root", f, foreign, false)
	for _, c := range []struct {
		name         string
		issuer, leaf []int
		from, to     string
		want         bool
	}{
		{"a summary", issuer, leaf, `"data"`, `"summary"`, true},
		{"another app", issuer, leaf, "com.example.shop", "com.example.game", false},
		{"the sandbox", issuer, leaf, "Production", "Sandbox", false},
		{"a developer's certificate", issuer, other, "", "", false},
		{"another issuer", other, leaf, "", "", false},
	} {
		f, d := appleDelivery(t, c.issuer, c.leaf, c.from, c.to)
		check(c.name, f, d, c.want)
	}
}
