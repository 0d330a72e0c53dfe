package inject

import (
	"strings"
	"testing"
)

func TestPoliciesAdmitTheSidecarWhereTheyAdmitTheApp(t *testing.T) {
	const (
		web   = "{matchLabels: {part: web}}"
		added = ", {port: 9179, protocol: TCP}"
	)
	// A + marks where the sidecar's port must be added.
	for name, c := range map[string]struct{ selector, spec string }{
		"by number":           {web, "ingress: [{ports: [{port: 8080}, {port: 8443}+]}]"},
		"by name":             {web, "ingress: [{ports: [{port: http}+]}]"},
		"by range":            {web, "ingress: [{ports: [{port: 8000, endPort: 9000}+]}]"},
		"only that rule":      {web, "ingress: [{ports: [{port: 9113}]}, {from: [{podSelector: {}}], ports: [{port: 8080}+]}]"},
		"all pods":            {"{}", "ingress: [{ports: [{port: 8080}+]}]"},
		"an expression":       {"{matchExpressions: [{key: part, operator: NotIn, values: [redis]}]}", "ingress: [{ports: [{port: 8080}+]}]"},
		"a proxy's egress":    {"{matchLabels: {part: proxy}}", "egress: [{to: [{podSelector: " + web + "}], ports: [{port: 8080}+]}, {ports: [{port: 8080}]}]"},
		"a range with both":   {web, "ingress: [{ports: [{port: 8000, endPort: 9999}]}]"},
		"every port":          {web, "ingress: [{from: [{podSelector: {}}]}, {ports: [{protocol: TCP}]}, null]"},
		"UDP":                 {web, "ingress: [{ports: [{port: 8080, protocol: UDP}]}]"},
		"the Service's port":  {web, "ingress: [{ports: [{port: 80}]}]"},
		"other pods":          {"{matchLabels: {part: redis}}", "ingress: [{ports: [{port: 8080}]}]"},
		"a missing label":     {"{matchExpressions: [{key: tier, operator: Exists}]}", "ingress: [{ports: [{port: 8080}]}]"},
		"nothing is admitted": {web, "policyTypes: [Ingress]"},
	} {
		for mode, o := range map[string]Options{"pods only": {PodsOnly: true}, "webhooks": {}, "whole site": {WholeSite: true}} {
			t.Run(name+"/"+mode, func(t *testing.T) {
				options := injectWeb()
				options.PodsOnly = o.PodsOnly
				options.WholeSite = o.WholeSite
				out, report := mustRun(t, helmRelease+ingresses+policyYAML(c.selector, strings.ReplaceAll(c.spec, "+", "")), options)
				wantTexts(t, out, policyYAML(c.selector, strings.ReplaceAll(c.spec, "+", added)))
				wantTexts(t, report, "cannot see NetworkPolicies outside its input")
			})
		}
	}
}

// With --pods-only, the app's Service targets the app again, so a closed port would take the site down.
func TestPolicyOfTheWholeSiteAdmitsTheAppOnlyWithPodsOnly(t *testing.T) {
	const closed = "ingress: [{ports: [{port: 9179}]}]"
	for name, c := range map[string]struct {
		wholeSite, podsOnly bool
		want                string
	}{
		"the whole site, with --pods-only": {true, true, "ingress: [{ports: [{port: 9179}, {port: 8080, protocol: TCP}]}]"},
		"the whole site":                   {true, false, closed},
		"webhooks, with --pods-only":       {false, true, closed},
	} {
		t.Run(name, func(t *testing.T) {
			o := injectWeb()
			o.WholeSite = c.wholeSite
			o.PodsOnly = c.podsOnly
			out, _ := mustRun(t, helmRelease+policyYAML("{}", closed), o)
			wantTexts(t, out, policyYAML("{}", c.want))
		})
	}
}

func TestCreatesNoPolicy(t *testing.T) {
	if out, _ := mustRun(t, helmRelease+ingresses, webhooks("")); strings.Contains(out, "NetworkPolicy") {
		t.Errorf("the output has a policy:\n%s", out)
	}
}

func TestWarnsIfAPolicyMayBlockTheStore(t *testing.T) {
	for spec, want := range map[string]bool{
		"policyTypes: [Egress]":                        true,
		"egress: [{ports: [{port: 53}]}]":              true,
		"policyTypes: [Ingress, Egress], egress: [{}]": false,
		"ingress: [{}]":                                false,
	} {
		_, report := mustRun(t, helmRelease+ingresses+policyYAML("{}", spec), webhooks(""))
		if got := strings.Contains(report, "limits outgoing connections"); got != want {
			t.Errorf("%s: warned = %v, want %v", spec, got, want)
		}
	}
}

func TestOtherKindsOfPolicyNeedAPerson(t *testing.T) {
	for _, policy := range []string{
		`{apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: web}, spec: {ingress: [{toPorts: [{ports: [{port: "8080"}]}]}]}}`,
		`{apiVersion: projectcalico.org/v3, kind: NetworkPolicy, metadata: {name: web}, spec: {selector: all(), ingress: [{destination: {ports: [8080]}}]}}`,
		`{apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: web}, spec: {ingress: [{toPorts: [{ports: [{port: http}]}]}]}}`,
	} {
		in := helmRelease + ingresses + "---\n"
		wantRefusal(t, in+policy, webhooks(""), "NetworkPolicy/web mentions port 8080", "add port 9179")
		mustRun(t, in+strings.Replace(policy, "ingress: [", "ingress: [{port: 9179}, ", 1), webhooks(""))
	}
}

func TestAPolicyWithoutPortsNeedsNoChange(t *testing.T) {
	const policy = "---\n{kind: CiliumNetworkPolicy, metadata: {name: http}, spec: {ingress: [{fromEndpoints: [{matchLabels: {role: http}}]}]}}"
	mustRun(t, helmRelease+ingresses+policy, webhooks(""))
}

func TestSkippingAPolicyStillRequiresRouting(t *testing.T) {
	o := webhooks("")
	o.Skip = []string{"NetworkPolicy/web"}
	wantRefusal(t, helmRelease+policyYAML("{}", "ingress: [{}]"), o, "would not be protected")
}
