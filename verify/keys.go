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

// A keySource gets public keys from pinned hosts: a certificate whose URL the
// delivery names, a set of keys at a fixed URL, or one key by its ID from an
// API that wants credentials.
type keySource struct {
	fetch   *fetcher
	pins    *pins
	cert    place             // the place of the certificate's URL
	url     string            // of the set of keys, or of the API
	post    map[string]string // what the API is asked
	grant   grant             // without its secret
	params  map[string]string
	secrets Secrets
}

func (c *compiler) keySource(spec *Spec) (*keySource, error) {
	k := spec.Keys
	switch {
	case len(k.Roots) > 0 || k.LeafOID+k.IssuerOID != "":
		return nil, errors.New("keys: roots belongs to jwt, and leaf_oid and issuer_oid to roots")
	case k.OAuth != nil && k.Post == nil && !strings.Contains(k.URL, "{kid}"):
		return nil, errors.New("keys.oauth: is for an API: post, or {kid} in url")
	}
	p, err := compilePins(k)
	if err != nil {
		return nil, err
	}
	s := &keySource{fetch: c.fetch, pins: p, post: k.Post, params: c.o.Params, secrets: c.secrets(spec)}
	switch {
	case (k.Certificate != "") == (k.URL != ""):
		return nil, errors.New("keys: either certificate or url has to be set")
	case k.Certificate != "":
		s.cert, err = parsePlace(k.Certificate)
		return s, err
	}
	if s.url, err = p.allow(expandParams(k.URL, c.o.Params)); err != nil {
		return nil, errors.New("keys.url: " + err.Error())
	}
	s.grant, err = compileGrant(k.OAuth, p, c.o.Params)
	return s, err
}

// named returns the key that the delivery names, by certificate or by ID, and what
// to call when a signature holds by it.
func (k *keySource) named(ctx context.Context, s *scope) (keys []crypto.PublicKey, prove func(), err error) {
	if k.cert.kind == "" {
		return k.byID(ctx, s.kid, s.r.Remote)
	}
	text, err := k.cert.one(s)
	if err != nil {
		return nil, nil, err
	}
	url, err := k.pins.allowNamed(text)
	if err != nil {
		return nil, nil, &Error{Kind: Malformed, Place: k.cert.String(), Err: err}
	}
	q := fetchRequest{url: url}
	body, err := k.fetch.get(ctx, q, false, s.r.Remote)
	if err != nil {
		return nil, nil, unavailable(err)
	}
	block, _ := pem.Decode(body)
	if block == nil || block.Type != "CERTIFICATE" {
		return nil, nil, unavailable(failure("no certificate stands there"))
	}
	cert, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return nil, nil, unavailable(err)
	}
	if at := s.r.Arrived; at.Before(cert.NotBefore) || at.After(cert.NotAfter) {
		return nil, nil, &Error{Kind: Mismatch, Place: k.cert.String(), Detail: "the certificate is not valid at this time"}
	}
	return []crypto.PublicKey{cert.PublicKey}, func() { k.fetch.prove(q) }, nil
}

// unavailable says that a key could not be had.
func unavailable(err error) error {
	return &Error{Kind: Unavailable, Place: "key", Detail: "it could not be fetched", Err: err}
}

// byID returns the keys with that ID. A set that doesn't know it is fetched
// anew, since keys rotate.
// It returns, too, what to call when a token holds by one.
func (k *keySource) byID(ctx context.Context, kid string, from netip.Addr) (keys []crypto.PublicKey, prove func(), err error) {
	if kid == "" || len(kid) > 256 {
		return nil, nil, &Error{Kind: Malformed, Place: "token", Detail: "names no key"}
	}
	if k.post != nil || strings.Contains(k.url, kidInURL) {
		return k.fromAPI(ctx, kid, from)
	}
	q := fetchRequest{url: k.url}
	for _, newer := range []bool{false, true} {
		body, err := k.fetch.get(ctx, q, newer, from)
		if err != nil {
			return nil, nil, unavailable(err)
		}
		keys, err := keysInSet(body, kid)
		if err != nil {
			return nil, nil, unavailable(err)
		}
		if len(keys) > 0 {
			return keys, func() { k.fetch.prove(q) }, nil
		}
	}
	return nil, nil, &Error{Kind: Mismatch, Place: "token", Detail: "names a key that is not in the set"}
}

func usable(set []jose.JSONWebKey) (keys []crypto.PublicKey) {
	for _, key := range set {
		if kindOf(key.Key) != "" {
			keys = append(keys, key.Key)
		}
	}
	return keys
}

// expandParams puts the values of parameters into a text.
func expandParams(text string, params map[string]string) string {
	for name, value := range params {
		text = strings.ReplaceAll(text, "{param:"+name+"}", value)
	}
	return text
}
