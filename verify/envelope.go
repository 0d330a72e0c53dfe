package verify

import (
	"encoding/asn1"
	"encoding/base64"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"math/big"
	"strings"
)

// The kinds of Envelope.
const (
	EnvelopeBase64 = "base64"
	EnvelopeJSON   = "json"
	EnvelopeJWS    = "jws"
)

var errEnvelope error = safeError("the signature does not match the configured envelope")

// An envelope is a compiled Envelope.
type envelope struct {
	Envelope
	alg string // JWS algorithm name
}

// JWSAlgorithm returns the RFC 7518 name of an ECDSA or RSA scheme, or "" if it has none.
func (s *Spec) JWSAlgorithm() string {
	switch {
	case s.ECDSA == "sha256", s.ECDSA == "sha512":
		return "ES" + s.ECDSA[len("sha"):]
	case s.RSA == "sha256", s.RSA == "sha512":
		return "RS" + s.RSA[len("sha"):]
	}
	return ""
}

func compileEnvelope(s *Spec) (*envelope, error) {
	e := s.Envelope
	if e == nil {
		return nil, nil
	}
	readsMembers := e.Names != "" || len(e.Equals) > 0
	suitsJWS := s.JWSAlgorithm() != "" && s.Format == "" && s.List == ""
	switch {
	case e.Kind != EnvelopeBase64 && e.Kind != EnvelopeJSON && e.Kind != EnvelopeJWS:
		return nil, fmt.Errorf("kind: %q is not one of base64, json, jws", e.Kind)
	case (e.Kind == EnvelopeJSON) != (e.Signature != ""):
		return nil, errors.New("signature: is required with kind: json, and not allowed with other kinds")
	case e.Kind == EnvelopeBase64 && readsMembers:
		return nil, errors.New("names and equals cannot be used with kind: base64")
	case e.Kind == EnvelopeJWS && !suitsJWS:
		return nil, errors.New("kind: jws requires ecdsa or rsa with sha256 or sha512, and cannot be used with format or list")
	}
	return &envelope{*e, s.JWSAlgorithm()}, nil
}

// open parses the signatures in lines, which are the values of the signature header or
// field. It first removes the base64, JSON or JWS wrapping that e describes. A nil e means
// that there is no wrapping. The caller must limit the size of lines.
func (e *envelope) open(lines []string, f *format) (signatureSet, error) {
	switch {
	case e == nil:
		return f.read(lines)
	case len(lines) != 1 || strings.ContainsAny(lines[0], "\r\n"):
		return signatureSet{}, errEnvelope
	case e.Kind == EnvelopeJWS:
		return e.openJWS(lines[0])
	}
	inside, err := base64.StdEncoding.Strict().DecodeString(lines[0])
	if err != nil {
		return signatureSet{}, errEnvelope
	}
	if e.Kind == EnvelopeBase64 {
		return f.read([]string{string(inside)})
	}
	members, err := e.members(inside)
	if err != nil {
		return signatureSet{}, err
	}
	set, err := f.read([]string{members[e.Signature]})
	set.kid = members["kid"]
	if e.Names != "" {
		set.names = members[e.Names]
	}
	return set, err
}

// openJWS reads a JWS whose payload is detached (RFC 7515, appendix F).
func (e *envelope) openJWS(line string) (signatureSet, error) {
	protected, text, _ := strings.Cut(line, "..")
	header, headerErr := base64.RawURLEncoding.Strict().DecodeString(protected)
	sig, sigErr := base64.RawURLEncoding.Strict().DecodeString(text)
	if headerErr != nil || sigErr != nil || len(sig) == 0 {
		return signatureSet{}, errEnvelope
	}
	members, err := e.members(header)
	if _, critical := members["crit"]; err != nil || critical || members["alg"] != e.alg {
		return signatureSet{}, errEnvelope
	}
	if size := ECDSASize(e.alg); size > 0 {
		if len(sig) != 2*size {
			return signatureSet{}, errEnvelope
		}
		sig, err = asn1.Marshal([]*big.Int{new(big.Int).SetBytes(sig[:size]), new(big.Int).SetBytes(sig[size:])})
	}
	return signatureSet{
		signatures: [][]byte{sig}, texts: []string{text},
		kid: members["kid"], names: members[e.Names], protected: protected,
	}, err
}

// ECDSASize returns the size in bytes of each of R and S in a JWS signature (RFC 7518,
// section 3.4). It returns 0 unless alg is ES256 or ES512.
func ECDSASize(alg string) int {
	switch alg {
	case "ES256":
		return 32
	case "ES512":
		return 66
	}
	return 0
}

// members parses a JSON object and checks it against e.Equals. Values other than strings
// become "".
func (e *envelope) members(object []byte) (map[string]string, error) {
	var all map[string]any
	if nestedDeeper(object, maxDepth) || json.Unmarshal(object, &all) != nil {
		return nil, errEnvelope
	}
	texts := make(map[string]string, len(all))
	for name, value := range all {
		texts[name], _ = value.(string)
	}
	for name, want := range e.Equals {
		if texts[name] != want {
			return nil, errEnvelope
		}
	}
	return texts, nil
}

// signingInput takes a function that writes a payload, and returns a function that writes
// the text that a JWS signs: the protected header, a dot, and the payload in base64url.
func signingInput(protected string, payload func(io.Writer, []byte) error) func(io.Writer, []byte) error {
	return func(w io.Writer, secret []byte) error {
		if _, err := io.WriteString(w, protected+"."); err != nil {
			return err
		}
		encoder := base64.NewEncoder(base64.RawURLEncoding, w)
		if err := payload(encoder, secret); err != nil {
			return err
		}
		return encoder.Close()
	}
}
