package verify

import (
	"context"
	"crypto"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net/netip"
	"strings"

	"github.com/go-jose/go-jose/v4"
)

// A keySource fetches public keys from allowed hosts. It uses a certificate URL in the
// delivery, a key set at a fixed URL, or an API that returns a key by ID.
type keySource struct {
	fetch     *fetcher
	allowlist *allowlist
	cert      location          // location of the certificate URL
	url       string            // URL of the key set or API
	post      map[string]string // request body for the API
	grant     grant             // the secret is added for each request
	params    map[string]string
	secrets   Secrets
}

func (c *compiler) keySource(spec *Spec) (*keySource, error) {
	k := spec.Keys
	switch {
	case len(k.Roots) > 0 || k.LeafOID+k.IssuerOID != "":
		return nil, errors.New("keys: roots requires jwt, and leaf_oid and issuer_oid require roots")
	case k.OAuth != nil && k.Post == nil && !strings.Contains(k.URL, "{kid}"):
		return nil, errors.New("keys.oauth: requires post, or {kid} in url")
	}
	a, err := compileAllowlist(k)
	if err != nil {
		return nil, err
	}
	s := &keySource{fetch: c.fetch, allowlist: a, post: k.Post, params: c.o.Params, secrets: c.secrets(spec)}
	switch {
	case (k.Certificate != "") == (k.URL != ""):
		return nil, errors.New("keys: set exactly one of certificate and url")
	case k.Certificate != "":
		s.cert, err = parseLocation(k.Certificate)
		return s, err
	}
	if s.url, err = a.allow(expandParams(k.URL, c.o.Params)); err != nil {
		return nil, errors.New("keys.url: " + err.Error())
	}
	s.grant, err = compileGrant(k.OAuth, a, c.o.Params)
	return s, err
}

// lookup returns the keys that the delivery refers to by certificate URL or key ID, and a
// function to call if one of them verifies the signature.
func (k *keySource) lookup(ctx context.Context, s *scope) (keys []crypto.PublicKey, markVerified func(), err error) {
	if k.cert.kind == "" {
		return k.byID(ctx, s.kid, s.r.Remote)
	}
	text, err := k.cert.one(s)
	if err != nil {
		return nil, nil, err
	}
	url, err := k.allowlist.allowUntrusted(text)
	if err != nil {
		return nil, nil, &Error{Kind: Malformed, Location: k.cert.String(), Err: err}
	}
	req := fetchRequest{url: url}
	body, err := k.fetch.get(ctx, req, false, s.r.Remote)
	if err != nil {
		return nil, nil, unavailable(err)
	}
	block, _ := pem.Decode(body)
	if block == nil || block.Type != "CERTIFICATE" {
		return nil, nil, unavailable(safeError("the response is not a PEM certificate"))
	}
	cert, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return nil, nil, unavailable(err)
	}
	if at := s.r.Arrived; at.Before(cert.NotBefore) || at.After(cert.NotAfter) {
		return nil, nil, &Error{Kind: Mismatch, Location: k.cert.String(), Detail: "the certificate is not valid at this time"}
	}
	return []crypto.PublicKey{cert.PublicKey}, func() { k.fetch.markVerified(req) }, nil
}

// unavailable wraps an error from fetching a key.
func unavailable(err error) error {
	return &Error{Kind: Unavailable, Location: "key", Detail: "could not be fetched", Err: err}
}

// byID returns the keys with the given ID, and a function to call if one of them verifies
// the signature. If the cached key set lacks the ID, byID refreshes it, since keys rotate.
func (k *keySource) byID(ctx context.Context, kid string, from netip.Addr) (keys []crypto.PublicKey, markVerified func(), err error) {
	if kid == "" || len(kid) > 256 {
		return nil, nil, &Error{Kind: Malformed, Location: "token", Detail: "the key ID is missing or too long"}
	}
	if k.post != nil || strings.Contains(k.url, kidInURL) {
		return k.fromAPI(ctx, kid, from)
	}
	req := fetchRequest{url: k.url}
	for _, refresh := range []bool{false, true} {
		body, err := k.fetch.get(ctx, req, refresh, from)
		if err != nil {
			return nil, nil, unavailable(err)
		}
		keys, err := keysInSet(body, kid)
		if err != nil {
			return nil, nil, unavailable(err)
		}
		if len(keys) > 0 {
			return keys, func() { k.fetch.markVerified(req) }, nil
		}
	}
	return nil, nil, &Error{Kind: Mismatch, Location: "token", Detail: "the key ID is not in the provider's key set"}
}

func usable(set []jose.JSONWebKey) (keys []crypto.PublicKey) {
	for _, key := range set {
		if kindOf(key.Key) != "" {
			keys = append(keys, key.Key)
		}
	}
	return keys
}

// expandParams replaces each {param:NAME} in text with its value.
func expandParams(text string, params map[string]string) string {
	for name, value := range params {
		text = strings.ReplaceAll(text, "{param:"+name+"}", value)
	}
	return text
}
