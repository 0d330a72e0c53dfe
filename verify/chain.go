package verify

import (
	"crypto"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/hex"
	"encoding/json/v2"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Limits on the work that an unauthenticated certificate chain can cause.
const (
	maxChain   = 4
	maxRSABits = 4096
)

// A trustStore validates the certificate chain in a token's header (x5c, RFC 7515, section
// 4.1.6) against pinned roots. It does not check revocation.
type trustStore struct {
	roots              []*x509.Certificate
	fingerprints       [][sha256.Size]byte // identify trusted roots included in the chain
	leafOID, issuerOID string
}

func compileTrust(k *Keys) (*trustStore, error) {
	if k.Certificate+k.URL+k.Prefix+k.Suffix != "" || len(k.Hosts)+len(k.Post) > 0 || k.OAuth != nil {
		return nil, errors.New("keys.roots: can only be combined with leaf_oid and issuer_oid")
	}
	for _, oid := range []string{k.LeafOID, k.IssuerOID} {
		if _, err := x509.ParseOID(oid); oid != "" && err != nil {
			return nil, fmt.Errorf("keys: %q is not a valid object identifier", oid)
		}
	}
	t := &trustStore{leafOID: k.LeafOID, issuerOID: k.IssuerOID}
	for i, text := range k.Roots {
		if root := parseAuthority(text); root != nil {
			t.roots = append(t.roots, root)
			continue
		}
		sum, err := hex.DecodeString(strings.ReplaceAll(text, ":", ""))
		if err != nil || len(sum) != sha256.Size {
			return nil, fmt.Errorf("keys.roots[%d]: must be a CA certificate in PEM format or a SHA-256 fingerprint in hex", i)
		}
		t.fingerprints = append(t.fingerprints, [sha256.Size]byte(sum))
	}
	return t, nil
}

// parseAuthority parses a CA certificate in PEM format. It returns nil for anything else.
func parseAuthority(text string) *x509.Certificate {
	if block, _ := pem.Decode([]byte(text)); block != nil {
		if cert, err := x509.ParseCertificate(block.Bytes); err == nil && cert.IsCA {
			return cert
		}
	}
	return nil
}

// key returns the public key of the token's leaf certificate if the chain is valid at the
// given time.
func (t *trustStore) key(compact string, at time.Time) (crypto.PublicKey, error) {
	certs := parseChain(compact)
	if len(certs) == 0 {
		return nil, &Error{Kind: Malformed, Location: "token", Detail: "x5c must contain 1 to 4 usable certificates"}
	}
	o := x509.VerifyOptions{
		Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool(),
		CurrentTime: at, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	}
	for _, root := range t.roots {
		o.Roots.AddCert(root)
	}
	for _, cert := range certs[1:] {
		if slices.Contains(t.fingerprints, sha256.Sum256(cert.Raw)) {
			o.Roots.AddCert(cert)
		} else {
			o.Intermediates.AddCert(cert)
		}
	}
	chains, err := certs[0].Verify(o)
	if err != nil {
		return nil, &Error{Kind: Mismatch, Location: "token", Detail: "the certificate chain has no trusted root, or is not valid at this time", Err: err}
	}
	for _, chain := range chains {
		if len(chain) > 1 && hasExtension(chain[0], t.leafOID) && hasExtension(chain[1], t.issuerOID) {
			return certs[0].PublicKey, nil
		}
	}
	return nil, &Error{Kind: Mismatch, Location: "token", Detail: "the certificates were issued for another purpose"}
}

// parseChain returns the certificates in a token's header, or nil if any is invalid or
// exceeds the limits.
func parseChain(compact string) (certs []*x509.Certificate) {
	protected, _, _ := strings.Cut(compact, ".")
	text, err := base64.RawURLEncoding.DecodeString(protected)
	var header struct {
		Chain [][]byte `json:"x5c"`
	}
	if err != nil || json.Unmarshal(text, &header) != nil || len(header.Chain) > maxChain {
		return nil
	}
	for _, der := range header.Chain {
		cert, err := x509.ParseCertificate(der)
		if err != nil {
			return nil
		}
		if key, ok := cert.PublicKey.(*rsa.PublicKey); ok {
			if key.N.BitLen() > maxRSABits || kindOf(key) == "" {
				return nil
			}
		}
		certs = append(certs, cert)
	}
	return certs
}

func hasExtension(cert *x509.Certificate, oid string) bool {
	return oid == "" || slices.ContainsFunc(cert.Extensions, func(e pkix.Extension) bool { return e.Id.String() == oid })
}
