package signing

import (
	"bytes"
	"crypto"
	"crypto/ed25519"
	"crypto/hmac"
	_ "crypto/md5" // registers itself, as the others do
	"crypto/rand"
	_ "crypto/sha1"
	_ "crypto/sha256"
	_ "crypto/sha512"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"encoding/pem"
	"strings"

	"oncegate/verify"
)

var hashes = map[string]crypto.Hash{
	"md5": crypto.MD5, "sha1": crypto.SHA1, "sha256": crypto.SHA256, "sha384": crypto.SHA384, "sha512": crypto.SHA512,
}

// placeholders maps each signature placeholder to its encoder.
var placeholders = []struct {
	name   string
	encode func([]byte) string
}{
	{"{hex}", hex.EncodeToString},
	{"{HEX}", func(sig []byte) string { return strings.ToUpper(hex.EncodeToString(sig)) }},
	{"{base64}", base64.StdEncoding.EncodeToString},
	{"{base64url}", base64.RawURLEncoding.EncodeToString},
}

// signature signs text with the scheme's first usable key.
func signature(scheme verify.Scheme, text writer) ([]byte, error) {
	spec := scheme.Spec
	if spec.Keys != nil {
		return nil, ErrCannotSign
	}
	secrets, err := secretsOf(scheme)
	if err != nil {
		return nil, err
	}
	if spec.HMAC+spec.Hash != "" {
		return Sum(scheme, secrets[0], text)
	}
	key := firstPrivate(spec, secrets)
	if key == nil {
		return nil, ErrCannotSign
	}
	var message bytes.Buffer
	if err := text(&message, nil); err != nil {
		return nil, err
	}
	hash, signed := hashes[spec.ECDSA+spec.RSA], message.Bytes() // Ed25519 signs the text without hashing it first
	if hash != 0 {
		h := hash.New()
		h.Write(signed)
		signed = h.Sum(nil)
	}
	return key.Sign(rand.Reader, signed, hash)
}

// secretsOf returns the scheme's usable secrets, or ErrCannotSign if there are none.
func secretsOf(scheme verify.Scheme) ([]string, error) {
	secrets, err := scheme.Secrets()
	if err == nil && len(secrets) == 0 {
		err = ErrCannotSign
	}
	return secrets, err
}

// Sum computes the raw signature of text for an HMAC or hash scheme.
func Sum(scheme verify.Scheme, secret string, text writer) ([]byte, error) {
	key, err := scheme.Key(secret)
	if err != nil {
		return nil, err
	}
	hash := hashes[scheme.Spec.HMAC+scheme.Spec.Hash]
	w := hash.New()
	if scheme.Spec.HMAC != "" {
		w = hmac.New(hash.New, key)
	}
	if err := text(w, key); err != nil {
		return nil, err
	}
	return w.Sum(nil), nil
}

// firstPrivate returns the first private key in secrets, or nil if there is none.
func firstPrivate(spec *verify.Spec, secrets []string) crypto.Signer {
	for _, text := range secrets {
		if key := privateKey(spec, strings.TrimSpace(text)); key != nil {
			return key
		}
	}
	return nil
}

// privateKey parses a PEM private key, or a raw Ed25519 private key in the spec's encoding.
// It returns nil for anything else.
func privateKey(spec *verify.Spec, text string) crypto.Signer {
	if block, _ := pem.Decode([]byte(text)); block != nil {
		private, err := x509.ParsePKCS8PrivateKey(block.Bytes)
		if err != nil {
			return nil
		}
		signer, _ := private.(crypto.Signer)
		return signer
	}
	var raw []byte
	var err error
	if spec.Encoding == "hex" {
		raw, err = hex.DecodeString(text)
	} else {
		raw, err = base64.RawStdEncoding.DecodeString(strings.TrimRight(strings.TrimPrefix(text, "whsk_"), "="))
	}
	if err != nil || !spec.Ed25519 || len(raw) != ed25519.PrivateKeySize {
		return nil
	}
	return ed25519.NewKeyFromSeed(raw[:ed25519.SeedSize])
}
