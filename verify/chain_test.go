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

// must is for what fails only where the test itself is wrong.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// A holder has a certificate and its key.
type holder struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

// issue makes a certificate with the extension 1.2.3.purpose; of a nil holder, a root.
func (h *holder) issue(name string, authority bool, purpose int) *holder {
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, NotBefore: arrived.Add(-time.Hour), NotAfter: arrived.Add(time.Hour),
		IsCA: authority, BasicConstraintsValid: true,
		ExtraExtensions: []pkix.Extension{{Id: asn1.ObjectIdentifier{1, 2, 3, purpose}, Value: asn1.NullBytes}},
	}
	if h == nil {
		h = &holder{template, key}
	}
	return &holder{must(x509.ParseCertificate(must(x509.CreateCertificate(rand.Reader, template, h.cert, key.Public(), h.key)))), key}
}

// body signs a payload, and sends these certificates along.
func (h *holder) body(payload string, chain ...*holder) string {
	x5c := [][]byte{}
	for _, link := range chain {
		x5c = append(x5c, link.cert.Raw)
	}
	signer := must(jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: h.key}, (&jose.SignerOptions{}).WithHeader("x5c", x5c)))
	return `{"token":"` + must(must(signer.Sign([]byte(payload))).CompactSerialize()) + `"}`
}

func hierarchy() (leaf, issuer, root *holder) {
	root = root.issue("root", true, 0)
	issuer = root.issue("issuer", true, 1)
	return issuer.issue("leaf", false, 2), issuer, root
}

func chained(root *holder) verify.Spec {
	return verify.Spec{
		JWT: "ES256", JSON: "/token",
		Keys:   &verify.Keys{Roots: []string{fmt.Sprintf("%x", sha256.Sum256(root.cert.Raw))}, IssuerOID: "1.2.3.1", LeafOID: "1.2.3.2"},
		Claims: &verify.Claims{NoExpiry: true, Payload: map[string]string{"/*/app": "mine also-mine", "/*/stage?": "live"}},
	}
}

const ofMyApp = `{"data":{"app":"mine"}}`

func TestChain(t *testing.T) {
	leaf, issuer, root := hierarchy()
	fakeLeaf, fakeIssuer, fakeRoot := hierarchy()
	customer, otherIssuer, noAuthority := issuer.issue("leaf", false, 9), root.issue("other", true, 9), root.issue("end", false, 1)
	cousin, usurper := otherIssuer.issue("leaf", false, 2), noAuthority.issue("leaf", false, 2)
	saying := func(payload string) string { return leaf.body(payload, leaf, issuer, root) }
	v := mustCompile(t, chained(root), verify.Options{})
	for _, c := range []struct{ name, body, want string }{
		{"genuine", saying(ofMyApp), "ok"},
		{"another member and value", saying(`{"summary":{"app":"also-mine","stage":"live"}}`), "ok"},
		{"another's app", saying(`{"data":{"app":"theirs"}}`), "mismatch"},
		{"another's app beside mine", saying(`{"data":{"app":"theirs"},"more":{"app":"mine"}}`), "mismatch"},
		{"no app", saying(`{"data":{}}`), "mismatch"},
		{"another stage", saying(`{"data":{"app":"mine","stage":"test"}}`), "mismatch"},
		{"a root of the same name", fakeLeaf.body(ofMyApp, fakeLeaf, fakeIssuer, fakeRoot), "mismatch"},
		{"the pinned root behind others", fakeLeaf.body(ofMyApp, fakeLeaf, fakeIssuer, root), "mismatch"},
		{"a borrowed chain", fakeLeaf.body(ofMyApp, leaf, issuer, root), "mismatch"},
		{"a leaf for another purpose", customer.body(ofMyApp, customer, issuer, root), "mismatch"},
		{"the right issuer, beside the path", cousin.body(ofMyApp, cousin, issuer, otherIssuer, root), "mismatch"},
		{"an issuer that is no authority", usurper.body(ofMyApp, usurper, noAuthority, root), "mismatch"},
		{"no chain", leaf.body(ofMyApp), "malformed"},
		{"a chain too long", leaf.body(ofMyApp, leaf, issuer, root, root, root), "malformed"},
		{"a token too long", saying(ofMyApp + strings.Repeat(" ", 200<<10)), "malformed"},
		{"a line end within", strings.Replace(saying(ofMyApp), ".", `.\n`, 1), "malformed"},
		{"the bare payload", `{"token":` + ofMyApp + `}`, "malformed"},
		{"no token", `{}`, "missing"},
	} {
		if err := v.Verify(t.Context(), post(c.body)); outcome(t, err) != c.want {
			t.Errorf("P15 %s: %v, want %s", c.name, err, c.want)
		}
	}
	late := post(saying(ofMyApp))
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
	if err := v.Verify(t.Context(), post(testLeaf.body(ofMyApp, testLeaf, testIssuer))); err != nil {
		t.Error(err)
	}
	if v.Verify(t.Context(), post(leaf.body(ofMyApp, leaf, issuer, root))) == nil {
		t.Error("the root that was replaced still vouches")
	}
}

// FuzzChain: whatever certificate stands before a genuine issuer and root, and whatever
// the header says besides, nothing panics and a stranger's token is refused.
func FuzzChain(f *testing.F) {
	leaf, issuer, root := hierarchy()
	stranger, _, _ := hierarchy()
	v := must(verify.Compile([]verify.Spec{chained(root)}, verify.Options{}))
	f.Add(leaf.cert.Raw, `{"alg":"none"}`)
	f.Add(stranger.cert.Raw, `{"alg":"ES256","x5c":[null,""]}`)
	f.Fuzz(func(t *testing.T, der []byte, header string) {
		body := stranger.body(ofMyApp, &holder{cert: &x509.Certificate{Raw: der}}, issuer, root)
		other := `{"token":"` + base64.RawURLEncoding.EncodeToString([]byte(header)) + body[strings.IndexByte(body, '.'):]
		for _, body := range []string{body, other} {
			if outcome(t, v.Verify(t.Context(), post(body))) == "ok" {
				t.Error("accepted")
			}
		}
	})
}
