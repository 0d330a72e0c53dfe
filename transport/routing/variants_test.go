package routing

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
)

// Common variants must match their pattern, and net/http must send every variant unchanged.
func TestVariantsMatchPattern(t *testing.T) {
	wc := []Condition{{Query: "wc-api", In: []string{"WC_Gateway_Paypal"}}}
	for _, p := range []Pattern{
		{Path: "/"}, {Path: "/stripe/webhook"}, {Path: "/h"}, {Path: "/hook.php"}, {Path: "/hooks/acme/index.php"}, {Path: "/caf\u00e9/h"}, {Path: "/a b"}, {Path: "/a;b"}, {Path: "/.well-known/x"}, {Path: "/hooks/\u00e9"},
		{Path: "/Stripe/w", IgnoreCase: true}, {Path: "/hooks/", Prefix: true}, {Path: "/hooks", Prefix: true, IgnoreCase: true}, {Path: "/", Prefix: true}, {Path: "/", Match: wc}, {Path: "/pay", Match: wc},
		{Path: "/wc-api/WC_Gateway_Paypal"}, {Path: "/wp-json/acme/v1/hook"}, {Path: "/module/paypal/webhook"}, {Path: "/actions/pay/hook"},
	} {
		matched, near := []string{p.Target()}, []string(nil)
		for _, v := range p.Variants() {
			switch {
			case v.Matched:
				matched = append(matched, v.Target)
			case v.Common:
				t.Errorf("%s does not match %s", v.Target, p.Path)
			default:
				near = append(near, v.Target)
			}
		}
		if len(matched) < 4 || p.Path == "/stripe/webhook" && len(near) != 2 {
			t.Errorf("%s: matched %q, unmatched %q", p.Path, matched, near)
		}
		checkVariants(t, p, matched, true)
		checkVariants(t, p, near, false)
	}
}

func checkVariants(t *testing.T, p Pattern, variant []string, matched bool) {
	t.Helper()
	table := tableOf(p)
	for _, target := range variant {
		if _, ok := table.Find(Request{Method: http.MethodPost, Target: target}); ok != matched {
			t.Errorf("%s matches %s = %v", target, p.Path, ok)
		}
		raw, _, _ := strings.Cut(target, "?")
		path, err := url.PathUnescape(raw)
		if err != nil {
			t.Errorf("unescaping %s: %v", target, err)
		}
		if u := (&url.URL{Path: path, RawPath: raw}); u.EscapedPath() != raw {
			t.Errorf("%s would be sent as %s", target, u.EscapedPath())
		}
	}
}

// FuzzVariants checks that Variants handles any valid route path.
func FuzzVariants(f *testing.F) {
	f.Add("/", "", false, false)
	f.Add("/x", "wc-api", true, true)
	f.Add("/\xff/%.php", "a", false, true)
	f.Fuzz(func(t *testing.T, path, query string, prefix, fold bool) {
		if Canonical(path) != path || strings.ContainsAny(path, "%?#") || strings.HasPrefix(path, "/index.php") {
			return // not a valid route path
		}
		p := Pattern{Path: path, Prefix: prefix, IgnoreCase: fold}
		if query != "" {
			p.Match = []Condition{{Query: query}}
		}
		for _, v := range append(p.Variants(), Variant{Target: p.Target()}) {
			if !strings.HasPrefix(v.Target, "/") {
				t.Errorf("variant = %q, want a leading slash", v.Target)
			}
		}
		if _, ok := tableOf(p).Find(Request{Method: http.MethodPost, Target: p.Target()}); !ok && query == "" {
			t.Errorf("%q does not match %q", p.Target(), path)
		}
	})
}
