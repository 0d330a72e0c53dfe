package routing

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"regexp"
	"runtime"
	"strings"
	"testing"
)

// tableOf returns a table in which each route's value describes its pattern.
func tableOf(patterns ...Pattern) *Table[string] {
	t := &Table[string]{}
	for _, p := range patterns {
		name := p.Path
		for _, c := range p.Match {
			name += "?" + c.Query + "=" + strings.Join(c.In, ",")
		}
		t.Add(p, name)
	}
	return t
}

func paths(all ...string) *Table[string] {
	t := &Table[string]{}
	for _, p := range all {
		t.Add(Pattern{Path: p}, p)
	}
	return t
}

func (t *Table[R]) routeFor(target string) R {
	r, _ := t.Find(Request{Method: "POST", Target: target})
	return r
}

func TestCanonical(t *testing.T) {
	for target, want := range map[string]string{
		"/stripe/webhook":                           "/stripe/webhook",
		"/stripe/webhook#?x":                        "/stripe/webhook",
		"/x%2f..%2fstripe/webhook//?a":              "/stripe/webhook",
		"/stripe/webhook%00.txt":                    "/stripe/webhook",
		"HTTP://shop.example:8443/stripe/webhook?x": "/stripe/webhook",
		"http:stripe/webhook":                       "/stripe/webhook",
		"http://shop.example?/stripe/webhook":       "/",
		"":                                          "/",
		"*":                                         "/*",
		"/../..":                                    "/",
		"/STRIPE/webhook":                           "/STRIPE/webhook",
		"/stripe%252Fwebhook":                       "/stripe%2Fwebhook",
		"/stripe/webhook%zz":                        "/stripe/webhook%zz",
		"stripe/webhook?a=http://h/x":               "/stripe/webhook",
		"/x?/../stripe/webhook":                     "/x",
		"/index.php/stripe/webhook":                 "/index.php/stripe/webhook",
		"/./stripe/./webhook/." + strings.Repeat("/", 9): "/stripe/webhook",
	} {
		if got := Canonical(target); got != want {
			t.Errorf("%s: got %q, want %q", target, got, want)
		}
	}
}

// Each of these targets reaches the handler of /stripe/webhook in some app.
func TestVariants(t *testing.T) {
	const hook = "/stripe/webhook"
	table, prefix := paths(hook), tableOf(Pattern{Path: "/stripe/", Prefix: true})
	for id, targets := range map[string][]string{
		"Laravel": {
			hook, hook + "?a=b", hook + "#x", hook + "#?x", hook + "/", hook + "//?a", "//stripe/webhook", "/stripe//webhook",
			"/stripe%2Fwebhook", "/stripe%2fwebhook", "/%73tripe/webhook", "/stripe/webhoo%6B", "/x/../stripe/webhook", "/x/%2e%2e/stripe/webhook",
			"/x%2f..%2fstripe/webhook", "/./stripe/./webhook/.", "/../../stripe/webhook", hook + "/x/..", hook + "%00", hook + "%00.txt",
			"/index.php" + hook, "/index.php" + hook + "/", "//index.php/" + hook, "/%69ndex.php" + hook, "/index.php%2Fstripe/webhook", "/index.phpstripe/webhook",
			"http://shop.example" + hook, "HTTP://shop.example:8443" + hook + "?x", "http:///stripe/webhook", "http:/stripe/webhook", "http:stripe/webhook",
			"stripe/webhook", "stripe/webhook?a=http://h/x",
			"/public" + hook, "/public/index.php" + hook, "/public/index.phpstripe/webhook", "/x/public/index.php" + hook,
			"/x/%2e%2e/publi%63/index%2Ephp//stripe/webhook/?a", "/any/index.phpg/stripe/webhook", "/anyindex.php" + hook,
			"/anything/index.phpstripe/webhook", "/index.phpanystripe/webhook", "/index.phpAAAAAAA" + hook, "/index.php/%41%41/%73tripe/webhook",
		},
		"any front controller": {
			"/app.php" + hook, "/server.php" + hook, "/app_dev.php" + hook, "/web/app_dev.php" + hook + "/", "/x/any-name.php5" + hook, "/Index.PHP" + hook,
			"/app.php//stripe/webhook", "/app.phpstripe/webhook", "/app%2Ephp%2Fstripe%2fwebhook", "/index.phtml" + hook, "/cgi-bin/site.fcgi" + hook,
			"/index.php/index.php" + hook, "/a.php/b.php" + hook, "/a.php/x/b.php" + hook, "/index.php;x" + hook, "/index.php%20" + hook,
		},
		"folder index":        {hook + "/index.php", hook + "/index.php/", hook + "/index.php/x", hook + "/index.html", hook + "/Index.php", hook + "/index.php/x/y?z", hook + "/default.aspx", hook + "/index"},
		"trailing characters": {hook + "%0a", hook + "%0A", hook + "%0d%0a", hook + "%20", hook + "%09", hook + "+", hook + "%20%0a/", hook + "%00%0a", hook + "/%0a", hook + ".", hook + "%2e", hook + "...", hook + "%7f", hook + "%c2%a0", hook + "%e2%80%a8", "/%20stripe/webhook", "/stripe%20/webhook", "/stripe/%0awebhook", "/index.php" + hook + "%0a", hook + "%85"},
		"extensions":          {hook + ".php", hook + ".json", hook + ".xml", hook + ".php/x", hook + ".html", hook + ".php5", hook + ".php.json", "/index.php" + hook + ".json", hook + "/.json", hook + ".json%0a"},
		"parameters":          {hook + ";a=b", "/stripe;x/webhook", hook + "%3Bx", "/;x/stripe/webhook", hook + ";.css", "/x/..;/stripe/webhook", "/stripe/;x=y/webhook"},
		"split first":         {hook + ".x%2Fy", hook + ".x%2F%2e%2e%2Fy", hook + ".a%2eb%2ec%2ed%2ee", "/;%2Fx/%73tripe/webhook", hook + ";%2F..%2Fy"},
		"decoded twice":       {"/stripe%252Fwebhook", "/%2573tripe/webhook", hook + "%250a", "/%252e%252e/stripe/webhook", "/index.php/stripe%252fwebhook", "/stripe%25252fwebhook", hook + "%3Fa", hook + "%23a", hook + "%253fx"},
		"other slashes":       {`/stripe\webhook`, "/stripe%5Cwebhook", "/stripe%5cwebhook%5c", "/x%5c..%5cstripe/webhook", "/stripe%c0%afwebhook", "/stripe%ef%bc%8fwebhook", "/stripe%e0%80%afwebhook", "/stripe%f0%80%80%afwebhook", "/stripe%u2215webhook", "/stripe%u002fwebhook", "/stripe%e2%88%95webhook", "/stripe%252f/webhook"},
		"other letters":       {"/%ef%bd%93tripe/webhook", "/stripe/webhoo%E2%84%AA"[:len("/stripe/")] + "webhook", "/st%u0072ipe/webhook", "/%C5%9Btripe/webhook", "/stri%c2%adpe/webhook", "/stripe/web%e2%80%8bhook", "/%c1%b3tripe/webhook"},
		"a host":              {"//shop.example/stripe/webhook", "//user@shop.example:99999/stripe/webhook", `/\shop.example/stripe/webhook`, "///x/stripe/webhook", "/%2fshop.example/stripe/webhook", "//x/index.php/stripe/webhook", "http://h//x/stripe/webhook"},
		"in the query": {
			"/?/stripe/webhook", "/index.php?/stripe/webhook", "/?stripe/webhook", "/?q=stripe/webhook", "/?s=/stripe/webhook", "/index.php?r=stripe%2Fwebhook", "/index.php?a=b&route=stripe/webhook", "/?url=stripe%252fwebhook",
			"/x?s=/stripe/webhook", "/?/stripe/webhook&a=b", "/?/stripe/webhook=1", "/?a;_url=/stripe/webhook/", "/app.php?%2Fstripe%2Fwebhook", "/?s=//stripe/webhook.html", "/?#&s=/stripe/webhook", "/#?/stripe/webhook", "/index.php?s=index.php/stripe/webhook", `/?r=stripe\webhook`,
		},
	} {
		for _, target := range targets {
			t.Run(id+" "+target, func(t *testing.T) {
				if table.routeFor(target) != hook {
					t.Fatal("bypasses the route")
				}
				if id == "Laravel" && prefix.routeFor(target) == "" {
					t.Fatal("bypasses the prefix route")
				}
			})
		}
	}
	t.Run("unrelated targets", func(t *testing.T) {
		for _, target := range []string{
			"/", "", "*", "/stripe", "/stripe/webhooks", "/stripewebhook", "/x/stripe/webhook", "/stripe/webhook/x", "/stripe/x/webhook", "/STRIPE/webhook", "/publicstripe/webhook",
			"/index.php", "/index.php/", "/index.php/stripe", "/index.php/webhook", "/http://h/stripe/webhook", "/stripe.php", "/webhook.php", "/stripe/webhook-2", "/stripe/webhook-2.php", "/stripe/index.php", "/index.php?a=b", "/?next=/stripe/webhook/x",
			"/login?next=https://shop.example/stripe/webhook", "/?q=webhook", "/style.css?v=1.2/3", "/.well-known/x", "/a%20b/c%2Fd",
		} {
			if table.routeFor(target) != "" {
				t.Errorf("%s unexpectedly matches the route", target)
			}
		}
	})
}

func TestRouteOfAScriptYieldsAnotherRoutesExpectedURL(t *testing.T) {
	for _, c := range []struct {
		script           string
		below            Pattern
		expected, target string
		want             string
	}{
		{"/", Pattern{Path: "/ipn"}, "/index.php/ipn", "/index.php/ipn", "below"},
		{"/", Pattern{Path: "/ipn"}, "/index.php/ipn/", "/index.php/ipn/?shop=1", "below"},
		{"/shop", Pattern{Path: "/shop/ipn"}, "/shop/index.php/ipn", "/shop/index.php/ipn", "below"},
		{"/", Pattern{Path: "/hooks/", Prefix: true}, "/index.php/hooks/*", "/index.php/hooks/a", "below"},
		{"/pay.php", Pattern{Path: "/pay.php/hooks/", Prefix: true}, "/pay.php/hooks/*", "/pay.php/hooks/a", "below"},
		{"/", Pattern{Path: "/ipn"}, "/index.php/ipn.json", "/index.php/ipn.json", "below"},
		{"/shop", Pattern{Path: "/ipn"}, "/shop/index.php/ipn", "/shop/index.php/ipn", "below"},

		{"/", Pattern{Path: "/ipn"}, "/index.php/ipn", "/index.php/other", "script"},
		{"/", Pattern{Path: "/ipn"}, "/ipn", "/index.php/ipn", "script"},
		{"/hooks", Pattern{Path: "/hooks/", Prefix: true}, "/hooks/*", "/hooks/index.php/a", "script"},
	} {
		t.Run(c.target+" if "+c.expected+" is expected", func(t *testing.T) {
			c.below.Expected = []URLForm{ParseURLForm(c.expected)}
			var table Table[string]
			table.Add(Pattern{Path: c.script}, "script")
			table.Add(c.below, "below")
			if got := table.routeFor(c.target); got != c.want {
				t.Errorf("got the route %q, want %q", got, c.want)
			}
		})
	}
}

func TestScriptsAndFolders(t *testing.T) {
	const hook, shop, script, acme, beta = "/stripe/webhook", "/shop/hook", "/callback/stripe.php", "/hooks/acme/index.php", "/hooks/beta"
	table := paths(hook, shop, script, acme, beta)
	for target, want := range map[string]string{
		"/shopindex.php/hook": shop, "/shop/index.php/hook": shop, "/shop/index.phphook": shop, "/x/shop/index.php/hook": shop, "/shop/hook/index.php": shop,
		"/index.php/shop/index.php/hook": shop, "/index.php/shop/hook": shop, "/shop/app.php/hook": shop,
		"/callback/stripe.php/": script, "/callback/stripe.php/x": script, "/callback/stripe.php%2Fx/y.php/z?a": script, "/public/callback/stripe.php": script,
		"/callback/stripe": script, "/callback/stripe/": script, "/callback/stripe.php5": script, "/callback/stripe.php%20": script, "/callback/stripe.php.": script, "/callback/stripe.php::$DATA": script,
		"/public/callback/stripe.php/x": script, "/public/hooks/acme/index.php/x": acme, "/web/hooks/beta/index.php/x": beta, "/public/index.php/x": "",
		"/callback/stripe.json": script, "/callback/%73tripe.PHP": script,
		acme: acme, "/hooks/acme/": acme, "/hooks/acme": acme, "/hooks/acme/index.php/x": acme, "/hooks/acme/index": acme, "/hooks/acme/index.html": acme, "/hooks/acme?x": acme, "//hooks/acme//": acme,
		"/hooks/beta/index.php/x": beta, "/hooks/beta/index.php": beta, "/hooks/beta/": beta,

		"/public": "", "/shop/index.php/other": "", "/shop/index.php": "", "/index.php": "", "/hook": "", "/callback/stripe.phpx/y": "", "/callback/stripes": "",
		"/callback/stripe/x": "", "/callback/other.php": "", "/xstripe.php": "", "/callback/my-stripe.php": "", "/hooks/beta/admin.php": "", "/hooks/beta/x": "", "/hooks": "", "/hooks/index.php": "",
	} {
		t.Run(target, func(t *testing.T) {
			if got := table.routeFor(target); got != want {
				t.Fatalf("got %q, want %q", got, want)
			}
			if got := tableOf(Pattern{Path: shop, Prefix: true}).routeFor(target); (got == shop) != (want == shop) {
				t.Fatalf("with a prefix route: got %q, want %q", got, want)
			}
		})
	}
	t.Run("the longest path wins", func(t *testing.T) {
		if got := paths("/hook", "/shop/hook", "/a/shop/hook").routeFor("/shop/index.php/hook"); got != "/shop/hook" {
			t.Fatalf("route = %q, want /shop/hook", got)
		}
	})
	t.Run("one segment", func(t *testing.T) {
		table := paths("/hook", "/ipn.php")
		for target, want := range map[string]string{
			"/hook.php": "/hook", "/?q=hook": "/hook", "/index.php?r=hook": "/hook", "/?hook": "/hook", "/?/hook": "/hook", "/app.php/hook": "/hook", "/ipn": "/ipn.php", "/?s=/ipn.php": "/ipn.php",
			"/admin/index.php?page=hook": "", "/admin?tab=hook": "", "/settings?q=hook": "", "/?next=hook": "", "/other-ipn.php": "", "/xhook": "",
		} {
			if got := table.routeFor(target); got != want {
				t.Errorf("%s: got %q, want %q", target, got, want)
			}
		}
	})
}

func TestCaseAndPrefix(t *testing.T) {
	t.Run("path_ignore_case", func(t *testing.T) {
		table := tableOf(Pattern{Path: "/Stripe/webhook", IgnoreCase: true}, Pattern{Path: "/Hook.php", IgnoreCase: true}, Pattern{Path: "/other"})
		for target, want := range map[string]string{
			"/stripe/WEBHOOK": "/Stripe/webhook", "/STRIPE/WEBHOOK/": "/Stripe/webhook", "/INDEX.PHP/Stripe/Webhook": "/Stripe/webhook", "/index.php/stripe/webhook.JSON": "/Stripe/webhook", "/?/STRIPE/webhook": "/Stripe/webhook",
			"/%53TRIPE/webhoo%e2%84%aa": "/Stripe/webhook", "/x/index.phpstripe/WEBHOOK": "/Stripe/webhook", "/Public/stripe/webhook": "", "/hook": "/Hook.php", "/HOOK.PHP/x": "/Hook.php", "/OTHER": "", "/other": "/other",
		} {
			if got := table.routeFor(target); got != want {
				t.Errorf("%s: got %q, want %q", target, got, want)
			}
		}
	})
	t.Run("path_prefix", func(t *testing.T) {
		table := tableOf(Pattern{Path: "/stripe/webhook", Prefix: true}, Pattern{Path: "/stripe/webhook/own"}, Pattern{Path: "/Hooks/", Prefix: true, IgnoreCase: true}, Pattern{Path: "/wc-api/mollie_", Prefix: true})
		for target, want := range map[string]string{
			"/stripe/webhook": "/stripe/webhook", "/stripe/webhook/x": "/stripe/webhook", "/stripe/webhook/x/y?z": "/stripe/webhook", "/stripe/webhooks": "/stripe/webhook", "/stripe/webhook/own": "/stripe/webhook/own", "/stripe/webhook/own/x": "/stripe/webhook",
			"/index.php/stripe/webhook/x": "/stripe/webhook", "//stripe%2Fwebhook/x": "/stripe/webhook", "/?/stripe/webhook/x": "/stripe/webhook", "/hooks": "/Hooks/", "/HOOKS/a/b": "/Hooks/", "/hook": "",
			"/wc-api/mollie_wc_gateway_ideal/": "/wc-api/mollie_", "/stripe": "", "/x/stripe/webhook/y": "",
			"/AAAAAAAAA/hooks/a/xindex.php": "/Hooks/", "/AAAAAAAAA/hooks/%69ndex.php": "/Hooks/", "/AAAAAAAAAAAAAAAA/hooks/a/index.php": "/Hooks/",
			"/index.php/webhooks/a": "", "/index.php/blog/hooks/a": "", "/docs/hooks/index.php/a": "", "/some/shop/hooks/index.php": "",
		} {
			if got := table.routeFor(target); got != want {
				t.Errorf("%s: got %q, want %q", target, got, want)
			}
		}
	})
}

// rewrites are transformations that turn a path into an equivalent one.
var rewrites = []func(p string, n int) string{
	func(p string, n int) string {
		n = 1 + n%(len(p)-1)
		return p[:n] + fmt.Sprintf("%%%02x", p[n]) + p[n+1:]
	},
	func(p string, _ int) string { return strings.ReplaceAll(p, "%", "%25") },
	func(p string, _ int) string { return strings.Replace(p, "/", "//", 1) },
	func(p string, _ int) string { return strings.Replace(p, "/", "/./", 1) },
	func(p string, _ int) string { return "/x/.." + p },
	func(p string, _ int) string { return p + "/" },
	func(p string, n int) string { return p + []string{"%0a", "%20", "%00", ".", ";x", "+", "%0d"}[n%7] },
	func(p string, n int) string {
		return "/" + []string{"index", "app", "app_dev", "server"}[n%4] + ".php" + p
	},
	func(p string, _ int) string { return "http://shop.example" + p },
	func(p string, _ int) string { return strings.ReplaceAll(p, "webhook", "webhook.json") },
}

func TestCombinedVariants(t *testing.T) {
	const hook = "/stripe/webhook"
	table, random := paths(hook, "/other", "/stripe/other.php"), rand.New(rand.NewPCG(1, 2))
	for range 20_000 {
		target, absolute, ext := hook, false, false
		for range 1 + random.IntN(4) {
			i := random.IntN(len(rewrites))
			if absolute || ext && i >= 9 { // the host must be added last, and the extension only once
				break
			}
			absolute, ext = i == 8, ext || i == 9
			target = rewrites[i](target, random.IntN(1000))
		}
		if table.routeFor(target) != hook {
			t.Fatalf("%s bypasses the route", target)
		}
	}
}

// An attacker can send a 64 KiB target, so the cost must be linear in its length.
func TestFindIsLinear(t *testing.T) {
	table := tableOf(shopPatterns...)
	for _, c := range []struct{ start, again string }{{"/x?%41", "&a/b"}, {"/?%41", "&index.php"}, {"/?", "+/;"}, {"/", "wc-api/"}, {"/", "%69ndex.php"}} {
		cost := func(n int) float64 {
			r := Request{Method: "POST", Target: c.start + strings.Repeat(c.again, n)}
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			table.Find(r)
			table.MayReachOther(r, func(string) bool { return true })
			runtime.ReadMemStats(&after)
			return float64(after.TotalAlloc - before.TotalAlloc)
		}
		if few, many := cost(200), cost(2000); many > 30*few {
			t.Errorf("%s: a target ten times as long allocates %.0f times as much", c.again, many/few)
		}
	}
}

func TestFindDoesNotAllocate(t *testing.T) {
	table := tableOf(Pattern{Path: "/stripe/webhook"}, Pattern{Path: "/hook.php"}, Pattern{Path: "/hooks", Prefix: true}, Pattern{Path: "/", Match: []Condition{{Query: "wc-api", In: []string{"x"}}}})
	for _, target := range []string{"/products/42/reviews?page=2", "/products/shoes/", "/assets/app.4f2e.css", "/wp-admin/admin-ajax.php", "/"} {
		if n := testing.AllocsPerRun(100, func() { table.Find(Request{Method: "POST", Target: target}) }); n != 0 {
			t.Errorf("%s: %v allocations", target, n)
		}
	}
}

func TestMayReachOtherDoesNotAllocate(t *testing.T) {
	table := tableOf(Pattern{Path: "/hooks/open"}, Pattern{Path: "/hooks/", Prefix: true}, Pattern{Path: "/", Prefix: true})
	for _, target := range []string{"/hooks/open", "/products/42", "/assets/app.4f2e.css"} {
		r := Request{Method: "GET", Target: target}
		if n := testing.AllocsPerRun(100, func() { table.MayReachOther(r, func(string) bool { return r.Target == "/hooks/open" }) }); n != 0 {
			t.Errorf("%s: %v allocations", target, n)
		}
	}
}

func BenchmarkFind(b *testing.B) {
	table := paths("/stripe/webhook", "/paypal/ipn")
	for _, target := range []string{"/stripe/webhook", "/products/42/reviews?page=2", "/wp-admin/admin-ajax.php", "/caf%C3%A9/menu", "/index.php/products/42"} {
		b.Run(target, func(b *testing.B) {
			for b.Loop() {
				table.Find(Request{Method: "POST", Target: target})
			}
		})
	}
}

// laravelPath is what Laravel 8 compares with a route's path, for a target that
// nginx let through to /index.php (Symfony's Request::getPathInfo, and
// Illuminate's UriValidator).
func laravelPath(target string) string {
	p := regexp.MustCompile(`(?s)[?#].*$`).ReplaceAllString(target, "")
	prefix := regexp.MustCompile(`(?s)^(%[0-9a-fA-F]{2}|.){10}`).FindString(p)
	if strings.HasPrefix(unescapeOnce(p), "/index.php") {
		p = p[len(prefix):]
	}
	if !strings.HasPrefix(p, "/") {
		p = "/" + p
	}
	return unescapeOnce(strings.TrimRight(p, "/"))
}

// startsWithHost reports whether a URL parser may read the first segment of target as a host.
func startsWithHost(target string) bool {
	return strings.HasPrefix(strings.ReplaceAll(unescapeAll(target), `\`, "/"), "//")
}

// FuzzFind checks that a route matches every target that nginx or Laravel resolves to its
// path. Adding a dot segment or a query must not make it unmatched.
func FuzzFind(f *testing.F) {
	for _, s := range []string{"/stripe/webhook", "/x/%2e%2e//stripe/webhook/", "/index.php%2fstripe/webhook", "http://h/stripe/webhook#x", "/%69ndex.phpstripe/webhook", "/stripe/webhook%00x", "a/b:c//d", "%", "/..", "/%252e", "/a.php/b.php?c=%2f;d", "/%u002f/%c0", "//[/x", "/?wc-api=<x&wc-api[]=", "/wc-api//wc-api/", "/index.php/stripe/webhook", "//h/stripe/webhook", `/\h/stripe/webhook/`} {
		f.Add(s, "x=1")
	}
	const hook = "/stripe/webhook"
	table := paths(hook, "/a/b.php", "/")
	more := tableOf(Pattern{Path: hook, IgnoreCase: true}, Pattern{Path: "/p/", Prefix: true}, Pattern{Path: "/", Match: []Condition{{Query: "wc-api", In: []string{"wc_gateway"}}}}, Pattern{Path: "/wp-json/a/v1/b"}, Pattern{Path: "/m", Match: []Condition{{Methods: []string{"PUT"}}}})
	f.Fuzz(func(t *testing.T, target, query string) {
		h := http.Header{"Content-Type": {query}}
		got, _ := table.Find(Request{Method: "POST", Target: target, Header: h})
		more.Find(Request{Method: "POST", Target: target, Header: h})
		more.Find(Request{Method: "POST", Target: "/?" + query})
		if Canonical(target) == hook && got != hook {
			t.Fatalf("%q normalizes to the route's path, but matched %q", target, got)
		}
		// The route for / has the paths after /index.php too, so the request must count as ambiguous.
		isHook := func(route string) bool { return route == hook }
		ambiguous := got == "/" && table.MayReachOther(Request{Method: "POST", Target: target, Header: h}, isHook)
		if strings.HasPrefix(target, "/") && laravelPath(target) == hook && got != hook && !ambiguous {
			t.Fatalf("%q reaches Laravel's handler, but matched %q", target, got)
		}
		if got == hook && !strings.ContainsAny(target, "?#") && strings.HasPrefix(target, "/") {
			prefix := "/."
			if startsWithHost(target) {
				prefix = "/" // after a dot segment, URL parsers read the host as a folder
			}
			for _, again := range []string{prefix + target, target + "?" + strings.ReplaceAll(query, "#", "")} {
				if table.routeFor(again) == "" {
					t.Fatalf("%q matches the route, but %q does not", target, again)
				}
			}
		}
	})
}
