package configfile

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"oncegate/config"
	"oncegate/keyextract"
	"oncegate/provider"
	"oncegate/verify"
)

// ExampleRoute returns the YAML for a complete route that uses the preset. Secrets and
// parameters appear as ${NAME} variables.
func ExampleRoute(p *provider.Preset) string {
	var b strings.Builder
	if signsURL(p.Verify) {
		fmt.Fprintf(&b, "public_url: %s  # your site's URL, which this provider signs\n", provider.ExampleURL)
	}
	fmt.Fprintf(&b, "routes:\n  %s:\n    path: /webhooks/%[1]s  # your app's webhook path\n    provider: %[1]s\n", p.Name)
	if needsSecret(p.Verify) || fetchesBySecret(p.Verify) {
		fmt.Fprintf(&b, "    secrets: ${%s}\n", variableOf(p.Name, "webhook_secret"))
	}
	if OffersAutoLock(p) {
		b.WriteString("    lock: auto  # events about one payment or order run one at a time\n")
	}
	params := "    params:\n"
	for _, name := range slices.Sorted(maps.Keys(p.Params)) {
		if param := p.Params[name]; param.Required && param.Default == "" {
			fmt.Fprintf(&b, "%s      %s: ${%s}  # such as %s\n", params, name, variableOf(p.Name, name), param.Example)
			params = ""
		}
	}
	if p.CallerRequired {
		b.WriteString("    caller: {header: Authorization}  # identifies the client\n")
	}
	if p.Retries.For > 31*day {
		fmt.Fprintf(&b, "    retention: %dd  # longer than the provider retries\n", p.Retries.For/day+5)
	}
	return b.String()
}

// variableOf returns the conventional variable name for a provider's setting, such as
// STRIPE_WEBHOOK_SECRET.
func variableOf(provider, what string) string {
	name := strings.ToUpper(strings.ReplaceAll(provider+"_"+what, "-", "_"))
	if name[0] <= '9' {
		return "_" + name
	}
	return name
}

// fetchesBySecret reports whether any scheme fetches its keys from an API that requires
// credentials.
func fetchesBySecret(specs []verify.Spec) bool {
	return slices.ContainsFunc(specs, func(s verify.Spec) bool {
		posts := s.Keys != nil && len(s.Keys.Post) > 0
		return posts || fetchesBySecret(s.Any)
	})
}

func signsURL(specs []verify.Spec) bool {
	return slices.ContainsFunc(specs, func(s verify.Spec) bool {
		inClaims := s.Claims != nil && s.Claims.URL+s.Claims.URLSHA256 != ""
		return strings.Contains(s.Signed, "{url") || inClaims || signsURL(s.Any)
	})
}

// TrialRoute compiles a minimal route for testing a preset, using secret, the preset's
// example parameters and testKey if it is not empty. It returns only the warnings about the
// event key. Errors have the same type as those from [Load].
func TrialRoute(p *provider.Preset, secret, testKey string) (r *config.Route, warnings []string, err error) {
	spec := routeSpec{Provider: &p.Name, Path: new("/" + p.Name), Params: p.ExampleParams()}
	spec.policySpec = givenPolicy(config.Policy{Retention: p.Retries.For + day})
	if needsSecret(p.Verify) {
		spec.Secrets = []string{secret}
	}
	if testKey != "" {
		spec.TestKey = &testKey
	}
	if p.CallerRequired {
		spec.Caller = &keyextract.Selector{Const: "trial"}
	}
	l := &loader{vars: &variables{}, order: []string{p.Name}, providers: provider.Catalog{p.Name: p}, top: topLevel{
		Upstream: new("http://127.0.0.1:8000"), StateDir: new("/nonexistent"), PublicURL: new(provider.ExampleURL),
		Routes: map[string]routeSpec{p.Name: spec},
	}}
	l.applyDefaults()
	*l.top.MaxInFlightBytes += p.MaxBody
	c := l.compile()
	prefix := "routes." + p.Name + "."
	for i := range l.errs {
		l.errs[i].File = p.File
		l.errs[i].Field = strings.TrimPrefix(l.errs[i].Field, prefix)
	}
	if err := l.errs.err(); err != nil {
		return nil, nil, err
	}
	for _, w := range l.warnings {
		if strings.HasPrefix(w, prefix+"key") {
			warnings = append(warnings, strings.TrimPrefix(w, prefix))
		}
	}
	return c.Routes[0], warnings, nil
}
