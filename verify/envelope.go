package verify

import (
	"encoding/asn1"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"math/big"
	"strings"

	"github.com/go-json-experiment/json"
)

// The kinds of Envelope.
const (
	EnvelopeBase64 = "base64"
	EnvelopeJSON   = "json"
	EnvelopeJWS    = "jws"
)

var errEnvelope error = failure("not wrapped as the scheme's envelope says")

// An envelope is a compiled Envelope.
type envelope struct {
	Envelope
	alg string // of a JWS
}

// JWSAlgorithm returns the name that RFC 7518 has for an ecdsa or rsa scheme, or "".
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
	switch {
	case e == nil:
		return nil, nil
	case e.Kind != EnvelopeBase64 && e.Kind != EnvelopeJSON && e.Kind != EnvelopeJWS:
		return nil, fmt.Errorf("kind: %q is none of base64, json, jws", e.Kind)
	case (e.Kind == EnvelopeJSON) != (e.Signature != ""):
		return nil, errors.New("signature: is needed with the kind json, and has no meaning with another")
	case e.Kind == EnvelopeBase64 && (e.Names != "" || len(e.Equals) > 0):
		return nil, errors.New("the kind base64 has no members")
	case e.Kind == EnvelopeJWS && (s.JWSAlgorithm() == "" || s.Format != "" || s.List != ""):
		return nil, errors.New("the kind jws needs ecdsa or rsa with sha256 or sha512, and neither format nor list")
	}
	return &envelope{*e, s.JWSAlgorithm()}, nil
}

// open takes the signatures, and what comes with them, out of lines whose size is
// bounded. A nil envelope leaves them to the format.
func (e *envelope) open(lines []string, f *format) (presentation, error) {
	switch {
	case e == nil:
		return f.read(lines)
	case len(lines) != 1 || strings.ContainsAny(lines[0], "\r\n"):
		return presentation{}, errEnvelope
	case e.Kind == EnvelopeJWS:
		return e.openJWS(lines[0])
	}
	inside, err := base64.StdEncoding.Strict().DecodeString(lines[0])
	if err != nil {
		return presentation{}, errEnvelope
	}
	if e.Kind == EnvelopeBase64 {
		return f.read([]string{string(inside)})
	}
	members, err := e.members(inside)
	if err != nil {
		return presentation{}, err
	}
	g, err := f.read([]string{members[e.Signature]})
	g.kid = members["kid"]
	if e.Names != "" {
		g.names = members[e.Names]
	}
	return g, err
}

// openJWS reads a JWS whose payload is detached (RFC 7515, appendix F).
func (e *envelope) openJWS(line string) (presentation, error) {
	protected, text, _ := strings.Cut(line, "..")
	header, headerErr := base64.RawURLEncoding.Strict().DecodeString(protected)
	sig, sigErr := base64.RawURLEncoding.Strict().DecodeString(text)
	if headerErr != nil || sigErr != nil || len(sig) == 0 {
		return presentation{}, errEnvelope
	}
	members, err := e.members(header)
	if _, critical := members["crit"]; err != nil || critical || members["alg"] != e.alg {
		return presentation{}, errEnvelope
	}
	if size := ECDSASize(e.alg); size > 0 {
		if len(sig) != 2*size {
			return presentation{}, errEnvelope
		}
		sig, err = asn1.Marshal([]*big.Int{new(big.Int).SetBytes(sig[:size]), new(big.Int).SetBytes(sig[size:])})
	}
	return presentation{
		signatures: [][]byte{sig}, texts: []string{text},
		kid: members["kid"], names: members[e.Names], protected: protected,
	}, err
}

// ECDSASize returns how many bytes each of a signature's two numbers has under a JWS
// algorithm (RFC 7518, section 3.4); 0 where that is not ES256 or ES512.
func ECDSASize(alg string) int {
	switch alg {
	case "ES256":
		return 32
	case "ES512":
		return 66
	}
	return 0
}

// members reads a JSON object. A member that is no string is the empty text.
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

// signingInput turns what writes a JWS's payload into what writes the text that its
// signature is over.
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
