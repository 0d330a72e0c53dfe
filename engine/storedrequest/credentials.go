package storedrequest

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/sha256"
	"maps"
	"net/http"
	"slices"

	"oncegate/config"
	"oncegate/delivery"
	"oncegate/verify"
	"oncegate/verify/signing"
)

// MarshalFor is like [Marshal], but if d contains one of v's secrets as a token or password, it
// encrypts that with a key from the same secret. Every replica that can verify the request can then
// send it. A reader of the store cannot forge events, even with the secret that this one replaces.
//
// Credentials that only the app checks stay as they are, because nothing could supply them after
// a rotation.
func MarshalFor(v *verify.Verifier, d *delivery.Delivery) []byte {
	rest := v.WithoutTokens(d)
	e := envelopeOf(rest)
	if removed := difference(d, rest); removed != nil {
		e.Resign = true
		e.Unconfirmed = !d.Resign
		e.Tokens = encrypt(signing.SecretOf(v, d), removed)
	}
	return e.write(rest.Body)
}

// difference encodes the parts of d that differ in rest. It returns nil if there are none.
func difference(d, rest *delivery.Delivery) []byte {
	removed := envelope{Target: d.Target, Header: http.Header{}}
	for name, values := range d.Header {
		if !slices.Equal(values, rest.Header[name]) {
			removed.Header[name] = values
		}
	}
	switch {
	case !bytes.Equal(d.Body, rest.Body):
		return removed.write(d.Body)
	case d.Target != rest.Target, len(removed.Header) > 0:
		return removed.write(nil)
	}
	return nil
}

// restoreTokens puts the encrypted parts back, and returns the body. If none of the routes has their
// secret, the request fails verification until an operator confirms it.
func (e *envelope) restoreTokens(body []byte, routes []*config.Route) []byte {
	e.Resign = e.Resign && !e.Unconfirmed
	e.Unconfirmed = false
	tokens := e.Tokens
	e.Tokens = nil
	if tokens == nil {
		return body
	}
	for _, r := range routes {
		for _, secret := range r.Verifier.Secrets() {
			removed, original, err := decode(decrypt(secret, tokens))
			if err != nil {
				continue
			}
			e.Target = removed.Target
			maps.Copy(e.Header, removed.Header)
			if len(original) > 0 {
				return original
			}
			return body
		}
	}
	return body
}

// encrypt returns the nonce and the ciphertext. The nonce is a MAC of the plaintext, because a
// batch's copies of one request must be equal.
func encrypt(secret string, plain []byte) []byte {
	aead, nonceKey := keysOf(secret)
	mac := hmac.New(sha256.New, nonceKey)
	mac.Write(plain)
	nonce := mac.Sum(nil)[:aead.NonceSize()]
	return slices.Concat(nonce, aead.Seal(nil, nonce, plain, nil))
}

// decrypt returns nil unless text was encrypted with the secret.
func decrypt(secret string, text []byte) []byte {
	aead, _ := keysOf(secret)
	n := aead.NonceSize()
	if len(text) < n {
		return nil
	}
	plain, _ := aead.Open(nil, text[:n], text[n:], nil)
	return plain
}

// keysOf derives the keys for a secret. Stored requests depend on this, so it must not change.
func keysOf(secret string) (_ cipher.AEAD, nonceKey []byte) {
	// These calls fail only for invalid lengths.
	keys, _ := hkdf.Key(sha256.New, []byte(secret), nil, "oncegate stored credentials", 64)
	block, _ := aes.NewCipher(keys[:32])
	aead, _ := cipher.NewGCM(block)
	return aead, keys[32:]
}
