package inject

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// webhooks returns the options for the default setup, with one Stripe route. at replaces its path setting.
func webhooks(at string) Options {
	o := injectWeb()
	o.WholeSite = false
	o.PodsReady = false
	o.Config = strings.Replace(o.Config, "path: /stripe/webhook", cmp.Or(at, "path: /stripe/webhook"), 1)
	return o
}

// mustRun returns the output and the report, and checks that a second run changes nothing and that
// Check accepts the output.
func mustRun(t *testing.T, in string, o Options) (out, report string) {
	t.Helper()
	var once, twice strings.Builder
	r, err := Run(strings.NewReader(in), &once, o)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Run(strings.NewReader(once.String()), &twice, o); err != nil {
		t.Fatalf("second run: %v", err)
	}
	if once.String() != twice.String() {
		t.Errorf("the second run changed:\n%s\nto:\n%s", &once, &twice)
	}
	o.Config = ""
	// Run opens no port under a policy that also blocks the app.
	if _, err := Check(strings.NewReader(once.String()), o); err != nil && !strings.Contains(err.Error(), "no policy in the input admits") {
		t.Errorf("Check rejects the output: %v", err)
	}
	return once.String(), strings.Join(slices.Concat(r.Changes, r.Warnings, r.Notes), "\n")
}

// wantRefusal checks that Run writes nothing, and returns an error that contains each text.
func wantRefusal(t *testing.T, in string, o Options, texts ...string) {
	t.Helper()
	var out strings.Builder
	_, err := Run(strings.NewReader(in), &out, o)
	if err == nil || out.Len() > 0 {
		t.Fatalf("got error %v, want %q and no output; output:\n%s", err, texts, &out)
	}
	wantTexts(t, err.Error(), texts...)
}

func wantTexts(t *testing.T, got string, texts ...string) {
	t.Helper()
	for _, want := range texts {
		if !strings.Contains(got, want) {
			t.Errorf("want %q in:\n%s", want, got)
		}
	}
}

func mustRead(t *testing.T, text string) *stream {
	t.Helper()
	s, err := readStream(strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// ingressYAML returns an Ingress. Each path is "HOST TYPE PATH SERVICE", with the host - for none.
func ingressYAML(name, annotations string, paths ...string) string {
	text := fmt.Sprintf("---\nkind: Ingress\nmetadata: {name: %s, annotations: {%s}}\nspec:\n  rules:\n", name, annotations)
	previous := ""
	for _, p := range paths {
		f := strings.Fields(p)
		if f[0] != previous {
			text += fmt.Sprintf("  - host: %q\n    http:\n      paths:\n", strings.TrimPrefix(f[0], "-"))
		}
		previous = f[0]
		text += fmt.Sprintf("      - {path: %q, pathType: %s, backend: {service: {name: %s, port: {number: 80}}}}\n", f[2], f[1], f[3])
	}
	return text
}

// toApp is the part of an HTTPRoute's rule that sends it to the app, and toSidecar is its replacement.
const (
	toApp     = "backendRefs: [{name: web, port: 80}]"
	toSidecar = "backendRefs: [{name: web-webhooks, port: 80}]"
)

// httpRouteYAML returns an HTTPRoute. Unless spec has parentRefs, its parent is the Gateway "public".
func httpRouteYAML(name, spec string, rules ...string) string {
	if !strings.Contains(spec, "parentRefs") {
		spec = "parentRefs: [{name: public}], " + spec
	}
	return fmt.Sprintf("---\n{kind: HTTPRoute, metadata: {name: %s}, spec: {rules: [%s], %s}}\n", name, strings.Join(rules, ", "), spec)
}

func policyYAML(selector, spec string) string {
	return fmt.Sprintf("---\n{kind: NetworkPolicy, metadata: {name: web}, spec: {podSelector: %s, %s}}\n", selector, spec)
}
