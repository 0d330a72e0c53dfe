package verify

import (
	"crypto/hmac"
	"encoding/hex"
	"errors"
	"hash"
)

// bodyHash is a compiled BodyHash.
type bodyHash struct {
	query string
	new   func() hash.Hash
}

func compileBodyHash(b *BodyHash) (*bodyHash, error) {
	if b == nil {
		return nil, nil
	}
	if b.Query == "" {
		return nil, errors.New("body_hash.query: is missing")
	}
	h, err := newHash(b.Hash)
	return &bodyHash{b.Query, h}, err
}

// check returns an error unless the body matches the hash in the query.
func (b *bodyHash) check(r *request) error {
	if b == nil {
		return nil
	}
	text, err := r.queryValue(b.query)
	if errors.Is(err, errAbsent) {
		return &Error{Kind: Missing, Location: "query " + b.query}
	}
	if err != nil {
		return err
	}
	want, err := hex.DecodeString(text)
	if err != nil {
		return &Error{Kind: Malformed, Location: "query " + b.query, Detail: "not valid hex"}
	}
	h := b.new()
	h.Write(r.Body)
	if !hmac.Equal(h.Sum(nil), want) {
		return &Error{Kind: Mismatch, Location: "query " + b.query, Detail: "does not match the hash of the body"}
	}
	return nil
}
