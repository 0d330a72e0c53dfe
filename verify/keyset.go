package verify

import (
	"crypto"
	"encoding/base64"
	"encoding/json"

	"github.com/go-jose/go-jose/v4"
)

// keysInSet returns the usable keys with the given ID from a JSON Web Key Set. It skips
// invalid keys, as RFC 7517, section 5 recommends.
func keysInSet(body []byte, kid string) ([]crypto.PublicKey, error) {
	var set struct {
		Keys []map[string]any `json:"keys"`
	}
	if err := json.Unmarshal(body, &set); err != nil {
		return nil, safeError("the response is not a JSON Web Key Set")
	}
	var found []jose.JSONWebKey
	for _, members := range set.Keys {
		if members["kid"] != kid {
			continue
		}
		padCoordinates(members)
		var key jose.JSONWebKey
		if text, err := json.Marshal(members); err == nil && key.UnmarshalJSON(text) == nil {
			found = append(found, key)
		}
	}
	return usable(found), nil
}

// padCoordinates adds the leading zeros that RFC 7518 requires in elliptic curve
// coordinates. Some key sets omit them, such as the one in TrueLayer's tests.
func padCoordinates(key map[string]any) {
	curve, _ := key["crv"].(string)
	size := map[string]int{"P-256": 32, "P-384": 48, "P-521": 66}[curve]
	for _, name := range []string{"x", "y"} {
		text, _ := key[name].(string)
		if n, err := base64.RawURLEncoding.DecodeString(text); err == nil && len(n) < size {
			key[name] = base64.RawURLEncoding.EncodeToString(append(make([]byte, size-len(n)), n...))
		}
	}
}
