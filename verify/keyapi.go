package verify

import (
	"context"
	"crypto"
	"encoding/json"
	"errors"
	"net/netip"
	"strings"

	"github.com/go-jose/go-jose/v4"
)

// kidInURL is the key ID placeholder {kid} as it appears in keys.url once that URL has been
// percent-encoded.
const kidInURL = "%7Bkid%7D"

// fromAPI fetches the public key with the ID kid from the provider's API.
func (k *keySource) fromAPI(ctx context.Context, kid string, from netip.Addr) (keys []crypto.PublicKey, markVerified func(), err error) {
	req, err := k.apiRequest(kid)
	if err != nil {
		return nil, nil, err
	}
	body, err := k.fetch.get(ctx, req, false, from)
	if err != nil {
		return nil, nil, unavailable(err)
	}
	key, err := parseKeyResponse(body)
	if err != nil {
		return nil, nil, unavailable(safeError("the response contains no key"))
	}
	return usable([]jose.JSONWebKey{key}), func() { k.fetch.markVerified(req) }, nil
}

func (k *keySource) apiRequest(kid string) (fetchRequest, error) {
	// The key ID comes from the unverified request and is inserted into the API's URL.
	// Restrict its characters, so that an ID such as "../x" cannot make us call another
	// endpoint with our credentials.
	const plain = "-_0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
	if strings.Contains(k.url, kidInURL) && strings.Trim(kid, plain) != "" {
		return fetchRequest{}, &Error{Kind: Malformed, Location: "key", Detail: "the key ID may contain only letters, digits, - and _"}
	}
	req := fetchRequest{url: strings.ReplaceAll(k.url, kidInURL, kid), grant: k.grant}
	if k.post == nil && k.grant.url == "" {
		return req, nil
	}
	secrets, err := k.secrets()
	if err != nil || len(secrets) == 0 {
		return req, &Error{Kind: Unavailable, Location: locationSecrets, Err: errors.Join(errNoSecret, err)}
	}
	if k.grant.url != "" {
		req.grant.secret = secrets[0]
	}
	if k.post == nil {
		return req, nil
	}
	members, fill := map[string]string{}, strings.NewReplacer("{kid}", kid, "{secret}", secrets[0])
	for name, text := range k.post {
		members[name] = fill.Replace(expandParams(text, k.params))
	}
	post, err := json.Marshal(members)
	if err != nil {
		return req, unavailable(err)
	}
	req.post = string(post)
	return req, nil
}

// parseKeyResponse parses the "key" member of body. It may be a JWK, or PEM with or without
// line breaks.
func parseKeyResponse(body []byte) (key jose.JSONWebKey, err error) {
	var response struct {
		Key json.RawMessage `json:"key"`
	}
	if err := json.Unmarshal(body, &response); err != nil {
		return key, err
	}
	var text string
	if json.Unmarshal(response.Key, &text) == nil {
		key.Key, err = parsePEM([]byte(text))
	} else {
		err = key.UnmarshalJSON(response.Key)
	}
	return key, err
}
