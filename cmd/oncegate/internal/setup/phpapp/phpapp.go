// Package phpapp finds the webhooks of a PHP app, and whose they are: in Laravel by its
// routes, in WordPress by its plugins, elsewhere by its scripts. It writes nothing.
//
// A route that is taken for the wrong provider's refuses real deliveries once it is
// enforced. So where there is doubt, a webhook is reported without a provider.
package phpapp

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"oncegate/provider"
)

// A Webhook is a path at which an app seems to take deliveries.
type Webhook struct {
	Path     string
	Optional string // segments that may follow Path, as the app writes them: /{configKey?}
	Provider string // a preset's name; empty where that is not known
	Source   string // how it was found, for a person
}

// words returns the words of a path or a class's name in lower case, and each joined
// with the next: PayPal and lemon-squeezy are one word in a preset's name.
func words(text string) (all []string) {
	last := ""
	for _, w := range regexp.MustCompile(`[A-Z]*[a-z0-9]+|[A-Z]+`).FindAllString(text, -1) {
		w = strings.ToLower(w)
		all, last = append(all, w, last+w), w
	}
	return all
}

// namesWebhook leaves "callback" out: that is also where browsers come back to.
func namesWebhook(text string) bool {
	return slices.ContainsFunc(words(text), func(w string) bool {
		return slices.Contains([]string{"webhook", "webhooks", "hook", "hooks", "ipn", "itn"}, w)
	})
}

// providerIn returns the preset that a text names: of twilio and twilio-voice the
// longer, of two that have nothing to do with each other neither.
func providerIn(text string, presets []*provider.Preset) (name string) {
	have := words(text)
	for _, p := range presets {
		switch {
		case slices.ContainsFunc(strings.Split(p.Name, "-"), func(w string) bool { return !slices.Contains(have, w) }):
		case strings.HasPrefix(p.Name, name):
			name = p.Name
		default:
			return ""
		}
	}
	if name == "paypal" && slices.Contains(have, "ipn") {
		return "" // another protocol than its webhooks'
	}
	return name
}

// Variable returns the name that apps commonly give a provider's setting:
// STRIPE_WEBHOOK_SECRET for stripe and webhook_secret.
func Variable(provider, setting string) string {
	return strings.ToUpper(strings.ReplaceAll(provider+"_"+setting, "-", "_"))
}

// SecretVariables returns the names of the variables that hold a provider's signing
// secrets, the plainest first. Its API key is none, but for providers that sign with it.
func SecretVariables(provider string, env map[string]string) (names []string) {
	signing := regexp.MustCompile(`(WEBHOOK|SIGNING|ENDPOINT|HMAC).*(SECRET|KEY|TOKEN)|^(PAYSTACK_SECRET(_KEY)?|SHOPIFY_API_SECRET|TWILIO_(AUTH_)?TOKEN|PAYFAST_PASSPHRASE)$`)
	spare := regexp.MustCompile(`(^|_)(TEST|SANDBOX|OLD)(_|$)`)
	brand, _, _ := strings.Cut(provider, "-")
	for name, value := range env {
		if value != "" && slices.Contains(words(name), brand) && signing.MatchString(name) && !spare.MatchString(name) {
			names = append(names, name)
		}
	}
	slices.SortFunc(names, func(a, b string) int { return cmp.Or(len(a)-len(b), cmp.Compare(a, b)) })
	return names
}
