package urls

import (
	"bytes"
	"flag"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
	"oncegate/transport/routing"
)

var updatePaths = flag.Bool("update-paths", false, "regenerate the framework table in docs/reference/url-matching.md")

// A framework is a PHP app whose router is tested with URL variants.
type framework struct {
	name, app    string
	pattern      routing.Pattern // the matching oncegate route
	settings     string
	nginxVariant string // selects a variation of the nginx configuration
	extraTargets []string
}

var frameworks = []framework{
	{name: "Symfony 5.4", app: "symfony", pattern: routing.Pattern{Path: "/stripe/webhook"}, settings: "`path`"},
	{name: "Symfony 5.4, front controller `app_dev.php`", app: "symfony", pattern: routing.Pattern{Path: "/stripe/webhook"}, settings: "`path`", nginxVariant: "app_dev.php"},
	{name: "Slim 3 (FastRoute)", app: "slim", pattern: routing.Pattern{Path: "/stripe/webhook"}, settings: "`path`"},
	{name: "a custom router that uses `parse_url`", app: "parse_url", pattern: routing.Pattern{Path: "/stripe/webhook"}, settings: "`path`", extraTargets: []string{"/?url=/stripe/webhook", "/x?url=stripe%2Fwebhook", "///x/stripe/webhook"}},
	{name: "plain PHP, a directory index", app: "plain", pattern: routing.Pattern{Path: "/hooks/acme/index.php"}, settings: "`path`"},
	{name: "plain PHP, a script", app: "plain", pattern: routing.Pattern{Path: "/callback/stripe.php"}, settings: "`path`"},
	{name: "plain PHP, extensions dropped (`try_files $uri $uri.php`)", app: "plain", pattern: routing.Pattern{Path: "/callback/stripe.php"}, settings: "`path`", nginxVariant: "$uri.php"},
	{name: "WordPress 6, a REST route", app: "wordpress", pattern: routing.Pattern{Path: "/wp-json/acme/v1/hook"}, settings: "`path: /wp-json/...`", extraTargets: []string{
		"/?rest_route=/acme/v1/hook", "/x/y?rest.route=/acme/v1/hook", "/?rest[route=/acme/v1/HOOK/", "/WP-JSON/acme/v1/hook", "/wp-json/Acme/V1/Hook", "/index.php/wp-json/acme/v1/hook%0a", "/wp-json/acme/v1/hook/", "/?rest_route=//acme/v1/hook",
		"/index#php/wp-json/acme/v1/hook", "/%77p-json/acme/v1/hook%0a/../x", "/%77p-/aindex.phpjson/acme/v1/hook%0a/../../../../../index.php/aindex.php"}},
	{name: "WordPress 6, WooCommerce's `wc-api`", app: "wordpress", pattern: routing.Pattern{Path: "/", Match: []routing.Condition{{Query: "wc-api", In: []string{"WC_Gateway_Paypal"}}}}, settings: "`path: /`, `match: {query: wc-api, ...}`", extraTargets: []string{
		"/?wc-api=wc_gateway_paypal", "/x/?wc-api=WC_Gateway_Paypal", "/?wc-api=x&wc-api=WC_Gateway_Paypal!", "/hello-world/wc-api/WC_Gateway_Paypal/", "/wc-api/WC_Gateway_%3Cb%3EPaypal", "/category/x/wc-api/wc_gateway_paypal", "/?wc-api[]=WC_Gateway_Paypal", "/index.php/wc-api/wc_gateway_paypal",
		"/#/wc-api/wc_gateway_paypal", "/index.php/aindex.php#/wc-/aindex.phpapi/wc_gateway_paypal"}},
}

// site is nginx's usual configuration for a front controller.
func (f framework) site(root, socket string) func(listen, _ string) string {
	front, fallback := "index.php", ""
	switch f.nginxVariant {
	case "app_dev.php":
		front = f.nginxVariant
	case "$uri.php":
		fallback = "location @bare { rewrite ^(.*?)/?$ $1.php last; }"
	}
	otherwise := "/" + front + "?$query_string"
	if fallback != "" {
		otherwise = "@bare"
	}
	return func(listen, _ string) string {
		return fmt.Sprintf(`server { listen %s; root %s; index %s;
	location / { try_files $uri $uri/ %s; }
	%s
	location ~ [^/]\.php(/|$) {
		fastcgi_split_path_info ^(.+?\.php)(/.*)$;
		set $rest $fastcgi_path_info; # which try_files loses
		try_files $fastcgi_script_name /%s?$query_string;
		include /etc/nginx/fastcgi.conf;
		fastcgi_param PATH_INFO $rest;
		fastcgi_pass unix:%s;
	}
}`, listen, root, front, otherwise, fallback, front, socket)
	}
}

// TestFrameworks checks that every URL variant that reaches a real framework's handler also
// matches the oncegate route. The results are published in docs/reference/url-matching.md.
func TestFrameworks(t *testing.T) {
	root := t.TempDir()
	if err := os.CopyFS(root, os.DirFS("../testdata/frameworks")); err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(filepath.Join(root, "symfony_dev"), os.DirFS("../testdata/frameworks/symfony")); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(filepath.Join(root, "symfony_dev/index.php"), filepath.Join(root, "symfony_dev/app_dev.php")); err != nil {
		t.Fatal(err)
	}
	env := installWordPress(t, filepath.Join(root, "wordpress"))
	makeReadable(t, root)
	fpm := testenv.PHPFPM(t, testenv.Pool{Children: 4, Env: env})
	var table strings.Builder
	table.WriteString("\n| Framework | URL variants that reach the handler | Examples | Route settings |\n|---|---|---|---|\n")
	for _, f := range frameworks {
		t.Run(f.name, func(t *testing.T) {
			dir := filepath.Join(root, f.app)
			if f.nginxVariant == "app_dev.php" {
				dir += "_dev"
			}
			server := testenv.Nginx(t, f.site(dir, fpm.Socket))
			tried, reached := f.try(t, server.Addr)
			if len(reached) < 2 {
				t.Errorf("only %q reached the handler, want at least two variants", reached)
			}
			if f.app == "wordpress" {
				f.tryForms(t, server)
			}
			fmt.Fprintf(&table, "| %s | %d of %d | %s | %s |\n", f.name, len(reached), tried, examples(reached), f.settings)
		})
	}
	table.WriteString("\n")
	checkTable(t, table.String())
}

// try sends every URL variant. It returns their number and those that reached the handler.
func (f framework) try(t *testing.T, addr string) (tried int, reached []string) {
	var oncegate routing.Table[bool]
	oncegate.Add(f.pattern, true)
	forms := slices.Clone(f.extraTargets)
	for _, v := range f.pattern.Variants() {
		forms = append(forms, v.Target)
	}
	if f.pattern.Path == "/stripe/webhook" {
		forms = append(forms, harness.URLVariants()...)
	}
	slices.Sort(forms)
	forms = slices.Compact(forms)
	for _, form := range forms {
		resp := harness.SendRaw(addr, []string{"POST " + form + " HTTP/1.1", "Host: shop.example", "Content-Type: application/json", "Connection: close"}, []byte("{}"))
		if !bytes.Contains(resp.Body, []byte("the handler")) {
			continue
		}
		reached = append(reached, form)
		if _, ok := oncegate.Find(routing.Request{Method: http.MethodPost, Target: form}); !ok {
			t.Errorf("%s reaches the handler but does not match the route", form)
		}
	}
	return len(forms), reached
}

// Symfony removes the script's path, here /public/index.php, from the start of the URL by
// length, without comparing the bytes. A URL such as /index.phpAAAAAAA/stripe/webhook
// therefore reaches the handler, and must not bypass oncegate.
func TestSymfonyPrefixStripping(t *testing.T) {
	root := t.TempDir()
	if err := os.CopyFS(filepath.Join(root, "public"), os.DirFS("../testdata/frameworks/symfony")); err != nil {
		t.Fatal(err)
	}
	makeReadable(t, root)
	fpm := testenv.PHPFPM(t, testenv.Pool{Children: 1})
	server := testenv.Nginx(t, func(listen, _ string) string {
		return fmt.Sprintf(`server { listen %s; root %s;
	location / { rewrite ^ /public/index.php break; include /etc/nginx/fastcgi.conf; fastcgi_pass unix:%s; } }`, listen, root, fpm.Socket)
	})
	gate := binary.Serve(t, harness.Config{Upstream: server.URL, Routes: `
  hook: {path_prefix: /stripe/, provider: stripe, secrets: ` + harness.Secret + `}
  open: {path: /open, verify: none, mode: off}
`})
	for _, target := range []string{"/index.phpAAAAAAA/stripe/webhook", "/index.php/%41%41stripe/webhook", "/open/index.php/x/stripe/webhook"} {
		lines := []string{"POST " + target + " HTTP/1.1", "Host: shop.example", "Connection: close"}
		if resp := harness.SendRaw(server.Addr, lines, []byte("{}")); !bytes.Contains(resp.Body, []byte("the handler")) {
			t.Errorf("control failed: %s does not reach the handler without oncegate: %v", target, resp)
		}
		if resp := harness.SendRaw(gate.Addr(), lines, []byte("{}")); resp.Status != http.StatusBadRequest && resp.Status != http.StatusUnauthorized {
			t.Errorf("%s bypasses the route: %v", target, resp)
		}
	}
}

// tryForms checks that a form field, which WordPress also uses for routing, cannot bypass
// the route.
func (f framework) tryForms(t *testing.T, server *testenv.NginxServer) {
	where := "path: " + f.pattern.Path
	for _, c := range f.pattern.Match {
		where += ", match: {query: " + c.Query + ", equals: " + c.In[0] + "}"
	}
	gate := binary.Serve(t, harness.Config{Upstream: server.URL, Routes: "\n  hook: {" + where + ", provider: stripe, secrets: " + harness.Secret + "}\n"})
	f.tryCopies(t, server.Addr, gate.Addr())
	field := "rest_route=%2Facme%2Fv1%2Fhook"
	if len(f.pattern.Match) > 0 {
		field = "wc-api=WC_Gateway_Paypal"
	}
	for _, target := range []string{"/", "/x/y/", "/index.php"} {
		lines := []string{"POST " + target + " HTTP/1.1", "Host: shop.example", "Content-Type: application/x-www-form-urlencoded", "Connection: close"}
		if resp := harness.SendRaw(server.Addr, lines, []byte("a=b&"+field)); !bytes.Contains(resp.Body, []byte("the handler")) {
			t.Errorf("%s: control failed: WordPress did not route by the form field: %v", target, resp)
		}
		if resp := harness.SendRaw(gate.Addr(), lines, []byte("a=b&"+field)); resp.Status != http.StatusBadRequest {
			t.Errorf("%s: the form bypasses the route: %v", target, resp)
		}
		if resp := harness.SendRaw(gate.Addr(), lines, []byte("a=b&c=d")); resp.Result() != "" || resp.Status != http.StatusOK && resp.Status != http.StatusNotFound {
			t.Errorf("%s: an unrelated form was not passed through: %v", target, resp)
		}
	}
}

// tryCopies sends a signed delivery to an altered URL, for which WordPress returns 200
// without running the handler. That must not mark the event done: the genuine delivery must
// still run, at each URL that WordPress generates.
func (f framework) tryCopies(t *testing.T, direct, gate string) {
	altered, genuine := "/?x=/wp-json/acme/v1/hook", []string{"/wp-json/acme/v1/hook/", "/index.php?rest_route=/acme/v1/hook"}
	if len(f.pattern.Match) > 0 {
		altered = "/?wc-api=WC_Gateway_Paypal&wc-api="
		genuine = []string{"/?wc-api=wc_gateway_paypal", "/wc-api/WC_Gateway_Paypal/", "/de/wc-api/WC_Gateway_Paypal/"}
	}
	for i, target := range genuine {
		d := harness.NewEvent(i).Delivery()
		send := func(addr, target string) (_ harness.Response, ran bool) {
			resp := harness.SendRaw(addr, []string{"POST " + target + " HTTP/1.1", "Host: shop.example",
				"Content-Type: application/json", "Stripe-Signature: " + d.Header.Get("Stripe-Signature")}, d.Body)
			return resp, bytes.Contains(resp.Body, []byte("the handler"))
		}
		if resp, ran := send(direct, altered); ran || !resp.OK() {
			t.Errorf("control failed: %s is not an ordinary page: %v", altered, resp)
		}
		send(gate, altered)
		if resp, ran := send(gate, target); !ran || resp.Result() != "fresh" {
			t.Errorf("%s did not run after a copy was sent to %s: %v", target, altered, resp)
		}
	}
}

// examples formats up to seven dissimilar URL variants for the table.
func examples(reached []string) string {
	var out []string
	kinds := map[string]bool{}
	for _, form := range reached {
		kind := strings.Trim(strings.Map(func(r rune) rune {
			if 'a' <= r|0x20 && r|0x20 <= 'z' || '0' <= r && r <= '9' {
				return 'a'
			}
			return r
		}, form), "a")
		if !kinds[kind] && len(form) < 48 && !strings.ContainsAny(form, "|`") && len(out) < 7 {
			kinds[kind] = true
			out = append(out, "`"+form+"`")
		}
	}
	return strings.Join(out, ", ")
}

func installWordPress(t *testing.T, dir string) map[string]string {
	t.Helper()
	db := servers.MariaDB(t)
	name := db.Database(t)
	dsn := db.DSN(name) // user:password@tcp(host:port)/name
	user, rest, _ := strings.Cut(dsn, ":")
	password, rest, _ := strings.Cut(rest, "@tcp(")
	host, _, _ := strings.Cut(rest, ")")
	if _, _, err := net.SplitHostPort(host); err != nil {
		t.Fatalf("the database's address: %v", err)
	}
	env := map[string]string{"SHOP_DB": name, "SHOP_DB_USER": user, "SHOP_DB_PASSWORD": password, "SHOP_DB_HOST": host}
	cmd := exec.Command("php", "install.php")
	cmd.Dir = dir
	for k, v := range env {
		cmd.Env = append(cmd.Env, k+"="+v)
	}
	if out, err := cmd.CombinedOutput(); err != nil || !bytes.Contains(out, []byte("installed")) {
		t.Fatalf("WordPress: %v: %s", err, out)
	}
	return env
}

func makeReadable(t *testing.T, root string) {
	t.Helper()
	for dir := root; dir != os.TempDir() && dir != "/"; dir = filepath.Dir(dir) {
		if err := os.Chmod(dir, 0o755); err != nil {
			t.Fatal(err)
		}
	}
}

// checkTable compares the table in the documentation with want, or rewrites it if
// -update-paths is set.
func checkTable(t *testing.T, want string) {
	t.Helper()
	const file, begin, end = "../../docs/reference/url-matching.md", "<!-- generated: frameworks -->\n", "<!-- end -->"
	page, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, ok := strings.Cut(string(page), begin)
	old, after, closed := strings.Cut(rest, end)
	if !ok || !closed {
		t.Fatal("docs/reference/url-matching.md has no markers for the generated table")
	}
	if *updatePaths {
		if err := os.WriteFile(file, []byte(before+begin+want+end+after), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if old != want && !t.Failed() {
		t.Errorf("docs/reference/url-matching.md differs from what the frameworks do; in e2e, run go test -tags integration ./urls -run TestFrameworks -update-paths\n%s", want)
	}
}
