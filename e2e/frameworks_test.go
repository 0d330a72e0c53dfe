package e2e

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

var updatePaths = flag.Bool("update-paths", false, "write the table of frameworks in docs/reference/url-matching.md anew")

// A framework is one whose router is asked here which spellings it takes.
type framework struct {
	name, app string
	pattern   routing.Pattern // its configuration in oncegate
	says      string
	lines     string // of nginx's, beside the usual ones
	more      []string
}

var frameworks = []framework{
	{name: "Symfony 5.4", app: "symfony", pattern: routing.Pattern{Path: "/stripe/webhook"}, says: "`path`"},
	{name: "Symfony 5.4, front controller `app_dev.php`", app: "symfony", pattern: routing.Pattern{Path: "/stripe/webhook"}, says: "`path`", lines: "app_dev.php"},
	{name: "Slim 3 (FastRoute)", app: "slim", pattern: routing.Pattern{Path: "/stripe/webhook"}, says: "`path`"},
	{name: "a router of one's own on `parse_url`", app: "parse_url", pattern: routing.Pattern{Path: "/stripe/webhook"}, says: "`path`", more: []string{"/?url=/stripe/webhook", "/x?url=stripe%2Fwebhook", "///x/stripe/webhook"}},
	{name: "plain PHP, a folder's index", app: "plain", pattern: routing.Pattern{Path: "/hooks/acme/index.php"}, says: "`path`"},
	{name: "plain PHP, a script", app: "plain", pattern: routing.Pattern{Path: "/callback/stripe.php"}, says: "`path`"},
	{name: "plain PHP, extensions dropped (`try_files $uri $uri.php`)", app: "plain", pattern: routing.Pattern{Path: "/callback/stripe.php"}, says: "`path`", lines: "$uri.php"},
	{name: "WordPress 6, a REST route", app: "wordpress", pattern: routing.Pattern{Path: "/wp-json/acme/v1/hook"}, says: "`path: /wp-json/...`", more: []string{
		"/?rest_route=/acme/v1/hook", "/x/y?rest.route=/acme/v1/hook", "/?rest[route=/acme/v1/HOOK/", "/WP-JSON/acme/v1/hook", "/wp-json/Acme/V1/Hook", "/index.php/wp-json/acme/v1/hook%0a", "/wp-json/acme/v1/hook/", "/?rest_route=//acme/v1/hook",
		"/index#php/wp-json/acme/v1/hook", "/%77p-json/acme/v1/hook%0a/../x", "/%77p-/aindex.phpjson/acme/v1/hook%0a/../../../../../index.php/aindex.php"}},
	{name: "WordPress 6, WooCommerce's `wc-api`", app: "wordpress", pattern: routing.Pattern{Path: "/", Match: []routing.Condition{{Query: "wc-api", In: []string{"WC_Gateway_Paypal"}}}}, says: "`path: /`, `match: {query: wc-api, ...}`", more: []string{
		"/?wc-api=wc_gateway_paypal", "/x/?wc-api=WC_Gateway_Paypal", "/?wc-api=x&wc-api=WC_Gateway_Paypal!", "/hello-world/wc-api/WC_Gateway_Paypal/", "/wc-api/WC_Gateway_%3Cb%3EPaypal", "/category/x/wc-api/wc_gateway_paypal", "/?wc-api[]=WC_Gateway_Paypal", "/index.php/wc-api/wc_gateway_paypal",
		"/#/wc-api/wc_gateway_paypal", "/index.php/aindex.php#/wc-/aindex.phpapi/wc_gateway_paypal"}},
}

// site is nginx's usual configuration for a front controller.
func (f framework) site(root, socket string) func(listen, _ string) string {
	front, fallback := "index.php", ""
	switch f.lines {
	case "app_dev.php":
		front = f.lines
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

// TestFrameworks asks real frameworks which spellings reach a handler, and holds
// each that does to be the route. docs/reference/url-matching.md has what came of it.
func TestFrameworks(t *testing.T) {
	root := t.TempDir()
	if err := os.CopyFS(root, os.DirFS("frameworks")); err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(filepath.Join(root, "symfony_dev"), os.DirFS("frameworks/symfony")); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(filepath.Join(root, "symfony_dev/index.php"), filepath.Join(root, "symfony_dev/app_dev.php")); err != nil {
		t.Fatal(err)
	}
	env := installWordPress(t, filepath.Join(root, "wordpress"))
	makeReadable(t, root)
	fpm := testenv.PHPFPM(t, testenv.Pool{Children: 4, Env: env})
	var table strings.Builder
	table.WriteString("\n| framework | spellings that reach the handler, of those tried | among them | covered by |\n|---|---|---|---|\n")
	for _, f := range frameworks {
		t.Run("S03 "+f.name, func(t *testing.T) {
			dir := filepath.Join(root, f.app)
			if f.lines == "app_dev.php" {
				dir += "_dev"
			}
			server := testenv.Nginx(t, f.site(dir, fpm.Socket))
			tried, reached := f.try(t, server.Addr)
			if len(reached) < 2 {
				t.Errorf("%q reach the handler: the forms prove nothing", reached)
			}
			if f.app == "wordpress" {
				f.tryForms(t, server)
			}
			fmt.Fprintf(&table, "| %s | %d of %d | %s | %s |\n", f.name, len(reached), tried, examples(reached), f.says)
		})
	}
	table.WriteString("\n")
	holdTable(t, table.String())
}

// try sends every spelling, and returns how many those were and which reached the
// handler.
func (f framework) try(t *testing.T, addr string) (tried int, reached []string) {
	var oncegate routing.Table[bool]
	oncegate.Add(f.pattern, true)
	forms := slices.Clone(f.more)
	for _, s := range f.pattern.Spellings([]string{"POST"}) {
		forms = append(forms, s.Target)
	}
	if f.pattern.Path == "/stripe/webhook" {
		forms = append(forms, pathForms()...)
	}
	slices.Sort(forms)
	forms = slices.Compact(forms)
	for _, form := range forms {
		answer := harness.SendRaw(addr, []string{"POST " + form + " HTTP/1.1", "Host: shop.example", "Content-Type: application/json", "Connection: close"}, []byte("{}"))
		if !bytes.Contains(answer.Body, []byte("the handler")) {
			continue
		}
		reached = append(reached, form)
		if _, ok := oncegate.Find(routing.Request{Method: http.MethodPost, Target: form}); !ok {
			t.Errorf("%s reaches the handler past the route", form)
		}
	}
	return len(forms), reached
}

// TestSymfonysCut: it takes as many bytes off a path as its controller's own has, whatever they are.
func TestSymfonysCut(t *testing.T) {
	root := t.TempDir()
	if err := os.CopyFS(filepath.Join(root, "public"), os.DirFS("frameworks/symfony")); err != nil {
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
		if a := harness.SendRaw(server.Addr, lines, []byte("{}")); !bytes.Contains(a.Body, []byte("the handler")) {
			t.Errorf("%s does not reach the handler, and proves nothing: %v", target, a)
		}
		if a := harness.SendRaw(gate.Addr(), lines, []byte("{}")); a.Status != http.StatusBadRequest && a.Status != http.StatusUnauthorized {
			t.Errorf("B48 %s leads past the route: %v", target, a)
		}
	}
}

// tryForms lets a form's field choose the handler: WordPress listens to it, and
// nobody gets there so through oncegate.
func (f framework) tryForms(t *testing.T, server *testenv.NginxServer) {
	where := "path: " + f.pattern.Path
	for _, c := range f.pattern.Match {
		where += ", match: {query: " + c.Query + ", equals: " + c.In[0] + "}"
	}
	gate := binary.Serve(t, harness.Config{Upstream: server.URL, Routes: "\n  hook: {" + where + ", provider: stripe, secrets: " + harness.Secret + "}\n"})
	field := "rest_route=%2Facme%2Fv1%2Fhook"
	if len(f.pattern.Match) > 0 {
		field = "wc-api=WC_Gateway_Paypal"
	}
	for _, target := range []string{"/", "/x/y/", "/index.php"} {
		lines := []string{"POST " + target + " HTTP/1.1", "Host: shop.example", "Content-Type: application/x-www-form-urlencoded", "Connection: close"}
		if a := harness.SendRaw(server.Addr, lines, []byte("a=b&"+field)); !bytes.Contains(a.Body, []byte("the handler")) {
			t.Errorf("%s: WordPress does not listen to the form: %v", target, a)
		}
		if a := harness.SendRaw(gate.Addr(), lines, []byte("a=b&"+field)); a.Status != http.StatusBadRequest {
			t.Errorf("N01 %s: the form leads past the route: %v", target, a)
		}
		if a := harness.SendRaw(gate.Addr(), lines, []byte("a=b&c=d")); a.Result() != "" || a.Status != http.StatusOK && a.Status != http.StatusNotFound {
			t.Errorf("N01 %s: another form does not pass through: %v", target, a)
		}
	}
}

// examples are some of the spellings, of different kinds.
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

// holdTable holds the page's table to what was seen.
func holdTable(t *testing.T, want string) {
	t.Helper()
	const file, begin, end = "../docs/reference/url-matching.md", "<!-- generated: frameworks -->\n", "<!-- end -->"
	page, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, ok := strings.Cut(string(page), begin)
	old, after, closed := strings.Cut(rest, end)
	if !ok || !closed {
		t.Fatal("docs/reference/url-matching.md has no place for the table")
	}
	if *updatePaths {
		if err := os.WriteFile(file, []byte(before+begin+want+end+after), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if old != want && !t.Failed() {
		t.Errorf("docs/reference/url-matching.md differs from what the frameworks do; run go test . -run TestFrameworks -update-paths\n%s", want)
	}
}
