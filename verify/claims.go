package verify

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4/jwt"

	"oncegate/delivery"
)

// setClaims validates and stores the JWT claims that a token must have. It replaces each
// {param:NAME} in them with the value from params.
func (j *jwtScheme) setClaims(claims *Claims, params map[string]string) error {
	if claims == nil {
		return errors.New("is required with jwt; list the claims that the token must contain")
	}
	j.claims = *claims
	var open error
	fill := func(text string) string {
		text = expandParams(text, params)
		if strings.Contains(text, "{param:") || text == "" {
			open = fmt.Errorf("%q: a parameter is not set", text)
		}
		return text
	}
	j.claims.Issuer = slices.Clone(claims.Issuer)
	for i, text := range j.claims.Issuer {
		j.claims.Issuer[i] = fill(text)
	}
	j.claims.Audience = slices.Clone(claims.Audience)
	for i, text := range j.claims.Audience {
		j.claims.Audience[i] = fill(text)
	}
	j.claims.Equals = map[string]string{}
	for name, text := range claims.Equals {
		j.claims.Equals[name] = fill(text)
	}
	if j.keys != nil && j.keys.post == nil && len(j.claims.Audience) == 0 {
		// The provider uses its published keys for all of its customers. Without an audience
		// check, a token that was issued for another customer would be accepted.
		return errors.New("audience: is required when keys come from a public URL")
	}
	if j.trust != nil && len(claims.Audience)+len(claims.Equals)+len(claims.Payload) == 0 {
		return errors.New("set audience, equals or payload to identify your account; otherwise any customer's events would be accepted")
	}
	if !slices.Contains([]string{"", "hex", "base64", "base64url"}, claims.Encoding) {
		return fmt.Errorf("encoding: %q is not hex, base64 or base64url", claims.Encoding)
	}
	var err error
	j.payload, err = compilePayload(claims.Payload, params)
	return errors.Join(open, err)
}

// check validates the JWT claims of a token whose signature has been verified.
func (j *jwtScheme) check(r *request, std jwt.Claims, all map[string]any) error {
	mismatch := func(claim string) error {
		return &Error{Kind: Mismatch, Location: j.location.String(), Detail: "claim " + claim + " does not have the expected value"}
	}
	if want := j.claims.Issuer; len(want) > 0 && !slices.Contains(want, std.Issuer) {
		return mismatch("iss")
	}
	if want := j.claims.Audience; len(want) > 0 && !slices.ContainsFunc(want, std.Audience.Contains) {
		return mismatch("aud")
	}
	for name, want := range j.claims.Equals {
		if fmt.Sprint(all[name]) != want {
			return mismatch(name)
		}
	}
	for _, rule := range j.payload {
		if !rule.matches(all) {
			return mismatch(rule.path)
		}
	}
	bindings, err := j.bindings(r.Delivery)
	if err != nil {
		return err
	}
	for name, want := range bindings {
		got, _ := all[name].(string)
		isBase64 := strings.HasPrefix(j.claims.Encoding, "base64") && name != j.claims.URL
		sameHash := isBase64 && rawURLBase64(got) == rawURLBase64(want)
		bodiless := name == j.claims.BodySHA256 && all[name] == nil && len(r.Body) == 0 && j.claims.URLSHA256 != ""
		if got != want && !sameHash && !bodiless {
			return mismatch(name)
		}
	}
	return j.checkTime(r.Arrived, std)
}

var toURLAlphabet = strings.NewReplacer("+", "-", "/", "_")

// rawURLBase64 converts a SHA-256 hash in either base64 alphabet to the URL-safe one, without padding.
func rawURLBase64(hash string) string { return toURLAlphabet.Replace(strings.TrimSuffix(hash, "=")) }

// bindings returns the JWT claims that a token must have in order to be valid for d, by
// claim name. Depending on the configuration, they contain the hash of d's body, its URL, or
// the hash of its URL.
func (j *jwtScheme) bindings(d *delivery.Delivery) (map[string]string, error) {
	digest := func(text []byte) string {
		sum := sha256.Sum256(text)
		switch j.claims.Encoding {
		case "base64":
			return base64.StdEncoding.EncodeToString(sum[:])
		case "base64url":
			return base64.RawURLEncoding.EncodeToString(sum[:])
		}
		return hex.EncodeToString(sum[:])
	}
	claims := map[string]string{}
	if j.claims.BodySHA256 != "" {
		claims[j.claims.BodySHA256] = digest(d.Body)
	}
	if j.url != nil {
		urls, err := j.url.candidates(d.Target)
		if err != nil {
			return nil, err
		}
		claims[j.claims.URL] = urls[0]
		claims[j.claims.URLSHA256] = digest([]byte(urls[0]))
		delete(claims, "") // if URL or URLSHA256 is unset, it added an entry named ""
	}
	return claims, nil
}

func (j *jwtScheme) checkTime(arrived time.Time, std jwt.Claims) error {
	stale := func(detail string) error {
		return &Error{Kind: Stale, Location: j.location.String(), Detail: detail}
	}
	if std.Expiry != nil && arrived.After(std.Expiry.Time().Add(clockSkew)) {
		return stale("the token had expired when it arrived")
	}
	if std.NotBefore != nil && arrived.Before(std.NotBefore.Time().Add(-clockSkew)) {
		return stale("the token was not valid yet when it arrived")
	}
	switch max := j.claims.MaxAge; {
	case max > 0 && std.IssuedAt == nil:
		return stale("the token has no iat claim")
	case max > 0:
		if age := arrived.Sub(std.IssuedAt.Time()); age > max || age < -max {
			return stale(fmt.Sprintf("the token was issued more than %s before or after it arrived", max))
		}
	case std.Expiry == nil && !j.claims.NoExpiry:
		return stale("the token has no exp claim")
	}
	return nil
}
