// Package phpapp finds a PHP app's webhooks and their providers. It inspects Laravel routes,
// WordPress plugins or plain PHP scripts, and writes nothing.
//
// A route with the wrong provider would reject real deliveries. If the provider is
// uncertain, the webhook is therefore reported without one.
package phpapp

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"oncegate/provider"
)

// A Webhook is a path at which the app appears to receive webhooks.
type Webhook struct {
	Path     string // with a query, if that selects the handler
	Optional string // optional segments after Path, such as /{configKey?}
	Provider string // the preset's name, or empty if not known
	Source   string // how the webhook was found, for display
	Plugin   string // the folder of the WordPress plugin that handles it, if known
	// Uncertain is true if the path may just as well be a page or an API.
	Uncertain bool
	// TakesTurns is true if the user leaves verification to the app.
	TakesTurns bool
	// Sleeps is true if the handler's own code sleeps, perhaps to let another event go first.
	Sleeps bool
	// SharesPrefix is true if Path has parameters, and the app has other routes below its [Prefix].
	SharesPrefix bool
	// Site and Hosts are the site's ID and host names in a WordPress multisite.
	Site  int
	Hosts []string
	// SignatureHeader is the header in which the app expects a hex HMAC-SHA256 of the body. It
	// is set only if no preset describes the sender. In that case, Provider is not the name of
	// a preset, and is used only to name the route.
	SignatureHeader string
	// SecretDigest is the hex SHA-256 of the app's signing secret, if known.
	SecretDigest string
}

var (
	parameterStart = regexp.MustCompile(`[{*<]|/:`)
	lastParameters = regexp.MustCompile(`(/(\{[^/{}]+\}|<[^/]+>|:\w+|\*))+$`)
)

// Prefix returns the fixed start of a path that ends in parameters: /webhook/ for /webhook/{type},
// /webhook/:type or /webhook/*. prefix is "" if there is no fixed start or a parameter is elsewhere.
func Prefix(path string) (prefix string, hasParameters bool) {
	if beforeQuery, _, _ := strings.Cut(path, "?"); !parameterStart.MatchString(beforeQuery) {
		return "", false
	}
	fixed := lastParameters.ReplaceAllString(path, "")
	if fixed == "" || parameterStart.MatchString(fixed) {
		return "", true
	}
	return fixed + "/", true
}

var word = regexp.MustCompile(`[A-Z]*[a-z0-9]+|[A-Z]+`)

// words splits a path or class name into lowercase words. It also returns each adjacent pair
// joined, so that PayPal and lemon-squeezy match their preset names.
func words(text string) (all []string) {
	last := ""
	for _, w := range word.FindAllString(text, -1) {
		w = strings.ToLower(w)
		all, last = append(all, w, last+w), w
	}
	return all
}

// namesWebhook reports whether text contains a word that suggests a webhook. "callback" does
// not count, because it is also used for browser redirects.
func namesWebhook(text string) bool {
	return slices.ContainsFunc(words(text), func(w string) bool {
		return slices.Contains([]string{"webhook", "webhooks", "hook", "hooks", "ipn", "itn"}, w)
	})
}

var (
	// callbackName also matches within a word, as in stripewebhook.
	callbackName  = regexp.MustCompile(`(?i)web[-_]?hook|call[-_]?back|postback|notify`)
	receiverWords = []string{"notification", "notifications", "events", "listener", "inbound", "incoming"}
)

// suggestsWebhook reports whether text has a name that webhooks share with other handlers, or names
// a payment provider. Other providers' names, such as Resend and Line, are too common.
func suggestsWebhook(text string, presets []*provider.Preset) bool {
	have := words(text)
	return callbackName.MatchString(text) ||
		slices.ContainsFunc(receiverWords, func(w string) bool { return slices.Contains(have, w) }) ||
		slices.ContainsFunc(presets, func(p *provider.Preset) bool { return p.Payments && hasName(have, p.Name) })
}

// hasName reports whether the words contain a preset's name, with or without its hyphens.
func hasName(have []string, name string) bool {
	parts := strings.Split(name, "-")
	missing := func(part string) bool { return !slices.Contains(have, part) }
	return !missing(strings.Join(parts, "")) || !slices.ContainsFunc(parts, missing)
}

// providerIn returns the preset whose name appears in text. It prefers the more specific
// name, such as twilio-voice over twilio, and returns "" if unrelated presets match.
func providerIn(text string, presets []*provider.Preset) (name string) {
	have := words(callbackName.ReplaceAllString(text, " $0 "))
	for _, p := range presets {
		switch {
		case !hasName(have, p.Name):
		case strings.HasPrefix(p.Name, name):
			name = p.Name
		default:
			return ""
		}
	}
	return name
}

// Variable returns the name that apps commonly give a provider's setting:
// STRIPE_WEBHOOK_SECRET for stripe and webhook_secret.
func Variable(provider, setting string) string {
	return strings.ToUpper(strings.ReplaceAll(provider+"_"+setting, "-", "_"))
}

var (
	signingVariable = regexp.MustCompile(`(WEBHOOK|SIGNING|ENDPOINT|HMAC).*(SECRET|KEY|TOKEN)`)
	spareVariable   = regexp.MustCompile(`(^|_)(TEST|SANDBOX|OLD)(_|$)`)
)

// rotationWords distinguish the variables of one endpoint while its secret is rotated.
var rotationWords = []string{"NEW", "NEXT", "CURRENT", "PREVIOUS"}

// Stem returns a variable's name without the words that mark a rotation, such as NEW.
func Stem(variable string) string {
	parts := strings.Split(variable, "_")
	parts = slices.DeleteFunc(parts, func(word string) bool { return slices.Contains(rotationWords, word) })
	return strings.Join(parts, "_")
}

// SecretVariables returns the names of the variables in env that appear to contain the
// provider's signing secrets, most likely first. API keys are included only if the preset lists them.
func SecretVariables(p *provider.Preset, env map[string]string) []string {
	provider := strings.ReplaceAll(p.Name, "_", "-")
	brand, _, _ := strings.Cut(provider, "-")
	namesProvider := func(name string) bool { return hasName(words(name), brand) || hasName(words(name), provider) }

	var byName, byValue []string
	for name, value := range env {
		switch {
		case value == "", spareVariable.MatchString(name):
		case slices.Contains(p.Secret.Variables, Stem(name)), signingVariable.MatchString(name) && namesProvider(name):
			byName = append(byName, name)
		case strings.HasPrefix(value, "whsec_") && namesProvider(name):
			byValue = append(byValue, name)
		}
	}
	slices.SortFunc(byName, func(a, b string) int { return cmp.Or(len(a)-len(b), cmp.Compare(a, b)) })
	slices.Sort(byValue)
	return append(byName, byValue...)
}
