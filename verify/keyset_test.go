package verify

import (
	"crypto/elliptic"
	"encoding/base64"
	"fmt"
	"testing"
)

// oddSet returns a key set with one key of an unknown type and one whose x coordinate lacks
// its leading zero.
func oddSet() []byte {
	curve, encode := elliptic.P521().Params(), base64.RawURLEncoding.EncodeToString
	return fmt.Appendf(nil, `{"keys":[{"kid":"k","kty":"new"},{"kid":"k","kty":"EC","crv":"P-521","x":%q,"y":%q}]}`, encode(curve.Gx.Bytes()), encode(curve.Gy.Bytes()))
}

func TestOddSet(t *testing.T) {
	if keys, err := keysInSet(oddSet(), "k"); len(keys) != 1 {
		t.Errorf("%d keys, %v", len(keys), err)
	}
}

// FuzzKeySet checks that a key set never yields a symmetric or weak key.
func FuzzKeySet(f *testing.F) {
	f.Add(oddSet())
	f.Add([]byte(`{"keys":[null,{"kid":{}},{"kid":"k","kty":"oct","k":"AA"}]}`))
	f.Fuzz(func(t *testing.T, body []byte) {
		keys, _ := keysInSet(body, "k")
		for _, key := range keys {
			if kindOf(key) == "" {
				t.Errorf("got an unusable key of type %T", key)
			}
		}
	})
}
