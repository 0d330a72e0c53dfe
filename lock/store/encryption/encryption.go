// Package encryption encrypts stored requests, stored responses, exceptions' messages and the
// details of delivery log entries.
//
//	ring, err := encryption.NewKeyring([]encryption.Key{{ID: "k2", Secret: k2}, {ID: "k1", Secret: k1}})
//	store := encryption.Wrap(backend, ring)
//
// The first key encrypts, and all keys decrypt. To rotate keys, add a new key at the front
// and keep the old ones until their data has expired.
//
// # Format
//
// lock.Seal prefixes a blob with a format byte and an empty key ID. This package fills in
// the key ID and replaces the content with
//
//	salt (16 random bytes), AES-256-GCM of the content
//
// The AES key is derived from the named key and the salt with HKDF-SHA256. Each blob thus
// has its own key, so GCM's limit on messages per key does not apply. The namespace, scope,
// digest, column and log entry ID are authenticated, so a blob cannot be moved to another
// claim, column or entry.
//
// A blob whose key is missing is returned unchanged, and lock.Unseal then fails with
// lock.ErrUnreadable.
//
// # What is not encrypted
//
//   - Event keys and tags, which must be searchable.
//   - Causes, the steps of attempts, and operators' names and comments.
//   - Documents that are not private, such as object locks.
//   - The delivery log columns that are used to filter and count.
//   - Data that was stored before encryption was enabled. It remains readable.
package encryption

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"

	"oncegate/lock"
)

// A Key is a named encryption key.
type Key struct {
	ID     string // 1 to 255 bytes; stored with each blob, so it must not change
	Secret [32]byte
}

// A Keyring encrypts with its first key and decrypts with any of its keys. It is safe for
// concurrent use.
type Keyring struct {
	first   string
	secrets map[string][]byte
}

// NewKeyring returns a Keyring for keys, which must not be empty and must have distinct IDs.
func NewKeyring(keys []Key) (*Keyring, error) {
	if len(keys) == 0 {
		return nil, errors.New("encryption: at least one key is required")
	}
	keyring := &Keyring{first: keys[0].ID, secrets: map[string][]byte{}}
	for _, k := range keys {
		if k.ID == "" || len(k.ID) > 255 || keyring.secrets[k.ID] != nil {
			return nil, errors.New("encryption: key IDs must be unique and 1 to 255 bytes long")
		}
		keyring.secrets[k.ID] = k.Secret[:]
	}
	return keyring, nil
}

const (
	format   = 1 // the format byte that lock.Seal writes
	saltSize = 16
)

// A column identifies the field that a blob belongs to.
type column byte

const (
	responseHeader column = 'h'
	responseBody   column = 'b'
	request        column = 'r'
	privateDetail  column = 'd'
	documentValue  column = 'v'
	facts          column = 'e'
)

// associatedData returns the data that is authenticated with a blob. NUL is a safe separator
// because namespaces and scopes cannot contain it.
func associatedData(k *lock.Key, c column) []byte {
	b := append([]byte(k.Namespace), 0)
	b = append(append(b, k.Scope...), 0, byte(c))
	return append(b, k.Digest[:]...)
}

// SealFacts encrypts the details of a delivery log entry. blob must come from lock.Seal. key
// and id identify the entry.
func (k *Keyring) SealFacts(blob []byte, key *lock.Key, id [16]byte) ([]byte, error) {
	return k.seal(blob, append(associatedData(key, facts), id[:]...))
}

// OpenFacts reverses SealFacts. It returns blob unchanged if that is not encrypted or cannot
// be decrypted.
func (k *Keyring) OpenFacts(blob []byte, key *lock.Key, id [16]byte) []byte {
	return k.open(blob, append(associatedData(key, facts), id[:]...))
}

// seal encrypts a blob from lock.Seal. It returns any other blob, including an encrypted
// one, unchanged.
func (k *Keyring) seal(blob, associated []byte) ([]byte, error) {
	if len(blob) < 2 || blob[0] != format || blob[1] != 0 {
		return blob, nil
	}
	head := append([]byte{format, byte(len(k.first))}, k.first...)
	out := make([]byte, len(head)+saltSize, len(head)+saltSize+len(blob)+16)
	copy(out, head)
	salt := out[len(head):]
	rand.Read(salt)
	aead, err := deriveCipher(k.secrets[k.first], salt)
	if err != nil {
		return nil, err
	}
	return aead.Seal(out, make([]byte, aead.NonceSize()), blob[2:], associated), nil
}

// open decrypts blob. It returns blob unchanged if that is not encrypted or cannot be
// decrypted.
func (k *Keyring) open(blob, associated []byte) []byte {
	if len(blob) < 2 || blob[0] != format || blob[1] == 0 {
		return blob
	}
	rest := blob[2:]
	n := int(blob[1])
	if len(rest) < n+saltSize {
		return blob
	}
	secret := k.secrets[string(rest[:n])]
	if secret == nil {
		return blob
	}
	aead, err := deriveCipher(secret, rest[n:n+saltSize])
	if err != nil {
		return blob
	}
	content, err := aead.Open([]byte{format, 0}, make([]byte, aead.NonceSize()), rest[n+saltSize:], associated)
	if err != nil {
		return blob
	}
	return content
}

// deriveCipher returns the cipher for one blob. A fixed nonce is safe because every blob has
// a different salt, and so a different key.
func deriveCipher(secret, salt []byte) (cipher.AEAD, error) {
	key, err := hkdf.Key(sha256.New, secret, salt, "oncegate blob 1", 32)
	if err != nil {
		return nil, fmt.Errorf("encryption: %w", err)
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, fmt.Errorf("encryption: %w", err)
	}
	return cipher.NewGCM(block)
}
