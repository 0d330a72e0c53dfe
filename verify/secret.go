package verify

import (
	"crypto/sha1"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"golang.org/x/text/unicode/norm"
)

// A keyring decodes secrets into keys and caches them until the secrets change. Its errors
// identify a secret by position and never include its value.
type keyring[K any] struct {
	source Secrets
	decode func(text string) (K, error)
	// If lenient is true, secrets that cannot be decoded are skipped. It is set for the
	// schemes in an "any" list, which share the route's secrets but may need different
	// encodings.
	lenient bool

	mu   sync.Mutex // guards the fields below
	raw  []string
	keys []K
}

var errNoSecret = errors.New("no secret is configured")

// get returns the keys for the current secrets.
func (k *keyring[K]) get() ([]K, error) {
	raw, err := k.source()
	if err != nil {
		return nil, err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.raw != nil && slices.Equal(raw, k.raw) {
		return k.keys, nil
	}
	if len(raw) == 0 {
		return nil, errNoSecret
	}
	var keys []K
	var errs []error
	for i, text := range raw {
		key, err := k.decode(text)
		switch {
		case err == nil:
			keys = append(keys, key)
		case !k.lenient || strings.TrimSpace(text) == "":
			errs = append(errs, fmt.Errorf("secret %d of %d: %w", i+1, len(raw), err))
		}
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	k.raw = slices.Clone(raw)
	k.keys = keys
	return keys, nil
}

// errBlank means that a secret is empty or contains only whitespace.
var errBlank = errors.New("is empty")

// hmacKey returns a function that decodes secrets in the given encoding.
func hmacKey(encoding string) (func(string) ([]byte, error), error) {
	var decode func(string) ([]byte, error)
	switch encoding {
	case "", "text":
		decode = func(s string) ([]byte, error) { return []byte(s), nil }
	case "nfkd":
		decode = func(s string) ([]byte, error) { return norm.NFKD.Bytes([]byte(s)), nil }
	case "hex":
		decode = decodeHex
	case "base64":
		decode = decodeBase64
	case "whsec":
		decode = func(s string) ([]byte, error) {
			s = strings.TrimPrefix(s, "v1,")
			return decodeBase64(strings.TrimPrefix(s, "whsec_"))
		}
	case "sha1":
		decode = func(s string) ([]byte, error) {
			sum := sha1.Sum([]byte(s))
			return sum[:], nil
		}
	default:
		return nil, fmt.Errorf("encoding: %q is not one of text, hex, base64, whsec, nfkd, sha1", encoding)
	}
	return func(text string) ([]byte, error) {
		if strings.TrimSpace(text) == "" {
			return nil, errBlank
		}
		key, err := decode(text)
		if err == nil && len(key) == 0 {
			err = errBlank
		}
		return key, err
	}, nil
}

// stray holds the characters that are ignored around an encoded key, of which they cannot be a part.
const stray = " \t\r\n\u00a0\"'"

func decodeHex(s string) ([]byte, error) {
	b, err := hex.DecodeString(strings.Trim(s, stray))
	if err != nil {
		return nil, errors.New("is not valid hex")
	}
	return b, nil
}

// decodeBase64 reads standard base64, padded or not.
func decodeBase64(s string) ([]byte, error) {
	b, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(strings.Trim(s, stray), "="))
	if err != nil {
		return nil, errors.New("is not valid base64")
	}
	return b, nil
}
