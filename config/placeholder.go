package config

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"oncegate/provider"
)

// The minimum lengths of a secret, in bytes. The second applies to the text after a prefix
// such as whsec_, because providers generate those secrets.
const (
	minSecretLength         = 8
	minPrefixedSecretLength = 16
)

// commonPlaceholders lists well-known dummy secrets, in lower case and without separators.
var commonPlaceholders = []string{
	"changeme", "changethis", "secret", "mysecret", "yoursecret", "webhooksecret", "yourwebhooksecret", "signingsecret", "yoursigningsecret",
	"supersecret", "topsecret", "password", "passwd", "placeholder", "example", "sample", "todo", "fixme", "replaceme", "insertsecrethere",
	"secrethere", "yoursecrethere", "yourwebhooksecrethere", "none", "null", "nil", "undefined", "true", "false", "foobar", "foobarbaz", "qwerty", "qwertyuiop", "asdfghjkl", "letmein", "admin", "administrator", "default", "dummy", "testing",
	"stripe", "github", "laravel", "oncegate", "shopify", "paypal", "localhost", "webhooks", "string", "value",
}

var (
	// secretPrefix matches the prefixes of secrets that providers generate.
	secretPrefix = regexp.MustCompile(`^(v1,)?(whsec_|whsk_|whpk_|shpss_|sk_live_|sk_test_)`)
	// secretDescription matches descriptions of a secret, such as your_webhook_secret_here
	// or test-token, after their separators are removed.
	secretDescription = regexp.MustCompile(`^(your|my|our|the|a|an|some|insert|enter|add|put|paste|replace|with|change|this|me|fake|dummy|test|testing|sample|example|dev|local|stripe|github|shopify)*` +
		`(webhook|webhooks|signing|signature|endpoint|app|api|client|shared|hmac|secret|private|access)*(secret|secrets|key|keys|token|tokens|password|pass|test|here|123|1234)+(goes|here|value|please)*[0-9]{0,4}$`)
	separators = strings.NewReplacer("-", "", "_", "", " ", "", ".", "", "<", "", ">", "", "[", "", "]", "", "{", "", "}", "")
)

// isPlaceholder reports whether secret is a dummy value, such as "changeme", "whsec_..." or
// "xxxxxxxx".
func isPlaceholder(secret string) bool {
	rest := secretPrefix.ReplaceAllString(strings.TrimSpace(secret), "")
	if rest == "" {
		return true
	}
	first, _ := utf8.DecodeRuneInString(rest)
	if strings.Trim(rest, string(first)) == "" && (len(rest) > 1 || rest != secret) && !unicode.IsLetter(first) || len(rest) > 2 && strings.Trim(strings.ToLower(rest), strings.ToLower(string(first))) == "" {
		return true
	}
	plain := strings.ToLower(separators.Replace(rest))
	return slices.Contains(commonPlaceholders, plain) || secretDescription.MatchString(plain) || isSequence(plain)
}

// isSequence reports whether s is a trivial sequence, such as 1234567890, abcdefgh or
// abababab.
func isSequence(s string) bool {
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

// A wrongPrefix identifies a credential that is easily mistaken for the signing secret.
type wrongPrefix struct{ prefix, is string }

// wrongPrefixes is keyed by preset name. The entries under "" apply to all presets.
var wrongPrefixes = map[string][]wrongPrefix{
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

// checkSecret rejects values that cannot be a signing secret, and warns about stray
// characters. Its messages never include the secret.
func (l *loader) checkSecret(field, secret string, preset *provider.Preset) {
	text := strings.TrimSpace(secret)
	switch {
	case text == "": // already reported
		return
	case isPlaceholder(text):
		l.errorf(field, "is a well-known placeholder; use the signing secret that the provider shows for this endpoint")
		return
	}
	if preset != nil {
		for _, p := range slices.Concat(wrongPrefixes[""], wrongPrefixes[preset.Name]) {
			if strings.HasPrefix(text, p.prefix) && (preset.Name != "paystack" || !strings.HasPrefix(text, "sk_")) {
				l.errorf(field, "starts with %s, so it is %s and not a %s signing secret; use the signing secret that the provider shows for this endpoint", p.prefix, p.is, preset.Title)
				return
			}
		}
	}
	minLength, afterPrefix := minSecretLength, ""
	if prefix := secretPrefix.FindString(text); prefix != "" {
		minLength, afterPrefix, text = minPrefixedSecretLength, " after "+prefix, text[len(prefix):]
	}
	if len(text) < minLength {
		l.errorf(field, "is too short: it needs at least %d characters%s; use the signing secret that the provider shows for this endpoint", minLength, afterPrefix)
		return
	}
	if odd := strayCharacters(secret); odd != "" {
		l.warn(field, "%s; if that is a mistake, every delivery will be rejected", odd)
	}
}

// strayCharacters describes characters that an editor or copying may have added to secret.
// It returns "" if there are none.
func strayCharacters(secret string) string {
	first, _ := utf8.DecodeRuneInString(secret)
	last, _ := utf8.DecodeLastRuneInString(secret)
	switch {
	case first == '\ufeff' || strings.HasPrefix(secret, "\xff\xfe") || strings.HasPrefix(secret, "\xfe\xff"):
		return "begins with a byte order mark"
	case strings.Contains(secret, "-----BEGIN"):
		return ""
	case unicode.IsSpace(first):
		return "begins with whitespace"
	case unicode.IsSpace(last):
		return "ends with whitespace"
	case strings.ContainsFunc(secret, func(r rune) bool { return unicode.In(r, unicode.Cf, unicode.Cc) || r != ' ' && unicode.IsSpace(r) }):
		return "contains an invisible character"
	case !utf8.ValidString(secret):
		return "is not valid UTF-8"
	}
	return ""
}
