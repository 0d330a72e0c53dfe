package verify

import (
	"context"
	"crypto"
	"crypto/sha512"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
)

// A jwtScheme verifies a JSON Web Token. The token protects the request body only if a claim
// contains the body's hash.
type jwtScheme struct {
	location location
	before   string
	alg      jose.SignatureAlgorithm
	claims   Claims
	shared   *keyring[[]byte]           // HS256
	public   *keyring[crypto.PublicKey] // RS256 and ES256 with a configured key
	keys     *keySource
	trust    *trustStore

	payload []payloadRule
	url     *publicURL
}

// clockSkew is the tolerance for a token's exp and nbf claims.
const clockSkew = time.Minute

func (c *compiler) jwt(field string, s *Spec, lenient bool) scheme {
	j := &jwtScheme{alg: jose.SignatureAlgorithm(s.JWT)}
	var err error
	if j.location, err = oneLocation(s.Header, "", s.JSON, "", ""); c.check(field, err) && j.location.kind == "" {
		c.errorf(field, "set header or json to locate the token")
	}
	if s.Format != "" {
		var ok bool
		if j.before, ok = strings.CutSuffix(s.Format, "{jwt}"); !ok {
			c.errorf(field+".format", "must end in {jwt}")
		}
	}
	switch public := s.JWT == "RS256" || s.JWT == "ES256"; {
	case public && s.Keys != nil && len(s.Keys.Roots) > 0:
		j.trust, err = compileTrust(s.Keys)
	case s.Keys != nil && !strings.HasPrefix(s.JWT, "HS"):
		j.keys, err = c.keySource(s)
		if err == nil && j.keys.url == "" {
			err = errors.New("keys.url: is required with jwt")
		}
	case s.JWT == "HS256" || s.JWT == "HS384" || s.JWT == "HS512":
		decode, decodeErr := hmacKey(s.Encoding)
		j.shared = &keyring[[]byte]{source: c.secrets(s), decode: padded(decode), lenient: lenient}
		err = decodeErr
	case public:
		schemeName := map[string]string{"RS256": "rsa", "ES256": "ecdsa"}[s.JWT]
		decode, decodeErr := publicKeyDecoder(s.Encoding, schemeName)
		j.public = &keyring[crypto.PublicKey]{source: c.secrets(s), decode: decode, lenient: lenient}
		err = decodeErr
	default:
		err = fmt.Errorf("%q is not one of HS256, HS384, HS512, RS256, ES256", s.JWT)
	}
	if !c.check(field+".jwt", err) {
		return j
	}
	c.check(field+".secrets", j.ready())
	c.check(field+".claims", j.setClaims(s.Claims, c.o.Params))
	if j.claims.URL+j.claims.URLSHA256 != "" {
		j.url, err = compileURL(c.o.PublicURL, "", "")
		c.check(field, err)
	}
	return j
}

// padded wraps decode to pad short keys with zeros, because the JOSE library rejects them.
// HMAC pads keys in the same way (RFC 2104, section 2), so signatures are unaffected.
func padded(decode func(string) ([]byte, error)) func(string) ([]byte, error) {
	return func(text string) ([]byte, error) {
		key, err := decode(text)
		if missing := sha512.Size - len(key); err == nil && missing > 0 {
			key = append(slices.Clip(key), make([]byte, missing)...)
		}
		return key, err
	}
}

func (j *jwtScheme) precheck(h http.Header) error {
	if j.location.kind != "header" {
		return nil
	}
	_, _, err := j.parse(&request{Delivery: headerOnly(h)})
	return err
}

func (j *jwtScheme) parse(r *request) (token *jwt.JSONWebToken, compact string, err error) {
	text, err := j.text(r)
	if err != nil {
		return nil, "", err
	}
	compact, ok := strings.CutPrefix(text, j.before)
	if !ok || strings.Count(compact, ".") != 2 || strings.ContainsAny(compact, "\r\n") {
		return nil, "", &Error{Kind: Malformed, Location: j.location.String(), Detail: "does not have the expected format"}
	}
	token, err = jwt.ParseSigned(compact, []jose.SignatureAlgorithm{j.alg})
	for part := range strings.SplitSeq(compact, ".") {
		// Require canonical base64, so that a token has only one encoding.
		_, strict := base64.RawURLEncoding.Strict().DecodeString(part)
		err = errors.Join(err, strict)
	}
	if err != nil {
		return nil, "", &Error{Kind: Malformed, Location: j.location.String(), Detail: "not a valid JWT with algorithm " + string(j.alg)}
	}
	return token, compact, nil
}

func (j *jwtScheme) verify(ctx context.Context, r *request) error {
	token, compact, err := j.parse(r)
	if err != nil {
		return err
	}
	keys, markVerified, err := j.candidates(ctx, r, token.Headers[0].KeyID, compact)
	if err != nil {
		return err
	}
	for _, key := range keys {
		var std jwt.Claims
		var all map[string]any
		if token.Claims(key, &std, &all) == nil {
			markVerified()
			return j.check(r, std, all)
		}
	}
	return &Error{Kind: Mismatch, Location: j.location.String(), Detail: "no key verifies the token"}
}

// candidates returns the keys to try for a token, and a function to call if one of them
// verifies it.
func (j *jwtScheme) candidates(ctx context.Context, r *request, kid, compact string) (keys []any, markVerified func(), err error) {
	var public []crypto.PublicKey
	markVerified = func() {}
	switch {
	case j.trust != nil:
		key, err := j.trust.key(compact, r.Arrived)
		return []any{key}, markVerified, err
	case j.keys != nil:
		public, markVerified, err = j.keys.byID(ctx, kid, r.Remote)
		for _, key := range public {
			keys = append(keys, key)
		}
		return keys, markVerified, err
	case j.shared != nil:
		var secrets [][]byte
		secrets, err = j.shared.get()
		for _, key := range secrets {
			keys = append(keys, key)
		}
	default:
		var configured []crypto.PublicKey
		configured, err = j.public.get()
		for _, key := range configured {
			keys = append(keys, key)
		}
	}
	if err != nil {
		err = &Error{Kind: Unavailable, Location: locationSecrets, Err: err}
	}
	return keys, markVerified, err
}

func (j *jwtScheme) ready() error {
	switch {
	case j.keys != nil, j.trust != nil:
		return nil
	case j.shared != nil:
		_, err := j.shared.get()
		return err
	}
	_, err := j.public.get()
	return err
}

func (j *jwtScheme) checksTimestamp() bool { return !j.claims.NoExpiry }

func (j *jwtScheme) checkSecret(secret string) error {
	switch {
	case j.keys != nil, j.trust != nil:
		return nil
	case j.shared != nil:
		_, err := j.shared.decode(secret)
		return err
	}
	_, err := j.public.decode(secret)
	return err
}
