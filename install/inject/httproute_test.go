package inject

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v4"
)

func TestHTTPRouteRules(t *testing.T) {
	const (
		root    = "{" + toApp + "}"
		path    = "path: {type: PathPrefix, value: /stripe/webhook}"
		hook    = "{matches: [{" + path + "}], " + toSidecar + "}"
		extras  = "filters: [{type: ExtensionRef, extensionRef: {name: allowlist}}], timeouts: {request: 9s}"
		header  = "headers: [{name: X-Beta, value: 'on'}]"
		exactly = "{path: {type: Exact, value: /stripe/webhook}}"
		closed  = "{matches: [{path: {value: /stripe/webhook/log}}]}"
		images  = "{matches: [{path: {type: RegularExpression, value: '/img/[0-9]+'}}]}"
	)
	for _, c := range []struct {
		name, at    string
		rules, want []string
	}{
		{"a rule without matches", "", []string{root}, []string{hook, root}},
		{"filters and conditions are kept", "",
			[]string{"{name: main, matches: [{method: POST, " + header + "}, {path: {value: /api}}], " + extras + ", " + toApp + "}"},
			[]string{
				"{matches: [{method: POST, " + header + ", " + path + "}], " + extras + ", " + toSidecar + "}",
				"{name: main, matches: [{method: POST, " + header + "}, {path: {value: /api}}], " + extras + ", " + toApp + "}",
			}},
		{"only the rule that serves the path is copied", "",
			[]string{root, "{matches: [{path: {value: /stripe}}], " + extras + ", " + toApp + "}"},
			[]string{root, "{matches: [{" + path + "}], " + extras + ", " + toSidecar + "}", "{matches: [{path: {value: /stripe}}], " + extras + ", " + toApp + "}"}},
		{"a rule with a condition is copied too", "",
			[]string{root, "{matches: [{" + header + "}], " + extras + ", " + toApp + "}"},
			[]string{hook, root, "{matches: [{" + header + ", " + path + "}], " + extras + ", " + toSidecar + "}", "{matches: [{" + header + "}], " + extras + ", " + toApp + "}"}},
		{"an exact rule changes in place", "",
			[]string{"{name: hook, matches: [" + exactly + "], " + toApp + "}"},
			[]string{"{name: hook, matches: [" + exactly + "], " + toSidecar + "}"}},
		{"an exact match moves out of a shared rule", "",
			[]string{"{matches: [" + exactly + ", {path: {value: /api}}], " + toApp + "}"},
			[]string{"{matches: [" + exactly + "], " + toSidecar + "}", "{matches: [{path: {value: /api}}], " + toApp + "}"}},
		{"a closed path below the webhook", "", []string{root, closed}, []string{hook, root, closed}},
		{"a regular expression for other paths", "", []string{root, images}, []string{hook, root, images}},
		{"a query beside a regular expression", "path: '/?wc-api=pay'",
			[]string{root, images},
			[]string{"{matches: [{path: {type: Exact, value: /}, queryParams: [{name: wc-api, value: pay}]}], " + toSidecar + "}", root, images}},
		{"a query selects the handler", "path: /, match: {query: wc-api, in: [pay, refund]}",
			[]string{root},
			[]string{
				"{matches: [{path: {type: Exact, value: /}, queryParams: [{name: wc-api, value: pay}]}], " + toSidecar + "}",
				"{matches: [{path: {type: Exact, value: /}, queryParams: [{name: wc-api, value: refund}]}], " + toSidecar + "}",
				root,
			}},
		{"a query at a folder's index", "path: '/shop/index.php?route=pay/callback&order=*'",
			[]string{root},
			[]string{"{matches: [{path: {type: Exact, value: /shop/index.php}, queryParams: [{name: route, value: pay/callback}]}], " + toSidecar + "}", root}},
		{"weights are kept", "",
			[]string{"{backendRefs: [{name: web, port: 80, weight: 9}, {name: next, port: 80, weight: 0}]}"},
			[]string{
				"{matches: [{" + path + "}], backendRefs: [{name: web-webhooks, port: 80, weight: 9}, {name: next, port: 80, weight: 0}]}",
				"{backendRefs: [{name: web, port: 80, weight: 9}, {name: next, port: 80, weight: 0}]}",
			}},
	} {
		t.Run(c.name, func(t *testing.T) {
			out, _ := mustRun(t, helmRelease+httpRouteYAML("site", "", c.rules...), webhooks(c.at))
			var got, want any
			if err := find(mustRead(t, out).ofKind("HTTPRoute")[0].node, "spec", "rules").Decode(&got); err != nil {
				t.Fatal(err)
			}
			if err := yaml.Unmarshal([]byte("["+strings.Join(c.want, ", ")+"]"), &want); err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("rules (-want +got):\n%s", diff)
			}
		})
	}
}

func TestHTTPRoutesThatNeedAPerson(t *testing.T) {
	const root = "{" + toApp + "}"
	site := func(rules ...string) string { return httpRouteYAML("site", "hostnames: [a, b]", rules...) }
	const policy = "---\n{kind: SecurityPolicy, metadata: {name: login}, spec: {targetRefs: [{kind: HTTPRoute, name: site, sectionName: main}]}}\n"
	for want, manifests := range map[string]string{
		"a filter that changes the path":        site("{filters: [{type: URLRewrite, urlRewrite: {path: {type: ReplacePrefixMatch, replacePrefixMatch: /v2}}}], " + toApp + "}"),
		"regular expression /.*":                site("{matches: [{path: {type: RegularExpression, value: /.*}}], " + toApp + "}"),
		"from a rule for /.*[.]env":             site(root, "{matches: [{path: {type: RegularExpression, value: '/.*[.]env'}}]}"),
		"Service/next, which has no sidecar":    site("{backendRefs: [{name: web, port: 80}, {name: next, port: 80}]}"),
		"from a rule for / in HTTPRoute/site":   site(root, "{matches: [{headers: [{name: X-Beta, value: 'on'}]}], backendRefs: [{name: next, port: 80}]}"),
		"from a rule for /stripe in HTTPRoute/": site(root) + httpRouteYAML("closed", "hostnames: [b]", "{matches: [{path: {value: /stripe}}]}"),
		"SecurityPolicy/login applies":          site("{name: main, "+toApp+"}") + policy,
		"more than the 16 rules":                site(slices.Repeat([]string{root}, maxRules)...),
	} {
		t.Run(want, func(t *testing.T) {
			o := webhooks("")
			wantRefusal(t, helmRelease+manifests, o, want, "--skip HTTPRoute/site")

			o.Skip = []string{"httproute/site"}
			if out, _ := mustRun(t, helmRelease+manifests, o); strings.Contains(out, toSidecar) {
				t.Errorf("a skipped route was changed:\n%s", out)
			}
		})
	}
}

func TestHTTPRouteKeepsAPathClosed(t *testing.T) {
	in := helmRelease + httpRouteYAML("site", "", "{"+toApp+"}", "{matches: [{path: {value: /stripe}}]}")
	wantRefusal(t, in, webhooks(""), "HTTPRoute/site answers it without a backend")
}

func TestHTTPRouteForAnotherMethodDoesNotCount(t *testing.T) {
	in := helmRelease + httpRouteYAML("site", "", "{matches: [{method: GET}], "+toApp+"}")
	wantRefusal(t, in, webhooks(""), "would not be protected")
}

func TestRedirectOnAnotherListenerDoesNotCompete(t *testing.T) {
	in := helmRelease +
		httpRouteYAML("redirect", "parentRefs: [{name: public, sectionName: http}]", "{filters: [{type: RequestRedirect, requestRedirect: {scheme: https}}]}") +
		httpRouteYAML("site", "parentRefs: [{name: public, sectionName: https}]", "{"+toApp+"}")
	out, _ := mustRun(t, in, webhooks(""))
	wantTexts(t, out, toSidecar)
}

func TestRoutesByIngressAndHTTPRouteAtOnce(t *testing.T) {
	in := helmRelease + ingressYAML("site", "", "a Prefix / web") + httpRouteYAML("site", "hostnames: [a]", "{"+toApp+"}")
	out, report := mustRun(t, in, webhooks(""))
	wantTexts(t, out, toSidecar, "{path: /stripe/webhook, pathType: Prefix, backend: {service: {name: web-webhooks, port: {name: http}}}}")
	for _, kind := range []string{"Ingress", "HTTPRoute"} {
		wantTexts(t, report, kind+"/site: sends /stripe/webhook on a to Service/web-webhooks; pages below that path now pass through the sidecar")
	}
}

func TestHTTPRouteGetsTheOnlyURLThatWooCommercesStripePluginServes(t *testing.T) {
	for path, want := range map[string]string{
		"'/?wc-api=wc_stripe'":     "sends /?wc-api=wc_stripe on",
		"/wc-api/wc_stripe":        "sends /?wc-api=wc_stripe on",
		"/wc-api/wc_stripe/":       "sends /?wc-api=wc_stripe on",
		"/books/wc-api/wc_stripe/": "sends /books/?wc-api=wc_stripe on",
		"/wc-api/other/":           "sends /wc-api/other/ on",
	} {
		t.Run(path, func(t *testing.T) {
			_, report := mustRun(t, helmRelease+httpRouteYAML("site", "", "{"+toApp+"}"), webhooks("path: "+path))
			wantTexts(t, report, want)
		})
	}
}
