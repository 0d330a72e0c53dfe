package verify

import (
	"bytes"
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"strings"
)

// A publicKeyScheme verifies Ed25519, ECDSA or RSA signatures.
type publicKeyScheme struct {
	schemeName string // ed25519, ecdsa, rsa
	hash       crypto.Hash
	secrets    *keyring[crypto.PublicKey]
	keys       *keySource // nil if the route's secrets are the keys
}

func (c *compiler) publicKey(s *Spec, schemeName string, lenient bool) (engine, int, error) {
	p := &publicKeyScheme{schemeName: schemeName}
	size := 0
	switch name := s.ECDSA + s.RSA; {
	case schemeName == "ed25519":
		size = ed25519.SignatureSize
	case name == "sha256":
		p.hash = crypto.SHA256
	case name == "sha512":
		p.hash = crypto.SHA512
	case name == "sha1":
		p.hash = crypto.SHA1
	default:
		return nil, 0, fmt.Errorf("%q is not one of sha1, sha256, sha512", name)
	}
	if s.Keys != nil {
		var err error
		p.keys, err = c.keySource(s)
		hasKeyID := s.Envelope != nil && s.Envelope.Kind != EnvelopeBase64
		if err == nil && p.keys.url != "" && !hasKeyID {
			err = errors.New("keys.url: requires a json or jws envelope with the key ID; otherwise use keys.certificate")
		}
		return p, size, err
	}
	decode, err := publicKeyDecoder(s.Encoding, schemeName)
	p.secrets = &keyring[crypto.PublicKey]{source: c.secrets(s), decode: decode, lenient: lenient}
	return p, size, err
}

func (p *publicKeyScheme) check(ctx context.Context, s *scope, render func(io.Writer, []byte) error, signatures [][]byte) (bool, error) {
	var keys []crypto.PublicKey
	var err error
	markVerified := func() {}
	if p.keys != nil {
		keys, markVerified, err = p.keys.lookup(ctx, s)
	} else if keys, err = p.secrets.get(); err != nil {
		err = &Error{Kind: Unavailable, Location: locationSecrets, Err: err}
	}
	if err != nil {
		return false, err
	}
	if p.hash == 0 {
		if err := s.r.reserve("body", len(s.r.Body)); err != nil {
			return false, err
		}
	}
	if s.protected != "" {
		render = signingInput(s.protected, render)
	}
	digest, err := p.digest(render)
	if err != nil {
		return false, err
	}
	for _, key := range keys {
		for _, sig := range signatures {
			if p.matches(key, digest, sig) {
				markVerified()
				return true, nil
			}
		}
	}
	return false, nil
}

// digest returns the hash of the signed text or, for Ed25519, the text itself.
func (p *publicKeyScheme) digest(render func(io.Writer, []byte) error) ([]byte, error) {
	if p.hash == 0 {
		var b bytes.Buffer
		err := render(&b, nil)
		return b.Bytes(), err
	}
	h := p.hash.New()
	if err := render(h, nil); err != nil {
		return nil, err
	}
	return h.Sum(nil), nil
}

func (p *publicKeyScheme) matches(key crypto.PublicKey, digest, sig []byte) bool {
	switch k := key.(type) {
	case ed25519.PublicKey:
		return p.schemeName == "ed25519" && ed25519.Verify(k, digest, sig)
	case *ecdsa.PublicKey:
		return p.schemeName == "ecdsa" && ecdsa.VerifyASN1(k, digest, sig)
	case *rsa.PublicKey:
		return p.schemeName == "rsa" && rsa.VerifyPKCS1v15(k, p.hash, digest, sig) == nil
	}
	return false
}

func (p *publicKeyScheme) checkSecret(secret string) error {
	if p.secrets == nil {
		return errors.New("public keys are fetched from the provider, and no secret is needed")
	}
	_, err := p.secrets.decode(secret)
	return err
}

func (p *publicKeyScheme) ready() error {
	if p.secrets == nil {
		return nil
	}
	_, err := p.secrets.get()
	return err
}

// publicKeyDecoder returns a function that parses a key for the named scheme. The key is
// either PEM, or DER or raw Ed25519 bytes in the given encoding.
func publicKeyDecoder(encoding, schemeName string) (func(string) (crypto.PublicKey, error), error) {
	var raw func(string) ([]byte, error)
	switch encoding {
	case "", "base64":
		raw = decodeBase64
	case "hex":
		raw = decodeHex
	case "whpk":
		raw = decodeWhpk
	default:
		return nil, fmt.Errorf("encoding: %q is not one of hex, base64, whpk for a public key", encoding)
	}
	return func(text string) (key crypto.PublicKey, err error) {
		text = strings.TrimSpace(text)
		switch {
		case text == "":
			return key, errBlank
		case strings.HasPrefix(text, "-----BEGIN"):
			key, err = parsePEM([]byte(text))
		default:
			var b []byte
			if b, err = raw(text); err == nil {
				key, err = parseRaw(b, schemeName)
			}
		}
		if err == nil && kindOf(key) != schemeName {
			err = fmt.Errorf("is not a usable %s key", schemeName)
		}
		return key, err
	}, nil
}

// decodeWhpk reads a key as Standard Webhooks writes it: whpk_ for the public
// key, whsk_ for the private one.
func decodeWhpk(s string) ([]byte, error) {
	for _, prefix := range []string{"whpk_", "whsk_"} {
		if text, ok := strings.CutPrefix(s, prefix); ok {
			return decodeBase64(text)
		}
	}
	return nil, errors.New("must begin with whpk_ or whsk_")
}

func parseRaw(b []byte, schemeName string) (crypto.PublicKey, error) {
	switch {
	case schemeName == "ed25519" && len(b) == ed25519.PublicKeySize:
		return ed25519.PublicKey(b), nil
	case schemeName == "ed25519" && len(b) == ed25519.PrivateKeySize:
		return ed25519.NewKeyFromSeed(b[:ed25519.SeedSize]).Public(), nil
	}
	public, err := x509.ParsePKIXPublicKey(b)
	if err != nil {
		return nil, errors.New("is not a DER public key")
	}
	return public, nil
}

func parsePEM(text []byte) (crypto.PublicKey, error) {
	if !bytes.ContainsRune(text, '\n') { // some APIs omit the line breaks
		text = bytes.Replace(text, []byte("KEY-----"), []byte("KEY-----\n"), 1)
		text = bytes.Replace(text, []byte("-----END"), []byte("\n-----END"), 1)
	}
	block, rest := pem.Decode(text)
	if block == nil || len(bytes.TrimSpace(rest)) > 0 {
		return nil, errors.New("must contain exactly one PEM block")
	}
	switch block.Type {
	case "PUBLIC KEY":
		public, err := x509.ParsePKIXPublicKey(block.Bytes)
		if err == nil {
			return public, nil
		}
	case "CERTIFICATE":
		cert, err := x509.ParseCertificate(block.Bytes)
		if err == nil {
			return cert.PublicKey, nil
		}
	case "PRIVATE KEY":
		private, err := x509.ParsePKCS8PrivateKey(block.Bytes)
		if signer, ok := private.(crypto.Signer); err == nil && ok {
			return signer.Public(), nil
		}
	}
	return nil, errors.New("is not a valid PUBLIC KEY, CERTIFICATE or PRIVATE KEY in PEM format")
}

// kindOf returns the scheme name for key, or "" if the key is unsupported or too weak.
func kindOf(key crypto.PublicKey) string {
	switch k := key.(type) {
	case ed25519.PublicKey:
		if !smallOrder(k) {
			return "ed25519"
		}
	case *ecdsa.PublicKey:
		if k.Curve == elliptic.P256() || k.Curve == elliptic.P384() || k.Curve == elliptic.P521() {
			return "ecdsa"
		}
	case *rsa.PublicKey:
		if k.N.BitLen() >= 2048 {
			return "rsa"
		}
	}
	return ""
}

// smallOrder reports whether key is a weak Ed25519 key (a small-order point), such as the
// all-zero key found in many examples. Such a key accepts one fixed signature (R = identity,
// S = 0) for about one in eight messages or more, so anyone can forge deliveries. The
// function tries that signature on 128 messages.
func smallOrder(key ed25519.PublicKey) bool {
	sig := make([]byte, ed25519.SignatureSize)
	sig[0] = 1
	for i := range byte(128) {
		if ed25519.Verify(key, []byte{i}, sig) {
			return true
		}
	}
	return false
}
