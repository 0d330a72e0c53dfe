package signing

import (
	"bytes"
	"encoding/asn1"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/big"
	"slices"
	"strings"

	"oncegate/verify"
)

// keyID is the "kid" value in the signatures that oncegate wraps in JSON or a JWS.
const keyID = "oncegate"

// coveredNames returns the list of headers that the signature must cover.
func (s *signing) coveredNames(h *verify.Headers) string {
	if h == nil {
		return ""
	}
	present := slices.DeleteFunc(slices.Clone(h.Covered), func(name string) bool { return s.d.Header.Get(name) == "" })
	return strings.Join(present, h.Separator)
}

// seal signs text and returns the signature in the scheme's format and envelope.
func seal(scheme verify.Scheme, text writer, at, names string) (string, error) {
	e := scheme.Spec.Envelope
	if e != nil && e.Kind == verify.EnvelopeJWS {
		return detachedJWS(scheme, text, names)
	}
	sig, err := signature(scheme, text)
	if err != nil {
		return "", err
	}
	written := strings.ReplaceAll(write(scheme.Spec, sig, at), "{names}", names)
	if e == nil {
		return written, nil
	}
	inside := []byte(written)
	if e.Kind == verify.EnvelopeJSON {
		inside, err = envelopeObject(e, names, map[string]string{e.Signature: written})
	}
	return base64.StdEncoding.EncodeToString(inside), err
}

// envelopeObject returns the JSON object that wraps a signature or serves as its JWS header.
// The object contains members, a key ID, the fixed values in e.Equals and, if e.Names is
// set, the names of the signed headers.
func envelopeObject(e *verify.Envelope, names string, members map[string]string) ([]byte, error) {
	members["kid"] = keyID
	maps.Copy(members, e.Equals)
	if e.Names != "" {
		members[e.Names] = names
	}
	return json.Marshal(members)
}

func detachedJWS(scheme verify.Scheme, text writer, names string) (string, error) {
	alg, encode := scheme.Spec.JWSAlgorithm(), base64.RawURLEncoding.EncodeToString
	header, err := envelopeObject(scheme.Spec.Envelope, names, map[string]string{"alg": alg})
	if err != nil {
		return "", err
	}
	var payload bytes.Buffer
	if err := text(&payload, nil); err != nil {
		return "", err
	}
	sig, err := signature(scheme, func(w io.Writer, _ []byte) error {
		_, err := io.WriteString(w, encode(header)+"."+encode(payload.Bytes()))
		return err
	})
	if err != nil {
		return "", err
	}
	if size := verify.ECDSASize(alg); size > 0 {
		var n struct{ R, S *big.Int }
		if _, err := asn1.Unmarshal(sig, &n); err != nil || max(n.R.BitLen(), n.S.BitLen()) > 8*size {
			return "", fmt.Errorf("signing: the key cannot be used with %s", alg)
		}
		sig = append(n.R.FillBytes(make([]byte, size)), n.S.FillBytes(make([]byte, size))...)
	}
	return encode(header) + ".." + encode(sig), nil
}
