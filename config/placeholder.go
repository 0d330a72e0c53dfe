package config

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"oncegate/provider"
)

// How long a secret is at least: fewer signs are guessed in no time. People choose
// some; those that are issued, with a prefix that says so, are longer behind that.
const (
	shortest       = 8
	shortestIssued = 16
)

// known are what manuals, samples and tired people write for a secret, in lower
// case and without what joins words.
var known = []string{
	"changeme", "changethis", "secret", "mysecret", "yoursecret", "webhooksecret", "yourwebhooksecret", "signingsecret", "yoursigningsecret",
	"supersecret", "topsecret", "password", "passwd", "placeholder", "example", "sample", "todo", "fixme", "replaceme", "insertsecrethere",
	"secrethere", "yoursecrethere", "yourwebhooksecrethere", "none", "null", "nil", "undefined", "true", "false", "foobar", "foobarbaz", "qwerty", "qwertyuiop", "asdfghjkl", "letmein", "admin", "administrator", "default", "dummy", "testing",
	"stripe", "github", "laravel", "oncegate", "shopify", "paypal", "localhost", "webhooks", "string", "value",
}

var (
	// issued is what providers write before their secrets.
	issued = regexp.MustCompile(`^(v1,)?(whsec_|whsk_|whpk_|shpss_|sk_live_|sk_test_)`)
	// named is what a secret is called, in the place of one: your_webhook_signing_secret_here, test-token.
	named = regexp.MustCompile(`^(your|my|our|the|a|an|some|insert|enter|add|put|paste|replace|with|change|this|me|fake|dummy|test|testing|sample|example|dev|local|stripe|github|shopify)*` +
		`(webhook|webhooks|signing|signature|endpoint|app|api|client|shared|hmac|secret|private|access)*(secret|secrets|key|keys|token|tokens|password|pass|test|here|123|1234)+(goes|here|value|please)*[0-9]{0,4}$`)
	joints = strings.NewReplacer("-", "", "_", "", " ", "", ".", "", "<", "", ">", "", "[", "", "]", "", "{", "", "}", "")
)

// isPlaceholder reports whether everybody knows the secret: one of the known, or
// one sign over and over, as in whsec_... and xxxxxxxx.
func isPlaceholder(secret string) bool {
	rest := issued.ReplaceAllString(strings.TrimSpace(secret), "")
	if rest == "" {
		return true
	}
	first, _ := utf8.DecodeRuneInString(rest)
	if strings.Trim(rest, string(first)) == "" && (len(rest) > 1 || rest != secret) && !unicode.IsLetter(first) || len(rest) > 2 && strings.Trim(strings.ToLower(rest), strings.ToLower(string(first))) == "" {
		return true
	}
	plain := strings.ToLower(joints.Replace(rest))
	return slices.Contains(known, plain) || named.MatchString(plain) || isRow(plain)
}

// isRow reports whether the signs are a row of digits or letters, or one or two over
// and over: 1234567890, abcdefgh, abababab.
func isRow(s string) bool {
	if len(s) < 4 {
		return false
	}
	for _, row := range []string{strings.Repeat("1234567890", 4), strings.Repeat("0123456789", 4), "abcdefghijklmnopqrstuvwxyz"} {
		if strings.HasPrefix(row, s) {
			return true
		}
	}
	return s == strings.Repeat(s[:2], len(s)/2)+s[:len(s)%2]
}

// A wrongPrefix is how a credential begins that is shown beside a provider's
// signing secret, and is none.
type wrongPrefix struct{ prefix, is string }

// foreign are such prefixes, by preset; "" are those of many.
var foreign = map[string][]wrongPrefix{
	"": {
		{"sk_live_", "a secret API key"}, {"sk_test_", "a secret API key"}, {"pk_live_", "a publishable API key"}, {"pk_test_", "a publishable API key"},
		{"rk_live_", "a restricted API key"}, {"rk_test_", "a restricted API key"},
	},
	"stripe":      {{"sk_", "a secret API key"}, {"pk_", "a publishable API key"}, {"rk_", "a restricted API key"}, {"we_", "the endpoint's ID"}, {"acct_", "an account's ID"}},
	"github":      {{"ghp_", "an access token"}, {"gho_", "an access token"}, {"ghs_", "an access token"}, {"github_pat_", "an access token"}},
	"gitlab":      {{"glpat-", "an access token"}},
	"slack":       {{"xoxb-", "a bot's token"}, {"xoxp-", "a user's token"}, {"xapp-", "an app's token"}},
	"shopify":     {{"shpat_", "an access token"}, {"shpca_", "an access token"}, {"shppa_", "an access token"}},
	"square":      {{"EAAA", "an access token"}, {"sq0", "an application's ID or secret"}},
	"xendit":      {{"xnd_", "an API key"}},
	"mollie":      {{"live_", "an API key"}, {"test_", "an API key"}},
	"paddle":      {{"pdl_live_apikey_", "an API key"}, {"pdl_sdbx_apikey_", "an API key"}},
	"razorpay":    {{"rzp_", "an API key's ID"}},
	"sendgrid":    {{"SG.", "an API key"}},
	"linear":      {{"lin_api_", "an API key"}},
	"flutterwave": {{"FLWSECK", "an API key"}, {"FLWPUBK", "an API key"}},
	"hubspot":     {{"pat-", "an access token"}},
	"resend":      {{"re_", "an API key"}},
	"openai":      {{"sk-", "an API key"}},
}

// examineSecret refuses what can't be the secret, and warns of what was likely not
// meant to be in it. None of it is ever shown.
func (l *loader) examineSecret(field, secret string, preset *provider.Preset) {
	text := strings.TrimSpace(secret)
	switch {
	case text == "": // said already
		return
	case isPlaceholder(text):
		l.fault(field, "is a placeholder that everybody knows; say the signing secret that the provider shows for this endpoint")
		return
	}
	if preset != nil {
		for _, p := range slices.Concat(foreign[""], foreign[preset.Name]) {
			if strings.HasPrefix(text, p.prefix) && (preset.Name != "paystack" || !strings.HasPrefix(text, "sk_")) {
				l.fault(field, "begins with %s: that is %s, and no signing secret of %s's; each delivery would be refused", p.prefix, p.is, preset.Title)
				return
			}
		}
	}
	least, behind := shortest, ""
	if prefix := issued.FindString(text); prefix != "" {
		least, behind, text = shortestIssued, " behind "+prefix, text[len(prefix):]
	}
	if len(text) < least {
		l.fault(field, "is too short: fewer than %d signs%s are guessed in no time; say the signing secret that the provider shows for this endpoint", least, behind)
		return
	}
	if odd := oddSigns(secret); odd != "" {
		l.warn(field, "%s; if that isn't part of the secret, each delivery will be refused", odd)
	}
}

// oddSigns says what stands in a secret that editors and copying put there.
func oddSigns(secret string) string {
	first, _ := utf8.DecodeRuneInString(secret)
	last, _ := utf8.DecodeLastRuneInString(secret)
	switch {
	case first == '\ufeff' || strings.HasPrefix(secret, "\xff\xfe") || strings.HasPrefix(secret, "\xfe\xff"):
		return "begins with a byte order mark"
	case strings.Contains(secret, "-----BEGIN"):
		return ""
	case unicode.IsSpace(first):
		return "begins with a blank or a line break"
	case unicode.IsSpace(last):
		return "ends with a blank or a line break"
	case strings.ContainsFunc(secret, func(r rune) bool { return unicode.In(r, unicode.Cf, unicode.Cc) || r != ' ' && unicode.IsSpace(r) }):
		return "holds a sign that can't be seen"
	case !utf8.ValidString(secret):
		return "is no UTF-8"
	}
	return ""
}
