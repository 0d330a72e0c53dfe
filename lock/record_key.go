package lock

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
)

// A Digest is a SHA-256 sum: of an event key's text, where it is the indexed
// key of a record, or of a delivery's payload.
type Digest [sha256.Size]byte

// String returns the digest in lower-case hex.
func (d Digest) String() string { return hex.EncodeToString(d[:]) }

// MarshalText returns the digest in hex.
func (d Digest) MarshalText() ([]byte, error) { return marshalHex(d[:]) }

// UnmarshalText takes what MarshalText returned.
func (d *Digest) UnmarshalText(text []byte) error { return unmarshalHex(d[:], text) }

func marshalHex(b []byte) ([]byte, error) { return hex.AppendEncode(nil, b), nil }

func unmarshalHex(into, text []byte) error {
	if len(text) != hex.EncodedLen(len(into)) {
		return hex.ErrLength
	}
	_, err := hex.Decode(into, text)
	return err
}

// A Token says whose claim a record is: a random value, one per attempt, made
// before the first write.
type Token [16]byte

// NewToken returns a random token.
func NewToken() (t Token) {
	rand.Read(t[:])
	return t
}

// MarshalText returns the token in hex.
func (t Token) MarshalText() ([]byte, error) { return marshalHex(t[:]) }

// UnmarshalText takes what MarshalText returned.
func (t *Token) UnmarshalText(text []byte) error { return unmarshalHex(t[:], text) }

// A Version names one write of a record: a random value, new for every write.
// A change names the version it expects, and nothing else is compared. The
// zero Version, None, expects that there is no record.
type Version [16]byte

// None is the version of a record that does not exist.
var None Version

// NewVersion returns a random version.
func NewVersion() (v Version) {
	rand.Read(v[:])
	return v
}

// MarshalText returns the version in hex.
func (v Version) MarshalText() ([]byte, error) { return marshalHex(v[:]) }

// UnmarshalText takes what MarshalText returned.
func (v *Version) UnmarshalText(text []byte) error { return unmarshalHex(v[:], text) }

// A Key addresses one record.
type Key struct {
	// Namespace says which apps share claims. At most 64 bytes of visible ASCII.
	Namespace string
	// Scope is the route's name, or what the route calls its scope. At most
	// 128 bytes of visible ASCII.
	Scope string
	// Digest is the SHA-256 of the event key's text.
	Digest Digest
}

// KeyOf returns the key under which the event with this key text is claimed.
func KeyOf(namespace, scope, text string) Key {
	return Key{Namespace: namespace, Scope: scope, Digest: sha256.Sum256([]byte(text))}
}

// MaxKeyText bounds an event key's text, in bytes.
const MaxKeyText = 16 << 10
