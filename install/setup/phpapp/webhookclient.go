package phpapp

import (
	"context"
	"crypto/sha256"
	_ "embed"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"oncegate/provider"
	"oncegate/verify"
)

// webhookClient is the prefix of the names of spatie/laravel-webhook-client's routes.
const webhookClient = "webhook-client"

//go:embed webhookclient.php
var webhookClientScript string

// A webhookClientEntry is an entry in the configuration of spatie/laravel-webhook-client that
// uses the package's default signature: a hex HMAC-SHA256 of the body.
type webhookClientEntry struct {
	Name, Header string
	Digest       string // the SHA-256 of the signing secret, in hex
}

// webhookClientEntries boots the app and returns the entries of config/webhook-client.php that use
// the default signature validator of spatie/laravel-webhook-client. It returns nil if no route
// belongs to that package.
func (l Laravel) webhookClientEntries(ctx context.Context, routes []route) (entries []webhookClientEntry, err error) {
	if !slices.ContainsFunc(routes, func(r route) bool { return strings.Contains(r.Name, webhookClient+"-") }) {
		return nil, nil
	}
	if err := l.PHP.decode(ctx, &entries, webhookClientScript); err != nil {
		return nil, fmt.Errorf("reading config/webhook-client.php: %w", err)
	}
	header := regexp.MustCompile(`^[\w-]+$`)
	return slices.DeleteFunc(entries, func(e webhookClientEntry) bool { return !header.MatchString(e.Header) }), nil
}

// useWebhookClient fills in how w is signed, using the entry of config/webhook-client.php that
// belongs to the Laravel route routeName. It does nothing if there is no such entry.
func (w *Webhook) useWebhookClient(routeName string, entries []webhookClientEntry, presets []*provider.Preset) {
	_, name, _ := strings.Cut(routeName, webhookClient+"-")
	i := slices.IndexFunc(entries, func(e webhookClientEntry) bool { return e.Name == name })
	if i < 0 {
		// The Spatie package can append a dot and a random token to the route's name.
		name, _, _ = strings.Cut(name, ".")
		i = slices.IndexFunc(entries, func(e webhookClientEntry) bool { return e.Name == name })
	}
	if i < 0 || name == "" {
		return
	}
	w.SecretDigest = entries[i].Digest
	usesHeader := func(s verify.Spec) bool {
		return slices.ContainsFunc(s.Header, func(header string) bool { return strings.EqualFold(header, entries[i].Header) })
	}
	// w.Provider was guessed from the Laravel route. Keep the guess only if that provider sends
	// its signature in the header that the app checks.
	if !slices.ContainsFunc(presets, func(p *provider.Preset) bool {
		return p.Name == w.Provider && slices.ContainsFunc(p.Verify, usesHeader)
	}) {
		w.Provider = webhookClient
		w.SignatureHeader = entries[i].Header
	}
}

// VariableWithDigest returns the name of a variable in env whose value has the given hex SHA-256
// digest, or "" if there is none.
func VariableWithDigest(digest string, env map[string]string) string {
	for _, name := range slices.Sorted(maps.Keys(env)) {
		if env[name] != "" && fmt.Sprintf("%x", sha256.Sum256([]byte(env[name]))) == digest {
			return name
		}
	}
	return ""
}
