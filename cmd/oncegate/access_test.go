//go:build integration

package main

import (
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"oncegate/internal/testenv"
)

// printAdminPage serves the admin page for every path below /admin. Routers differ in whether they
// remove parameters and dot segments, so it tries both.
const printAdminPage = `<?php
$path = rawurldecode(strtok($_SERVER['REQUEST_URI'], '?'));
$segments = [];
foreach (array_filter(explode('/', preg_replace('~;[^/]*~', '', $path))) as $segment) {
    $segment === '..' ? array_pop($segments) : array_push($segments, $segment);
}
echo str_starts_with($path, '/admin') || reset($segments) === 'admin' ? 'the admin page' : 'another page';`

// adminTargets returns URLs of the admin page that resemble one of the URLs that oncegate receives.
func adminTargets() []string {
	targets := []string{"/admin/?x=%41", "/%61dmin/", "/x/../admin/"}
	for _, name := range []string{"stripe/webhook", "stripe%2Fwebhook", "Stripe/Webhook/x", "oncegate-ping"} {
		for _, form := range []string{
			"/admin?NAME", "/admin/?x=/NAME", "/admin/?x=%0a/NAME", "/admin/#/NAME",
			"/admin/NAME", "/admin;NAME", "/admin.NAME", "/admin/%0a/NAME", "/admin.php/NAME", "/admin/index.php/NAME",
			"/admin/../NAME", "/admin;%2F%2e%2e%2FNAME", "/admin/%3F/../../NAME", "/;x/admin/NAME",
			"/NAME/../../admin/", "/NAME/%2e%2e/%2e%2e/admin/", "/NAME/%252e%252e/%252e%252e/admin/", "/NAME/..;/..;/admin/",
			"//NAME/../../admin/", "http://NAME/../admin/",
		} {
			targets = append(targets, strings.Replace(form, "NAME", name, 1))
		}
	}
	return targets
}

// restrictedSites returns each recipe for a site that restricts /admin. Apache's <Location> and Caddy's
// top-level basicauth are missing, because they apply before any recipe can forward a request.
func restrictedSites() map[string]recipe {
	sites := map[string]recipe{}
	const toApp = "include proxy_params;"
	for by, rule := range map[string]string{
		"address":  "allow " + providerAddress + "; deny all;",
		"password": "auth_basic staff; auth_basic_user_file /dev/null;",
	} {
		admin := "location /admin { " + rule + " } "
		sites["nginx, "+by] = nginxByHand(admin + nginxToPHP(""))
		sites["init, "+by] = withInit(admin + nginxToPHP(""))
		sites["container, "+by] = inContainer(admin + nginxToPHP(""))
		sites["other frameworks, "+by] = otherFrameworks(admin + nginxToApp(toApp))
	}
	// With the final slash, nginx sends the app the path without dot segments.
	const strictProxy = "location ~ /admin { deny all; } location / { " + toApp + " proxy_pass http://127.0.0.1:8000/; }"
	sites["other frameworks, cleaned paths"] = otherFrameworks(strictProxy)
	sites["init, cleaned paths"] = withInit(strictProxy)

	var modules strings.Builder
	for _, name := range []string{"auth_basic", "authn_core", "authn_file", "authz_user"} {
		fmt.Fprintf(&modules, "LoadModule %[1]s_module /usr/lib/apache2/modules/mod_%[1]s.so\n", name)
	}
	const directory = "<Directory /home/forge/shop/public/admin>\n%s\n</Directory>"
	for by, rules := range map[string]string{
		"address":     fmt.Sprintf(directory, "Require ip "+providerAddress),
		"password":    fmt.Sprintf(directory, "AuthType Basic\nAuthName staff\nAuthUserFile /dev/null\nRequire valid-user"),
		"RewriteRule": "RewriteEngine On\nRewriteCond %{REMOTE_ADDR} !=" + providerAddress + "\nRewriteRule ^/admin - [F]",
	} {
		sites["Apache, "+by] = apacheByHand(apacheSite{global: modules.String(), rules: rules})
		sites["Apache with the wider rule, "+by] = apacheByHand(apacheSite{global: modules.String(), rules: rules, widened: true})
	}

	const stranger = "@stranger {\npath /admin*\nnot remote_ip " + providerAddress + "\n}\n"
	sites["Caddy, address"] = caddyByHand(caddySite{rules: stranger + "respond @stranger 403"})
	sites["Caddy, password"] = caddyByHand(caddySite{rules: "route /admin* {\nbasicauth {\n}\n}"})
	sites["other frameworks in Caddy, address"] = otherFrameworksInCaddy(stranger + "respond @stranger 403\n%s")
	sites["other frameworks in Caddy, matcher"] = otherFrameworksInCaddy("@public not path /admin*\nhandle @public {\n%s\n}\nrespond 403")
	if *wholeSweep {
		sites["Traefik"] = traefikWithRestrictedPath
	}
	return sites
}

func TestRecipesOpenNoRestrictedPage(t *testing.T) {
	t.Parallel()
	app := newViewApp(t)
	for name, start := range restrictedSites() {
		t.Run(name, func(t *testing.T) {
			s := app.newSite(t)
			s.writeScript("", printAdminPage)
			s.writeScript("/admin", printAdminPage)
			alone, protected := start(s)
			// An enforced route would reject some of the URLs itself.
			s.serve("observe")
			if got := s.request(alone, "GET /admin/"); !got.refused() {
				t.Fatalf("control failed: alone, /admin/ got %+v", got)
			}
			if got := s.request(protected, "POST /stripe/webhook"); got.result == "" || got.body != "another page" {
				t.Fatalf("control failed: a webhook got %+v, want the app's response through oncegate", got)
			}
			for _, target := range adminTargets() {
				before, after := s.request(alone, "GET "+target), s.request(protected, "GET "+target)
				admitted := before.refused() && after.status == http.StatusOK
				rerouted := after.body == "the admin page" && before.body != after.body
				if admitted || rerouted {
					t.Errorf("%s opens %s, but alone it gets %d %.20q", target, after.body, before.status, before.body)
				}
			}
		})
	}
}

// Alone, each of these URLs runs the handler of the named router. The test's app accepts any URL.
func TestRecipesLetNoURLVariantAroundOncegate(t *testing.T) {
	t.Parallel()
	var (
		laravel = []string{
			"/stripe/webhook/", "/%73tripe/webhook", "/index.php/stripe/webhook", "/index.phpstripe/webhook",
			"/stripe/webhook?" + strings.Repeat("{", 120),
		}
		laravelBelowRoot = []string{
			"/public/index.php/stripe/webhook", "/x/public/index.php/stripe/webhook",
			"/index.phpAAAAAAA/stripe/webhook", "/%69ndex.php/../a/stripe/webhook",
		}
		script         = []string{"/stripe/webhook.php", "//stripe/./webhook.php/x", "/x/../stripe/webhook.php"}
		scriptInCaddy  = []string{"/%5Cstripe/webhook/", "/st%5Cripe/webhook.php", "/stripe/webhook.php/../x.php"}
		rails          = []string{"//stripe//webhook.json", "/stripe/webhook.x%2Fy", "/stripe/webhook.x%2F%2e%2e%2Fy", "/stripe/webhook.a%2eb%2ec%2ed%2ee"}
		express        = []string{"/stripe/webhook#", "//user@host/stripe/webhook#", `/stripe\webhook#`}
		spring         = []string{"/;x/stripe;x/;x/webhook;x", "/;%2Fx/stripe/webhook", "/stripe/webhook;%2F..%2Fy"}
		springInTomcat = []string{"/x/..;/stripe/webhook", "/%2e;/stripe/webhook", "/x/;x/../stripe/webhook"}
		otherRouters   = []string{"//host/stripe/webhook", "/index.php?r=stripe/webhook", "/?r=stripe%2Fwebhook", "/?r=%73tripe/webhook"}
		// Caddy encodes "#", so Express finds no host in a path.
		expressInCaddy = []string{"/stripe/webhook#", `/stripe\webhook#`}
	)
	similarPages := []string{
		"GET /login;next=%2Fhome", "GET /a/../b", "POST /files/a%2Fb;jsessionid=1", "POST /.well-known/a.;b",
		"POST /caf%C3%A9/settings/stripe/webhook",
		"POST /models/App%5CUser", "POST /index.php/files?name=a;..%2Fb.php",
	}
	app := newViewApp(t)
	for name, c := range map[string]struct {
		start   recipe
		targets []string
	}{
		"nginx":                      {nginxByHand(nginxToPHP("")), laravel},
		"init":                       {withInit(nginxToPHP("")), slices.Concat(laravel, script, otherRouters)},
		"Apache":                     {apacheByHand(apacheSite{}), slices.Concat(laravel, laravelBelowRoot, script)},
		"Apache with the wider rule": {apacheByHand(apacheSite{widened: true}), otherRouters},
		"Caddy":                      {caddyByHand(caddySite{}), slices.Concat(laravel, script, scriptInCaddy)},
		"Caddy that rewrites paths":  {caddyByHand(caddySite{rules: "try_files {path} /index.php"}), laravel},
		"other frameworks":           {otherFrameworks(nginxToApp("include proxy_params;")), slices.Concat(rails, express, spring, springInTomcat)},
		"other frameworks in Caddy":  {otherFrameworksInCaddy("%s"), slices.Concat(rails, expressInCaddy, spring, springInTomcat)},
		"Octane":                     {phpWithHTTPServer(nginxToApp("include proxy_params;")), laravel},
	} {
		t.Run(name, func(t *testing.T) {
			s := app.newSite(t)
			s.writeScript("/public", printView)
			alone, protected := c.start(s)
			s.serve("enforce")
			for _, target := range c.targets {
				if got := s.request(alone, "POST "+target); got.status != http.StatusOK {
					t.Errorf("control failed: alone, %s got status %d", target, got.status)
				}
				if got := s.request(protected, "POST "+target); got.status/100 != 4 {
					t.Errorf("an unsigned request for %s got status %d, want a rejection", target, got.status)
				}
			}
			for _, page := range similarPages {
				if got, want := s.request(protected, page), s.request(alone, page); got.status != want.status {
					t.Errorf("%s got status %d, but alone it gets %d", page, got.status, want.status)
				}
			}
		})
	}
}

// In nginx, an "if" with a regular expression clears $1, even if the expression does not match.
func TestRecipeForOtherFrameworksKeepsTheCapturesOfTheServerName(t *testing.T) {
	t.Parallel()
	s := newViewApp(t).newSite(t)
	beside := s.fromGuide("nginx", "/etc/nginx/conf.d/oncegate.conf")
	snippet := s.fromGuide("nginx", "/etc/nginx/snippets/oncegate.conf")
	server := testenv.Nginx(t, func(listen, _ string) string {
		return fmt.Sprintf(`%s server { listen %s; server_name ~^(.+)\.example$; %s location / { return 200 $1; } }`, beside, listen, snippet)
	})
	for _, page := range []string{"GET /", "POST /login"} {
		if got := s.request(server.Addr, page); got.body != "shop" {
			t.Errorf("%s got %+v, want the body %q", page, got, "shop")
		}
	}
}

func TestCaddyRecipeKeepsTheWebhooksAllowlist(t *testing.T) {
	t.Parallel()
	s := newViewApp(t).newSite(t)
	const rule = "respond @stranger 403"
	_, protected := caddyByHand(caddySite{rules: "@stranger not remote_ip " + cdnAddress + "\n" + rule, repeated: rule})(s)
	s.serve("enforce")
	s.view(protected, "enforce", cdn)
	if got := s.request(protected, "POST /stripe/webhook"); got.status != http.StatusForbidden {
		t.Errorf("a stranger got %+v, want status 403", got)
	}
}

// A web server that expanded a visitor's text could reveal its variables.
func TestRecipesExpandNoPlaceholderFromAVisitor(t *testing.T) {
	t.Parallel()
	const (
		inPath       = "$request_method,%7Bhttp.request.method%7D,%25%7BREQUEST_METHOD%7D"
		placeholders = inPath + ",{http.request.method},%{REQUEST_METHOD},${request_method}"
	)
	var headers strings.Builder
	for _, name := range []string{"For", "Original-For", "Peer", "Proto", "Host"} {
		fmt.Fprintf(&headers, "X-Forwarded-%s: %s\r\n", name, placeholders)
	}
	app := newViewApp(t)
	for name, start := range map[string]recipe{
		"nginx":                     nginxByHand(nginxToPHP("")),
		"init":                      withInit(nginxToPHP("")),
		"container":                 inContainer(nginxToPHP("")),
		"other frameworks":          otherFrameworks(nginxToApp("include proxy_params;")),
		"other frameworks in Caddy": otherFrameworksInCaddy("%s"),
		"Apache":                    apacheByHand(apacheSite{widened: true}),
		"Caddy":                     caddyByHand(caddySite{php: "trusted_proxies 127.0.0.1"}),
		"Caddy that rewrites paths": caddyByHand(caddySite{rules: "try_files {path} /index.php"}),
	} {
		t.Run(name, func(t *testing.T) {
			s := app.newSite(t)
			s.writeScript("", `<?php unset($_SERVER['REQUEST_METHOD']); print_r($_SERVER);`)
			_, protected := start(s)
			s.serve("observe")
			for _, rest := range []string{"?a=" + placeholders, "?" + placeholders, "/" + inPath, "/%3F" + inPath, "/{http.request.method}"} {
				client := testenv.Dial(t, protected)
				fmt.Fprintf(client, "POST /stripe/webhook%s HTTP/1.1\r\nHost: shop.example\r\n%sContent-Length: 0\r\nConnection: close\r\n\r\n", rest, &headers)
				_, seen := client.ReadResponse(t)
				client.Close()
				if strings.Contains(seen, "POST") {
					t.Errorf("%s: a placeholder was expanded:\n%s", rest, seen)
				}
				if rest[0] == '?' && !strings.Contains(seen, "/stripe/webhook"+rest+"\n") {
					t.Errorf("%s: the app did not receive this query:\n%s", rest, seen)
				}
			}
		})
	}
}

// Caddy can also expand a query and then discard the result, which only its memory shows.
func TestCaddyRecipeCopiesNoBodyIntoTheQuery(t *testing.T) {
	t.Parallel()
	const copies, size = 60, 1 << 20
	s := newViewApp(t).newSite(t)
	_, protected := caddyByHand(caddySite{rules: "metrics /metrics"})(s)
	s.serve("observe")
	allocated := func() (bytes float64) {
		_, value, _ := strings.Cut(s.request(protected, "GET /metrics").body, "\ngo_memstats_alloc_bytes_total ")
		_, err := fmt.Sscan(value, &bytes)
		s.must(err)
		return bytes
	}

	before := allocated()
	client := testenv.Dial(t, protected)
	defer client.Close()
	fmt.Fprintf(client, "POST /stripe/webhook?%s HTTP/1.1\r\nHost: shop.example\r\nContent-Length: %d\r\n\r\n%s",
		strings.Repeat("a={http.request.body}&", copies), size, strings.Repeat("x", size))
	if response, _ := client.ReadResponse(t); response.Header.Get("Oncegate-Result") == "" {
		t.Errorf("control failed: the request got status %d, and did not pass through oncegate", response.StatusCode)
	}
	if got := allocated() - before; got > copies*size/2 {
		t.Errorf("Caddy allocated %.0f MiB for a body of 1 MiB", got/size)
	}
}

// writeScript writes index.php to a folder of the site, such as "/admin", or "" for its root.
func (s *cdnSite) writeScript(folder, text string) {
	s.must(os.MkdirAll(s.root+folder, 0o755))
	s.write(s.root+folder+"/index.php", text)
}

func (s *cdnSite) serve(mode string) {
	s.configure("trusted_proxies: 127.0.0.1\nmode: " + mode)
	s.gate.start(s.t)
}

// A siteReply is a response with its Oncegate-Result header.
type siteReply struct {
	status       int
	result, body string
}

func (r siteReply) refused() bool {
	return r.status == http.StatusUnauthorized || r.status == http.StatusForbidden
}

// request sends a method and a raw target, such as "GET /a/../b", without a signature.
func (s *cdnSite) request(address, line string) siteReply {
	client := testenv.Dial(s.t, address)
	defer client.Close()
	fmt.Fprintf(client, "%s HTTP/1.1\r\nHost: shop.example\r\nContent-Length: 0\r\nConnection: close\r\n\r\n", line)
	response, body := client.ReadResponse(s.t)
	return siteReply{response.StatusCode, response.Header.Get("Oncegate-Result"), body}
}
