package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"oncegate/keyextract"
	"oncegate/provider"
	"oncegate/verify"
)

// ExampleRoute returns lines for a configuration file that make a complete route of a
// preset. What is the user's own stands there as variables.
func ExampleRoute(p *provider.Preset) string {
	if p.Window > 0 {
		return fmt.Sprintf("routes:\n  %s:\n    path: /checkout  # the form's action\n    provider: %[1]s\n    caller: {cookie: PHPSESSID}  # for Laravel {form: _token}\n", p.Name)
	}
	var b strings.Builder
	if signsURL(p.Verify) {
		fmt.Fprintf(&b, "public_url: %s  # your site as the provider calls it, which is signed\n", provider.ExampleURL)
	}
	fmt.Fprintf(&b, "routes:\n  %s:\n    path: /webhooks/%[1]s  # where your app takes them\n    provider: %[1]s\n", p.Name)
	if needsSecret(p.Verify) || fetchesBySecret(p.Verify) {
		fmt.Fprintf(&b, "    secrets: ${%s}\n", variableOf(p.Name, "webhook_secret"))
	}
	params := "    params:\n"
	for _, name := range slices.Sorted(maps.Keys(p.Params)) {
		if param := p.Params[name]; param.Required && param.Default == "" {
			fmt.Fprintf(&b, "%s      %s: ${%s}  # such as %s\n", params, name, variableOf(p.Name, name), param.Example)
			params = ""
		}
	}
	if p.CallerRequired {
		b.WriteString("    caller: {header: Authorization}  # what tells your clients apart\n")
	}
	if p.Retries.For > 31*day {
		fmt.Fprintf(&b, "    retention: %dd  # longer than it retries\n", p.Retries.For/day+5)
	}
	if p.Payments && p.Mode == string(ModeEnforce) {
		b.WriteString("    on_unknown: hold  # a person decides when an answer was lost; better, a witness\n")
	}
	return b.String()
}

// variableOf is a good name for the variable that holds something of a provider's.
func variableOf(provider, what string) string {
	name := strings.ToUpper(strings.ReplaceAll(provider+"_"+what, "-", "_"))
	if name[0] <= '9' {
		return "_" + name
	}
	return name
}

// fetchesBySecret reports whether keys come from an API that wants credentials.
func fetchesBySecret(specs []verify.Spec) bool {
	return slices.ContainsFunc(specs, func(s verify.Spec) bool { return s.Keys != nil && len(s.Keys.Post) > 0 || fetchesBySecret(s.Any) })
}

func signsURL(specs []verify.Spec) bool {
	return slices.ContainsFunc(specs, func(s verify.Spec) bool {
		return strings.Contains(s.Signed, "{url") || s.Claims != nil && s.Claims.URL+s.Claims.URLSHA256 != "" || signsURL(s.Any)
	})
}

// TrialRoute compiles a route that names the preset and says no more than it must:
// the secret, the test key unless that is empty, and the examples of its parameters.
// The warnings are those about its key. Its error is as Load's.
func TrialRoute(p *provider.Preset, secret, testKey string) (r *Route, warnings []string, err error) {
	spec := routeSpec{Provider: &p.Name, Path: new("/" + p.Name), Params: p.ExampleParams()}
	if p.Window == 0 {
		spec.Retention = new(p.Retries.For + day)
	}
	if needsSecret(p.Verify) {
		spec.Secrets = []string{secret}
	}
	if testKey != "" {
		spec.TestKey = &testKey
	}
	if p.CallerRequired {
		spec.Caller = &keyextract.Part{Const: "trial"}
	}
	l := &loader{vars: &variables{}, order: []string{p.Name}, providers: provider.Catalog{p.Name: p}, top: topLevel{
		Upstream: new("http://127.0.0.1:8000"), StateDir: new("/nonexistent"), PublicURL: new(provider.ExampleURL),
		Routes: map[string]routeSpec{p.Name: spec},
	}}
	l.applyDefaults()
	*l.top.MaxInFlightBytes += p.MaxBody
	c := l.compile()
	prefix := "routes." + p.Name + "."
	for i := range l.faults {
		l.faults[i].File, l.faults[i].Field = p.File, strings.TrimPrefix(l.faults[i].Field, prefix)
	}
	if err := l.faults.Err(); err != nil {
		return nil, nil, err
	}
	for _, w := range l.warnings {
		if strings.HasPrefix(w, prefix+"key") {
			warnings = append(warnings, strings.TrimPrefix(w, prefix))
		}
	}
	return c.Routes[0], warnings, nil
}
