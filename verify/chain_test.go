package verify_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"

	"oncegate/verify"
)

// must panics on an error in test setup.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// An identity is a certificate with its private key.
type identity struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

// issue creates a certificate with the extension 1.2.3.purpose. If i is nil, the certificate
// is self-signed.
func (i *identity) issue(name string, authority bool, purpose int) *identity {
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, NotBefore: arrived.Add(-time.Hour), NotAfter: arrived.Add(time.Hour),
		IsCA: authority, BasicConstraintsValid: true,
		ExtraExtensions: []pkix.Extension{{Id: asn1.ObjectIdentifier{1, 2, 3, purpose}, Value: asn1.NullBytes}},
	}
	if i == nil {
		i = &identity{template, key}
	}
	return &identity{must(x509.ParseCertificate(must(x509.CreateCertificate(rand.Reader, template, i.cert, key.Public(), i.key)))), key}
}

// body returns a JSON body with a token that signs payload and includes chain.
func (i *identity) body(payload string, chain ...*identity) string {
	x5c := [][]byte{}
	for _, link := range chain {
		x5c = append(x5c, link.cert.Raw)
	}
	signer := must(jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: i.key}, (&jose.SignerOptions{}).WithHeader("x5c", x5c)))
	return `{"token":"` + must(must(signer.Sign([]byte(payload))).CompactSerialize()) + `"}`
}

func hierarchy() (leaf, issuer, root *identity) {
	root = root.issue("root", true, 0)
	issuer = root.issue("issuer", true, 1)
	return issuer.issue("leaf", false, 2), issuer, root
}

func chained(root *identity) verify.Spec {
	return verify.Spec{
		JWT: "ES256", JSON: "/token",
		Keys:   &verify.Keys{Roots: []string{fmt.Sprintf("%x", sha256.Sum256(root.cert.Raw))}, IssuerOID: "1.2.3.1", LeafOID: "1.2.3.2"},
		Claims: &verify.Claims{NoExpiry: true, Payload: map[string]string{"/*/app": "mine also-mine", "/*/stage?": "live"}},
	}
}

const validPayload = `{"data":{"app":"mine"}}`

func TestChain(t *testing.T) {
	leaf, issuer, root := hierarchy()
	fakeLeaf, fakeIssuer, fakeRoot := hierarchy()
	customer, otherIssuer, noAuthority := issuer.issue("leaf", false, 9), root.issue("other", true, 9), root.issue("end", false, 1)
	cousin, usurper := otherIssuer.issue("leaf", false, 2), noAuthority.issue("leaf", false, 2)
	withPayload := func(payload string) string { return leaf.body(payload, leaf, issuer, root) }
	v := mustCompile(t, chained(root), verify.Options{})
	for _, c := range []struct{ name, body, want string }{
		{"genuine", withPayload(validPayload), "ok"},
		{"another member and value", withPayload(`{"summary":{"app":"also-mine","stage":"live"}}`), "ok"},
		{"another app", withPayload(`{"data":{"app":"theirs"}}`), "mismatch"},
		{"another app and the allowed app", withPayload(`{"data":{"app":"theirs"},"more":{"app":"mine"}}`), "mismatch"},
		{"no app", withPayload(`{"data":{}}`), "mismatch"},
		{"another stage", withPayload(`{"data":{"app":"mine","stage":"test"}}`), "mismatch"},
		{"a root of the same name", fakeLeaf.body(validPayload, fakeLeaf, fakeIssuer, fakeRoot), "mismatch"},
		{"pinned root appended to a forged chain", fakeLeaf.body(validPayload, fakeLeaf, fakeIssuer, root), "mismatch"},
		{"a borrowed chain", fakeLeaf.body(validPayload, leaf, issuer, root), "mismatch"},
		{"a leaf for another purpose", customer.body(validPayload, customer, issuer, root), "mismatch"},
		{"valid issuer outside the signing path", cousin.body(validPayload, cousin, issuer, otherIssuer, root), "mismatch"},
		{"issuer is not a CA", usurper.body(validPayload, usurper, noAuthority, root), "mismatch"},
		{"no chain", leaf.body(validPayload), "malformed"},
		{"a chain too long", leaf.body(validPayload, leaf, issuer, root, root, root), "malformed"},
		{"a token too long", withPayload(validPayload + strings.Repeat(" ", 200<<10)), "malformed"},
		{"newline in the token", strings.Replace(withPayload(validPayload), ".", `.\n`, 1), "malformed"},
		{"the bare payload", `{"token":` + validPayload + `}`, "malformed"},
		{"no token", `{}`, "missing"},
	} {
		if err := v.Verify(t.Context(), post(c.body)); outcome(t, err) != c.want {
			t.Errorf("%s: %v, want %s", c.name, err, c.want)
		}
	}
	late := post(withPayload(validPayload))
	late.Arrived = arrived.Add(2 * time.Hour)
	if v.Verify(t.Context(), late) == nil {
		t.Error("expired certificates are accepted")
	}
}

func TestChainUnderTestRoot(t *testing.T) {
	leaf, issuer, root := hierarchy()
	testLeaf, testIssuer, testRoot := hierarchy()
	specs, _ := verify.WithTestKey([]verify.Spec{chained(root)}, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: testRoot.cert.Raw})))
	v := mustCompile(t, specs[0], verify.Options{})
	if err := v.Verify(t.Context(), post(testLeaf.body(validPayload, testLeaf, testIssuer))); err != nil {
		t.Error(err)
	}
	if v.Verify(t.Context(), post(leaf.body(validPayload, leaf, issuer, root))) == nil {
		t.Error("the replaced root is still trusted")
	}
}

// FuzzChain checks that a token signed with an untrusted key is rejected, whatever its leaf
// certificate and header.
func FuzzChain(f *testing.F) {
	leaf, issuer, root := hierarchy()
	attacker, _, _ := hierarchy()
	v := must(verify.Compile([]verify.Spec{chained(root)}, verify.Options{}))
	f.Add(leaf.cert.Raw, `{"alg":"none"}`)
	f.Add(attacker.cert.Raw, `{"alg":"ES256","x5c":[null,""]}`)
	f.Fuzz(func(t *testing.T, der []byte, header string) {
		body := attacker.body(validPayload, &identity{cert: &x509.Certificate{Raw: der}}, issuer, root)
		other := `{"token":"` + base64.RawURLEncoding.EncodeToString([]byte(header)) + body[strings.IndexByte(body, '.'):]
		for _, body := range []string{body, other} {
			if outcome(t, v.Verify(t.Context(), post(body))) == "ok" {
				t.Error("accepted")
			}
		}
	})
}
