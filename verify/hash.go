package verify

import (
	"context"
	"crypto/hmac"
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"fmt"
	"hash"
	"io"
	"sync"
)

// newHash returns the named hash function. MD5 and SHA-1 are weak, but some providers still
// use them.
func newHash(name string) (func() hash.Hash, error) {
	switch name {
	case "md5":
		return md5.New, nil
	case "sha1":
		return sha1.New, nil
	case "sha256":
		return sha256.New, nil
	case "sha384":
		return sha512.New384, nil
	case "sha512":
		return sha512.New, nil
	}
	return nil, fmt.Errorf("%q is not one of md5, sha1, sha256, sha384, sha512", name)
}

// keyedHash verifies an HMAC or, if plain is set, a hash of text that includes the secret.
type keyedHash struct {
	hash    func() hash.Hash
	plain   bool
	secrets *keyring[*hashKey]
}

// A hashKey is a decoded secret and a pool of hash.Hash values for it. The pool avoids
// initializing a new HMAC for every delivery.
type hashKey struct {
	secret []byte
	hashes sync.Pool
}

func hashKeyOf(decode func(string) ([]byte, error)) func(string) (*hashKey, error) {
	return func(text string) (*hashKey, error) {
		secret, err := decode(text)
		return &hashKey{secret: secret}, err
	}
}

func (k *keyedHash) check(_ context.Context, _ *scope, render func(io.Writer, []byte) error, signatures [][]byte) (bool, error) {
	keys, err := k.secrets.get()
	if err != nil {
		return false, &Error{Kind: Unavailable, Location: locationSecrets, Err: err}
	}
	for _, key := range keys {
		sum, err := k.sum(key, render)
		if err != nil {
			return false, err
		}
		for _, sig := range signatures {
			if hmac.Equal(sum, sig) {
				return true, nil
			}
		}
	}
	return false, nil
}

func (k *keyedHash) sum(key *hashKey, render func(io.Writer, []byte) error) ([]byte, error) {
	w, used := key.hashes.Get().(hash.Hash)
	switch {
	case used:
		w.Reset()
	case k.plain:
		w = k.hash()
	default:
		w = hmac.New(k.hash, key.secret)
	}
	defer key.hashes.Put(w)
	if err := render(w, key.secret); err != nil {
		return nil, err
	}
	return w.Sum(nil), nil
}

func (k *keyedHash) checkSecret(secret string) error { _, err := k.secrets.decode(secret); return err }
func (k *keyedHash) ready() error                    { _, err := k.secrets.get(); return err }
