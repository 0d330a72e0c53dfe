package verify

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"sync"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"
)

// A grant is an OAuth client credentials request (RFC 6749, section 4.4). The zero value
// means that no token is needed.
type grant struct{ url, clientID, secret, scope string }

func compileGrant(o *OAuth, a *allowlist, params map[string]string) (g grant, err error) {
	if o == nil {
		return g, nil
	}
	g.clientID = expandParams(o.ClientID, params)
	g.scope = o.Scope
	if g.clientID == "" || strings.Contains(g.clientID, "{param:") {
		return g, errors.New("keys.oauth.client_id: is not set")
	}
	if g.url, err = a.allow(expandParams(o.URL, params)); err != nil {
		return g, fmt.Errorf("keys.oauth.url: %w", err)
	}
	return g, nil
}

// An accessToken caches the OAuth token with which a route downloads public keys, or the
// error from requesting that token. Providers limit token requests. Without the cache, an
// attacker could use up the limit by sending deliveries with invented key IDs, each of which
// triggers a download.
type accessToken struct {
	mu    sync.Mutex // guards the fields below; held during a token request, for at most fetchTimeout
	grant grant
	text  string
	err   error
	until time.Time
}

// bearer returns a valid access token, requesting a new one if necessary.
func (f *fetcher) bearer(ctx context.Context, g grant) (string, error) {
	t := &f.token
	t.mu.Lock()
	defer t.mu.Unlock()
	if now := f.now(); t.grant != g || !now.Before(t.until) {
		var lifetime time.Duration
		t.text, lifetime, t.err = f.requestToken(ctx, g)
		t.grant = g
		t.until = now.Add(max(lifetime/2, failedFor))
	}
	return t.text, t.err
}

func (f *fetcher) requestToken(ctx context.Context, g grant) (text string, lifetime time.Duration, err error) {
	config := clientcredentials.Config{
		TokenURL:     g.url,
		ClientID:     g.clientID,
		ClientSecret: g.secret,
		Scopes:       strings.Fields(g.scope),
		AuthStyle:    oauth2.AuthStyleInHeader,
	}
	token, err := config.Token(context.WithValue(ctx, oauth2.HTTPClient, f.client))
	if err != nil {
		return "", 0, tokenError(err)
	}
	return token.AccessToken, min(time.Until(token.Expiry), time.Hour), nil
}

// tokenError describes a failed token request. Package oauth2's own errors can quote the response.
func tokenError(err error) error {
	const failed safeError = "could not get an access token with the client ID and the route's first secret: "
	if refusal, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		return failed + statusError(refusal.Response.StatusCode)
	}
	if _, ok := errors.AsType[*url.Error](err); ok {
		why, _ := errors.AsType[safeError](connectionError(err))
		return errors.Join(failed+why, err)
	}
	return safeError("the response contains no access token")
}
