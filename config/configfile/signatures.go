package configfile

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"regexp"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"oncegate/config"
	"oncegate/keyextract"
	"oncegate/provider"
	"oncegate/verify"
)

// schemeSpec is a signature scheme in a route's verify setting. It has the common settings
// of a [verify.Spec]. The others are allowed only in provider files.
type schemeSpec struct {
	// Verifies an HMAC of the signed text with this hash function.
	//   - sha256: SHA-256.
	//   - sha384: SHA-384.
	//   - sha512: SHA-512.
	//   - sha1: SHA-1.
	//   - md5: MD5.
	HMAC string `yaml:"hmac"`
	// Requires the request to contain the route's secret itself. The body is not signed.
	Token bool `yaml:"token"`
	// Requires HTTP Basic authentication. Write the route's secret as `user:password`. The
	// body is not signed.
	Basic bool `yaml:"basic"`
	// The URL of your own verification service. oncegate posts the delivery's headers and
	// body to it, and sets `Oncegate-Method`, `Oncegate-Target`, `Oncegate-Host` and
	// `X-Http-Method-Override: POST`. Only status 204 accepts the delivery. A 4xx rejects it,
	// and anything else, including 200, asks the sender to retry.
	//
	// Example: http://127.0.0.1:9000/verify
	HTTP string `yaml:"http"`
	// The headers that contain the signature. A trailing `*` matches any suffix. For a token, give
	// one exact name.
	//
	// Example: X-Signature
	Header []string `yaml:"header"`
	// The query parameter that contains the signature or token, instead of `header`.
	//
	// Example: token
	Query string `yaml:"query"`
	// The format of the signature, as literal text with
	// [placeholders](provider-files.md#placeholders-in-format) such as `{hex}` and `{time}`.
	//
	// Default: `{hex}`
	// Example: "sha256={hex}"
	Format string `yaml:"format"`
	// The separator, if the signature is a list of items. Items that match no part of
	// `format` are ignored.
	//
	// Example: ","
	List string `yaml:"list"`
	// The text that the provider signs, with [placeholders](provider-files.md#placeholders-in-signed).
	//
	// Default: `{body}`
	// Example: "{time}.{body}"
	Signed string `yaml:"signed"`
	// The location and maximum age of the signature's timestamp.
	//
	// Example: {header: X-Timestamp}
	Time *timeSpec `yaml:"time"`
	// How the secret is encoded: `text`, `hex`, `base64` or `whsec` (Standard Webhooks).
	//
	// Default: `text`
	// Example: hex
	Encoding string `yaml:"encoding"`
	// Secrets for this scheme only.
	//
	// Default: the route's secrets
	// Example: ${BASIC_CREDENTIALS}
	Secrets []string `yaml:"secrets" section:"secrets"`
}

// timeSpec is the value of time in a schemeSpec.
type timeSpec struct {
	// The header that contains the timestamp.
	//
	// Default: the `{time}` placeholder in `format`
	// Example: X-Timestamp
	Header string `yaml:"header"`
	// The format of the timestamp.
	//   - s: Unix time in seconds.
	//   - ms: Unix time in milliseconds.
	//   - auto: Milliseconds if there are 12 or more digits, otherwise seconds.
	//   - rfc3339: A date and time such as `2026-01-01T00:00:00Z`.
	//
	// Default: `s`
	Unit string `yaml:"unit"`
	// The maximum difference between the timestamp and the delivery's arrival. `0s` turns
	// the check off.
	//
	// Default: `5m`
	// Example: 10m
	Tolerance *time.Duration `yaml:"tolerance"`
}

func (s schemeSpec) verifySpec() verify.Spec {
	spec := verify.Spec{
		HMAC:     s.HMAC,
		Token:    s.Token,
		Basic:    s.Basic,
		HTTP:     s.HTTP,
		Header:   s.Header,
		Query:    s.Query,
		Format:   s.Format,
		List:     s.List,
		Signed:   s.Signed,
		Encoding: s.Encoding,
		Secrets:  s.Secrets,
	}
	if s.Time != nil {
		spec.Time = &verify.Time{Header: s.Time.Header, Unit: s.Time.Unit, Tolerance: s.Time.Tolerance}
	}
	return spec
}

// compileVerifier sets r.Verifier and the fields that describe what the signature covers.
func (l *loader) compileVerifier(c *config.Config, field string, spec routeSpec, preset *provider.Preset, r *config.Route) {
	if l.hasError(field + ".provider") {
		return // avoid follow-up errors about settings that the preset would supply
	}
	specs := l.schemes(field, spec, preset, r.Mode())
	r.VerifiesNothing = len(specs) > 0 && verify.Unverified(specs)
	r.KeySigned = keySigned(specs, r.WrittenRules)
	r.PayloadSigned = payloadSigned(specs)
	if preset != nil && spec.Verify.Kind == 0 && spec.Key == nil {
		r.KeySigned = preset.KeySigned
	}
	r.SignsChecksum = slices.ContainsFunc(specs, func(s verify.Spec) bool { return strings.Contains(s.Signed, "{crc32}") })
	l.compileExpected(field, spec, specs, r)
	secrets := l.secrets(field, spec.Secrets, preset)
	params := l.params(field, spec, preset)
	if len(specs) == 0 || verify.Unverified(specs) {
		r.SecretsID = secretsID(r.Provider, spec, nil, nil)
		if len(secrets) > 0 && !l.hasError(field+".verify") && r.Run != config.RunTurns {
			l.errorf(field+".secrets", "is set, but this route verifies nothing; set verify or remove secrets")
		}
		return
	}
	if len(secrets) == 0 {
		withKey, _ := verify.WithTestKey(specs, "")
		needsWithoutKey := spec.TestKey == nil && needsSecret(specs)
		if needsSecret(withKey) || needsWithoutKey {
			l.errorf(field+".secrets", "is missing; set the signing secret, such as secrets: ${%s}", exampleVariable(r))
		}
	}
	l.schemeSecrets(field+".verify", specs, preset)
	specs = l.testKey(field, spec.TestKey, specs, secrets)
	r.SecretsID = secretsID(r.Provider, spec, specs, secrets)
	options := verify.Options{Keys: l.options.Keys, Route: r.Name, Secrets: func() ([]string, error) { return secrets, nil }, Params: params}
	if c.PublicURL != nil {
		options.PublicURL = r.Origin(c.PublicURL).String()
	}
	if l.hasError(field+".secrets") || l.hasError(field+".test_key") || l.hasError(field+".params") || l.hasError(field+".verify") {
		r.LacksSecrets = true
		if l.options.SecretsOptional && !l.hasError(field+".params") {
			l.checkSchemesAlone(field, specs, options)
		}
		return
	}
	verifier, err := verify.Compile(specs, options)
	if err != nil {
		l.schemeErrors(field, len(secrets) > 0, spec.TestKey != nil, err)
		return
	}
	r.Verifier = verifier
}

// checkUnverified warns about what a stranger can do on a route that claims unverified events.
func (l *loader) checkUnverified(field string, spec routeSpec, r *config.Route) {
	if !r.VerifiesNothing || !r.Claims() || !r.UsesKeys() || spec.Caller != nil {
		return
	}
	const anyone = "deliveries are not verified, so anyone who knows the path can "
	switch {
	case !slices.ContainsFunc(r.WrittenRules.Key, func(s keyextract.Selector) bool { return s.Digest == "body" }):
		l.warn(field+".verify", anyone+"send events, or block real ones by using their IDs first")
	case r.MaxDailyEvents == 0:
		l.warn(field+".verify", anyone+"send events and fill the store; set max_daily_events")
	}
}

// schemes returns the route's own signature schemes if it has any, and otherwise the
// preset's.
func (l *loader) schemes(field string, spec routeSpec, preset *provider.Preset, mode config.Mode) (specs []verify.Spec) {
	n := spec.Verify
	switch {
	case n.Kind == yaml.ScalarNode && n.Value == "none", spec.takesTurns():
		return []verify.Spec{{None: true}}
	case n.Kind == yaml.ScalarNode:
		l.errorf(field+".verify", "must be a scheme, a list of schemes, or none")
	case n.Kind != 0:
		var own []schemeSpec
		l.decode(field+".verify", &n, &own)
		if len(own) == 0 {
			l.errorf(field+".verify", "is empty; set a signature scheme or none")
		}
		for _, scheme := range own {
			specs = append(specs, scheme.verifySpec())
		}
	case preset != nil && len(preset.Verify) > 0:
		return slices.Clone(preset.Verify)
	case preset == nil && spec.Provider == nil:
		l.errorf(field+".verify", "is missing; set provider or a signature scheme, use run: turns if only the app can verify, or use verify: none to accept requests from anyone")
	case preset != nil && mode == config.ModeEnforce:
		l.errorf(field+".verify", "is missing, and %s does not sign its webhooks; use mode: observe, or verify: none to accept requests from anyone", preset.Name)
	}
	return specs
}

// templateVariable matches unexpanded variables of shells and template languages.
var templateVariable = regexp.MustCompile(`^(?:\$[A-Z_][A-Z0-9_]*|\$\([^)]*\)|%[A-Z_][A-Z0-9_]*%|\{\{.*\}\}|<[^<>]*>|env\(.*\))$`)

// secrets resolves and validates a list of signing secrets.
//
// White space and quotes around a secret are usually a mistake: echo adds a newline, and docker run
// --env-file keeps quotes. But WooCommerce generates secrets that begin or end with a space, and a
// sender may read the same variable. Both forms are therefore accepted, unless a prefix settles it.
func (l *loader) secrets(field string, texts []string, preset *provider.Preset) (secrets []string) {
	var trimmed []string
	for i, text := range texts {
		at := item(field+".secrets", i)
		if templateVariable.MatchString(strings.TrimSpace(text)) {
			l.errorf(at, "looks like an unexpanded placeholder; write variables as ${NAME}, or use file:/path if this really is the secret")
		}
		for _, secret := range l.followed(text, l.secret(at, text)) {
			bare := withoutQuotes(strings.TrimSpace(secret))
			l.checkSecret(at, bare, preset)
			switch {
			case secretPrefix.MatchString(bare):
				secret = bare
			case bare != secret && !strings.Contains(secret, "-----BEGIN"):
				l.warn(at, "has white space or quotes around it; oncegate accepts both forms but signs with this one, so remove them if they are a mistake")
				trimmed = append(trimmed, bare)
			}
			secrets = append(secrets, secret)
		}
	}
	return append(secrets, trimmed...)
}

// schemeSecrets resolves, in place, the secrets that are set on individual schemes.
func (l *loader) schemeSecrets(field string, specs []verify.Spec, preset *provider.Preset) {
	for i := range specs {
		at := item(field, i)
		if len(specs[i].Secrets) > 0 {
			specs[i].Secrets = l.secrets(at, specs[i].Secrets, preset)
		}
		if len(specs[i].Any) > 0 {
			specs[i].Any = slices.Clone(specs[i].Any)
			l.schemeSecrets(at+".any", specs[i].Any, preset)
		}
	}
}

// testKey applies the test_key setting, whose value is text. It returns specs changed to
// verify with that key instead of fetching the provider's public keys, or unchanged if text
// is nil. It warns about a test_key and about any private key in secrets, because both are
// only for testing.
func (l *loader) testKey(field string, text *string, specs []verify.Spec, secrets []string) []verify.Spec {
	for i, secret := range secrets {
		if strings.HasPrefix(strings.TrimSpace(secret), "-----BEGIN") && strings.Contains(secret, "PRIVATE KEY-----") {
			l.warn(item(field+".secrets", i), "is a private key, which is only for testing: real deliveries will be rejected, and anyone with the key can forge events")
		}
	}
	if text == nil {
		return specs
	}
	at := field + ".test_key"
	key := strings.TrimSpace(l.secret(at, *text))
	with, used := verify.WithTestKey(specs, key)
	if !strings.HasPrefix(key, "-----BEGIN") {
		l.errorf(at, "must be a PEM key or certificate; create one with `oncegate send --make-key FILE`")
	}
	if !used {
		l.errorf(at, "has no effect because this route does not fetch keys; remove it")
	}
	l.warn(at, "is only for testing: real deliveries will be rejected, and anyone with the "+
		"private key can forge events; remove it in production")
	return with
}

// IgnoresSecrets reports whether a provider signs nothing, or is verified without the route's secrets.
func IgnoresSecrets(p *provider.Preset) bool {
	return len(p.Verify) > 0 && !needsSecret(p.Verify)
}

// needsSecret reports whether any of the schemes uses the route's secrets.
func needsSecret(specs []verify.Spec) bool {
	return slices.ContainsFunc(specs, func(s verify.Spec) bool {
		keyed := s.HMAC != "" || s.Hash != "" || s.Token || s.Basic
		public := s.Ed25519 || s.ECDSA != "" || s.RSA != "" || s.JWT != ""
		keysNeedSecret := s.Keys == nil || sendsSecret(s.Keys)
		switch {
		case len(s.Secrets) > 0: // the scheme has its own secrets
		case keyed, public && keysNeedSecret:
			return true
		}
		return needsSecret(s.Any)
	})
}

// sendsSecret reports whether keys are fetched with the route's secret.
func sendsSecret(k *verify.Keys) bool {
	for _, text := range k.Post {
		if strings.Contains(text, "{secret}") {
			return true
		}
	}
	return k.OAuth != nil
}

// exampleVariable suggests a variable name for the route's secret.
func exampleVariable(r *config.Route) string {
	name := r.Provider
	if name == "" {
		name = r.Name
	}
	return variableOf(name, "webhook_secret")
}

// schemeErrors records the errors from verify.Compile. An error about a secret is attributed
// to the route's test_key or secrets if the secret came from there.
func (l *loader) schemeErrors(field string, own, testKey bool, err error) {
	var errs verify.SpecErrors
	if !errors.As(err, &errs) {
		l.errorf(field+".verify", "%s", err)
	}
	for _, f := range errs {
		at := field + ".verify" + f.Field
		switch of := strings.HasSuffix(f.Field, ".secrets"); {
		case of && testKey:
			at = field + ".test_key"
		case of && own:
			at = field + ".secrets"
		}
		l.errorf(at, "%s", f.Msg)
	}
}

// secretsID returns the value of [config.Route.SecretsID]. The secrets, including those in schemes,
// must already be resolved.
func secretsID(providerName string, spec routeSpec, schemes []verify.Spec, secrets []string) string {
	if spec.Verify.Kind == 0 && spec.TestKey == nil {
		schemes = nil // omit a preset's schemes, so that upgrading oncegate does not change the ID
	}
	settings := []any{providerName, slices.Compact(slices.Sorted(slices.Values(secrets))), schemes, spec.Params}
	text, _ := json.Marshal(settings) // cannot fail for these types
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:2])
}

// keySigned reports whether every value in the event key is signed by one of the schemes in
// specs. When in doubt it returns false, so that the route treats its keys as forgeable.
func keySigned(specs []verify.Spec, rules keyextract.Spec) bool {
	if len(rules.Key) == 0 {
		return false
	}
	return !slices.ContainsFunc(rules.Key, func(selector keyextract.Selector) bool {
		return !slices.ContainsFunc(specs, func(s verify.Spec) bool { return signs(s, selector) })
	})
}

// signs reports whether scheme s signs the value that selector reads.
func signs(s verify.Spec, selector keyextract.Selector) bool {
	switch {
	case selector.When != nil && !signsCondition(s, *selector.When):
		return false
	case len(selector.First) > 0:
		return !slices.ContainsFunc(selector.First, func(one keyextract.Selector) bool { return !signs(s, one) })
	case selector.Const != "":
		return true
	case len(s.Any) > 0:
		// A delivery needs to pass only one of the schemes in s.Any, so the value counts as
		// signed only if all of them sign it.
		return !slices.ContainsFunc(s.Any, func(one verify.Spec) bool { return !signs(one, selector) })
	case s.HTTP != "": // we cannot know what an external verifier checks
		return false
	case s.JWT != "" && s.JSON != "":
		return selector.JWS == s.JSON
	case s.JWT != "":
		return s.Claims != nil && s.Claims.BodySHA256 != "" && inBody(selector)
	case s.HMAC == "" && s.Hash == "" && !s.Ed25519 && s.ECDSA == "" && s.RSA == "":
		return false
	}
	text := s.Signed
	if text == "" {
		text = "{body}"
	}
	has := func(placeholder string) bool {
		return strings.Contains(strings.ToLower(text), strings.ToLower(placeholder))
	}
	signsBody := has("{body}") || has("{sha256}") || s.BodyHash != nil
	switch {
	case inBody(selector) && signsBody:
		return true
	case selector.JSON != "" && selector.Form == "":
		return strings.Contains(text, "{json:"+selector.JSON+"}")
	case selector.Form != "" && selector.JSON == "":
		return strings.Contains(text, "{form:"+selector.Form+"}")
	case selector.Header != "":
		return has("{header:" + selector.Header + "}")
	case selector.Query != "":
		return has("{target}") || has("{url}") || strings.Contains(text, "{query:"+selector.Query+"}")
	case selector.Path != "":
		return has("{path}") || has("{target}") || has("{url}")
	case selector.Method:
		return has("{method}")
	}
	return false
}

// signsCondition reports whether scheme s signs every value that condition c reads.
func signsCondition(s verify.Spec, c keyextract.Condition) bool {
	if len(c.All) > 0 {
		return !slices.ContainsFunc(c.All, func(one keyextract.Condition) bool { return !signsCondition(s, one) })
	}
	return signs(s, keyextract.Selector{JSON: c.JSON, Header: c.Header, Query: c.Query, Form: c.Form, XML: c.XML, Path: c.Path, Method: c.Method})
}

// inBody reports whether s reads the request body.
func inBody(s keyextract.Selector) bool {
	return s.JSON != "" || s.Form != "" || s.XML != "" || s.Digest != ""
}

// payloadSigned reports whether any scheme signs all or part of the body. Tokens, passwords
// and external verifiers do not count.
func payloadSigned(specs []verify.Spec) bool {
	return slices.ContainsFunc(specs, func(s verify.Spec) bool {
		switch {
		case len(s.Any) > 0:
			return !slices.ContainsFunc(s.Any, func(one verify.Spec) bool { return !payloadSigned([]verify.Spec{one}) })
		case s.JWT != "":
			hashesBody := s.Claims != nil && s.Claims.BodySHA256 != ""
			return s.JSON != "" || hashesBody
		case s.HMAC == "" && s.Hash == "" && !s.Ed25519 && s.ECDSA == "" && s.RSA == "":
			return false
		}
		return s.Signed == "" || s.BodyHash != nil || slices.ContainsFunc([]string{"{body}", "{fields}", "{crc32}", "{sha256}", "{sorted_json}", "{json:", "{form:"},
			func(of string) bool { return strings.Contains(s.Signed, of) })
	})
}
