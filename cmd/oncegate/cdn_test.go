//go:build integration

package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"oncegate/cmd/oncegate/internal/sender"
	"oncegate/install/setup"
	"oncegate/internal/testenv"
)

const (
	providerAddress = "192.0.2.7"
	cdnAddress      = "127.0.0.8"
	strangerAddress = "127.0.0.9"
)

// An appView is what the app knows about a request's client.
type appView struct{ Peer, ForwardedFor, RealIP, Scheme string }

const printView = `<?php echo json_encode([
    'Peer' => $_SERVER['REMOTE_ADDR'],
    'ForwardedFor' => $_SERVER['HTTP_X_FORWARDED_FOR'] ?? 'none',
    'RealIP' => $_SERVER['HTTP_X_REAL_IP'] ?? 'none',
    'Scheme' => $_SERVER['HTTP_X_FORWARDED_PROTO'] ?? 'none',
]);`

// A caller connects to the site from an address, and sends forwarding headers.
type caller struct {
	name, from string
	header     map[string]string
}

func forwarding(chain, scheme string) map[string]string {
	return map[string]string{"X-Forwarded-For": chain, "X-Real-IP": providerAddress, "X-Forwarded-Proto": scheme}
}

var (
	cdn    = caller{"cdn", cdnAddress, forwarding(providerAddress, "https")}
	forger = caller{"forger", strangerAddress, forwarding(providerAddress, "https")}

	callers = []caller{
		cdn,
		forger,
		{"two_proxies_without_tls", cdnAddress, forwarding(providerAddress+", 198.51.100.1", "http")},
		{"local_tunnel", "127.0.0.1", forwarding(providerAddress, "https")},
		{"forger_of_the_recipes_headers", strangerAddress, map[string]string{
			"X-Forwarded-Peer": providerAddress, "X-Forwarded-Original-For": providerAddress, "X-Forwarded-Proto": "https",
		}},
		// A proxy removes the headers that Connection names.
		{"remover_of_the_recipes_headers", strangerAddress, map[string]string{
			"Connection": "close, x-forwarded-original-for, X-Forwarded-Peer", "X-Forwarded-For": providerAddress, "X-Forwarded-Proto": "https",
		}},
	}
)

// A recipe starts a site twice, and returns its addresses without and with oncegate.
type recipe func(s *cdnSite) (alone, protected string)

func TestRecipesShowTheAppTheSameClient(t *testing.T) {
	t.Parallel()
	const (
		trustCDN     = "set_real_ip_from " + cdnAddress + "; real_ip_header X-Forwarded-For; "
		trustInCaddy = "trusted_proxies " + cdnAddress
	)
	recipes := map[string]recipe{
		"nginx":                         nginxByHand(nginxToPHP("")),
		"nginx that trusts the CDN":     nginxByHand(trustCDN + nginxToPHP("")),
		"Apache":                        apacheByHand(apacheSite{}),
		"Apache that trusts the CDN":    apacheByHand(apacheSite{global: "RemoteIPHeader X-Forwarded-For\nRemoteIPTrustedProxy " + cdnAddress}),
		"Caddy":                         caddyByHand(caddySite{}),
		"Caddy that trusts the CDN":     caddyByHand(caddySite{php: trustInCaddy}),
		"Caddy beside a site that does": caddyByHand(caddySite{otherPHP: trustInCaddy}),
		"other frameworks":              otherFrameworks(nginxToApp("include proxy_params;")),
		"other frameworks in Caddy":     otherFrameworksInCaddy("%s"),
	}
	for name, site := range map[string]string{
		"PHP-FPM":                   nginxToPHP(""),
		"nginx trusts the CDN":      trustCDN + nginxToPHP(""),
		"nginx replaces the header": nginxToPHP("fastcgi_param HTTP_X_FORWARDED_FOR $remote_addr;"),
		"nginx reads the header":    nginxToPHP("fastcgi_param REMOTE_ADDR $http_x_forwarded_for;"),
		"proxy that appends":        nginxToApp("proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;"),
		"proxy that passes on":      nginxToApp("proxy_set_header Host $host;"),
	} {
		recipes["init, "+name] = withInit(site)
		recipes["container, "+name] = inContainer(site)
	}
	app := newViewApp(t)
	for name, start := range recipes {
		t.Run(name, func(t *testing.T) {
			s := app.newSite(t)
			alone, protected := start(s)
			s.inEachMode("127.0.0.1", func(mode string) {
				for _, c := range callers {
					if got, want := s.view(protected, mode, c), s.view(alone, mode, c); got != want {
						t.Errorf("%s, %s: the app sees %+v, but alone it sees %+v", mode, c.name, got, want)
					}
				}
			})
		})
	}
}

// The guide's site uses HTTPS, but its private copy does not.
func TestManualRecipesTellPHPThatTheSiteUsesHTTPS(t *testing.T) {
	t.Parallel()
	app := newViewApp(t)
	for name, start := range map[string]recipe{"nginx": nginxByHand(nginxToPHP("")), "Apache": apacheByHand(apacheSite{}), "Caddy": caddyByHand(caddySite{})} {
		t.Run(name, func(t *testing.T) {
			s := app.newSite(t)
			s.write(s.root+"/index.php", `<?php echo json_encode(['Scheme' => "$_SERVER[HTTPS] $_SERVER[REQUEST_SCHEME]"]);`)
			start(s)
			writeFile(t, s.gate.file, s.gate.configText(s.upstream, ""))
			if got, want := s.view(s.private, "off", cdn).Scheme, "on https"; got != want {
				t.Errorf("HTTPS and REQUEST_SCHEME are %q, want %q", got, want)
			}
		})
	}
}

// In these recipes oncegate is the app's peer, so the app must find the client in the headers.
func TestRecipesInFrontOfTheWebServerPassOnTheClient(t *testing.T) {
	t.Parallel()
	app := newViewApp(t)
	setting := regexp.MustCompile(`(?:trusted_proxies: \[|TRUSTED_PROXIES=)([^\]\n]*)`)
	for _, file := range []string{
		"README.md", "docs/guides/kubernetes.md", "docs/guides/paas.md", "deploy/k8s/examples/laravel/postgres/oncegate.yaml",
	} {
		t.Run(file, func(t *testing.T) {
			s := app.newSite(t)
			s.upstream = "http://" + app.address
			// The load balancer's address stands in for the private network.
			trusted := strings.Replace(setting.FindStringSubmatch(s.read("../../" + file))[1], "10.0.0.0/8", cdnAddress, 1)
			s.inEachMode(trusted, func(mode string) {
				want := s.view(app.address, mode, cdn)
				want.Peer = "127.0.0.1"
				if got := s.view(s.gate.url, mode, cdn); got != want {
					t.Errorf("%s: the app sees %+v, want %+v", mode, got, want)
				}
				if got := s.view(s.gate.url, mode, forger); got.ForwardedFor != strangerAddress {
					t.Errorf("%s: the app sees a forger as %+v", mode, got)
				}
			})
		})
	}
}

// Without a private copy of the site, nothing removes the last proxy from X-Forwarded-For.
func TestOtherRecipesKeepTheFirstAddressAndTheScheme(t *testing.T) {
	t.Parallel()
	app := newViewApp(t)
	check := func(s *cdnSite, trusted, protected string) {
		s.inEachMode(trusted, func(mode string) {
			got, want := s.view(protected, mode, cdn), s.view(app.address, mode, cdn)
			want.ForwardedFor += ", " + cdnAddress
			if got.ForwardedFor != want.ForwardedFor || got.Scheme != want.Scheme {
				s.t.Errorf("%s: the app sees %+v, want the headers of %+v", mode, got, want)
			}
			s.view(protected, mode, forger)
		})
	}
	t.Run("Sail or a laptop", func(t *testing.T) {
		s := app.newSite(t)
		s.upstream = "http://" + app.address
		check(s, "", s.gate.url)
	})
	t.Run("directly to PHP-FPM", func(t *testing.T) {
		s := app.newSite(t)
		_, protected := nginxByHand(nginxToPHP(""))(s)
		s.upstream = "fcgi+unix:" + app.fpm.Socket + "?root=" + app.root
		check(s, "127.0.0.1", protected)
	})
}

// A viewApp responds with an appView, over FastCGI or over HTTP at address.
type viewApp struct {
	root, address string
	fpm           *testenv.PHPFPMServer
}

func newViewApp(t *testing.T) *viewApp {
	app := &viewApp{root: testenv.Dir(t), fpm: testenv.PHPFPM(t, testenv.Pool{Children: 1})}
	s := app.newSite(t)
	s.write(filepath.Join(app.root, "index.php"), printView)
	app.address = s.nginx("", nginxToPHP(""))
	return app
}

// A cdnSite is a viewApp with web servers and an oncegate of its own.
type cdnSite struct {
	*viewApp
	t        *testing.T
	gate     *fixture
	dir      string
	private  string // the address of the site's private copy
	upstream string
	webhook  string // the path and query of the route
	prefix   string // if set, the route has this path_prefix instead
	rules    string // the configuration of the web server that started last, unless that is Caddy or Traefik
}

func (app *viewApp) newSite(t *testing.T) *cdnSite {
	private := fmt.Sprintf("127.0.0.1:%d", testenv.Port(t))
	return &cdnSite{
		viewApp: app, t: t, gate: newFixture(t), dir: testenv.Dir(t),
		private: private, upstream: "http://" + private, webhook: "/stripe/webhook",
	}
}

// configure writes oncegate's configuration, with more top-level settings.
func (s *cdnSite) configure(more string) {
	path := fmt.Sprintf("path: %q", s.webhook)
	if s.prefix != "" {
		path = "path_prefix: " + s.prefix
	}
	writeFile(s.t, s.gate.file, strings.Replace(s.gate.configText(s.upstream, more), "path: /stripe/webhook", path, 1))
}

func (s *cdnSite) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *cdnSite) read(file string) string {
	text, err := os.ReadFile(file)
	s.must(err)
	return string(text)
}

func (s *cdnSite) write(file, text string) {
	writeFile(s.t, file, s.localize(text))
	s.must(os.Chmod(file, 0o644))
}

// localize replaces the guide's addresses and paths with those of this site.
func (s *cdnSite) localize(text string) string {
	return strings.NewReplacer(
		"127.0.0.1:9179", s.gate.url, ":9178", strings.TrimPrefix(s.private, "127.0.0.1"), "127.0.0.1:8000", s.address,
		"/home/forge/shop/public", s.root, "/run/php/php-fpm.sock", s.fpm.Socket, "/etc/caddy", s.dir, "/etc/apache2", s.dir,
		"include fastcgi_params", "include /etc/nginx/fastcgi_params", "include proxy_params", "include /etc/nginx/proxy_params",
	).Replace(text)
}

// fromGuide returns the text that a section of the manual setup writes to a file.
func (s *cdnSite) fromGuide(heading, file string) string {
	return s.shell("cat" + s.arguments(heading, "cat > "+file))
}

// arguments finds a command in a section of the guides for a setup by hand, and returns the rest of
// it, up to the end of its here document.
func (s *cdnSite) arguments(heading, command string) string {
	guides := s.read("../../docs/guides/manual-setup.md") + s.read(frameworksGuide)
	_, section, _ := strings.Cut(guides, "### "+heading+"\n")
	found := regexp.MustCompile(`(?s)\n` + regexp.QuoteMeta(command) + `( .*?\n(?:EOF|END)\n)`).FindStringSubmatch(section)
	if found == nil {
		s.t.Fatalf("the section %q does not run %s", heading, command)
	}
	return found[1]
}

func (s *cdnSite) shell(script string) string {
	text, err := exec.Command("sh", "-c", s.localize(script)).Output()
	s.must(err)
	return string(text)
}

// inEachMode runs oncegate and calls send, which must send a delivery as the forger. It then checks
// that oncegate did not believe the forger's headers.
func (s *cdnSite) inEachMode(trusted string, send func(mode string)) {
	for _, mode := range []string{"observe", "enforce"} {
		writeFile(s.t, s.gate.file, s.gate.configText(s.upstream, "trusted_proxies: ["+trusted+"]\nmode: "+mode))
		s.gate.start(s.t)
		send(mode)
		s.gate.stop(s.t)
	}
	_, out, errs := runInProcess(s.t, nil, "events", "show", "evt_enforce_forger", "--config", s.gate.file, "--json")
	if !strings.Contains(out, `"remote":"`+strangerAddress+`"`) {
		s.t.Errorf("oncegate did not record the forger's own address:\n%s%s", out, errs)
	}
}

// view sends a signed delivery to address, and returns what the app saw.
func (s *cdnSite) view(address, mode string, c caller) (seen appView) {
	target := &url.URL{Scheme: "http", Host: address, Path: "/stripe/webhook"}
	route := s.gate.config(s.t).Routes[0]
	samples, err := sender.NewSampler(route, route.Preset.Sample, target, "evt_"+mode+"_"+c.name)
	s.must(err)
	d, err := samples.Signed(0, time.Now())
	s.must(err)
	request, err := http.NewRequestWithContext(s.t.Context(), d.Method, target.String(), bytes.NewReader(d.Body))
	s.must(err)
	request.Host = "shop.example"
	request.Header = d.Header.Clone()
	for name, value := range c.header {
		request.Header.Set(name, value)
	}
	dialer := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(c.from)}}
	client := &http.Client{Timeout: testenv.WaitLimit, Transport: &http.Transport{DialContext: dialer.DialContext, DisableKeepAlives: true}}
	response, err := client.Do(request)
	s.must(err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	s.must(err)
	if response.StatusCode != http.StatusOK || json.Unmarshal(body, &seen) != nil {
		s.t.Fatalf("%s, %s: got status %d and %q, want the app's response", mode, c.name, response.StatusCode, body)
	}
	return seen
}

func nginxToPHP(more string) string {
	return "location / { include fastcgi_params; fastcgi_param SCRIPT_FILENAME $document_root/index.php; " + more + " fastcgi_pass unix:/run/php/php-fpm.sock; }"
}

func nginxToApp(headers string) string {
	return "location / { " + headers + " proxy_pass http://127.0.0.1:8000; }"
}

func serverBlock(listen, directives string) string {
	return "server { listen " + listen + "; server_name shop.example; root /home/forge/shop/public;\n" + directives + "}"
}

// nginx starts a server with the given directives beside and in its server block, and returns its address.
func (s *cdnSite) nginx(beside, site string) string {
	s.rules = beside + site
	return testenv.Nginx(s.t, func(listen, _ string) string { return s.localize(beside + serverBlock(listen, site)) }).Addr
}

func nginxByHand(site string) recipe {
	return func(s *cdnSite) (alone, protected string) {
		private := s.fromGuide("nginx and PHP-FPM", "/etc/nginx/conf.d/oncegate.conf")
		snippet := s.fromGuide("nginx and PHP-FPM", "/etc/nginx/snippets/oncegate.conf")
		return s.nginx("", site), s.nginx(private, snippet+site)
	}
}

const frameworksGuide = "../../docs/guides/other-frameworks.md"

func otherFrameworks(site string) recipe { return nginxToHTTPServer(site, "") }

// phpWithHTTPServer changes the rule for other frameworks as the manual setup says for Octane.
func phpWithHTTPServer(site string) recipe { return nginxToHTTPServer(site, `(/index\.php)?`) }

// nginxToHTTPServer uses the rule for other frameworks, and lets its expression start with prefix.
func nginxToHTTPServer(site, prefix string) recipe {
	return func(s *cdnSite) (alone, protected string) {
		s.upstream = "http://" + s.address
		beside := s.fromGuide("nginx", "/etc/nginx/conf.d/oncegate.conf")
		snippet := strings.Replace(s.fromGuide("nginx", "/etc/nginx/snippets/oncegate.conf"), "^", "^"+prefix, 1)
		return s.nginx("", site), s.nginx(beside, snippet+site)
	}
}

func withInit(site string) recipe {
	return func(s *cdnSite) (alone, protected string) {
		host := setup.Host{
			ConfigDir: s.dir + "/etc", UnitDir: s.dir, Nginx: s.dir + "/nginx.conf",
			Environ: []string{"STRIPE_WEBHOOK_SECRET=whsec_of_these_tests_only"},
		}
		s.write(host.Nginx, "http { include conf.d/*.conf; "+serverBlock("80", site)+" }")
		plan, err := host.Plan(s.t.Context(), setup.Options{Kind: setup.PHP, Dir: s.root, Routes: []string{"stripe=" + s.webhook}})
		s.must(err)
		out := s.t.TempDir()
		s.must(plan.Export(out))
		ports := strings.NewReplacer(plan.Config.Listen, s.gate.url, plan.Config.Upstream.Address, s.private)
		private := ports.Replace(s.read(out + s.dir + "/conf.d/oncegate.conf"))
		return s.nginx("", site), s.nginx(private, s.read(out+s.dir+"/snippets/oncegate.conf")+site)
	}
}

func inContainer(site string) recipe {
	return func(s *cdnSite) (alone, protected string) {
		c := setup.Container{Nginx: s.dir + "/nginx.conf", Dir: s.dir + "/generated"}
		s.write(c.Nginx, "http { include "+c.Dir+"/http*.conf; "+serverBlock("80", "include "+c.Dir+"/server*.conf; "+site)+" }")
		s.configure("")
		s.must(c.Apply(s.t.Context(), s.gate.config(s.t)))
		return s.nginx("", site), s.nginx(s.read(c.Dir+"/http.conf"), s.read(c.Dir+"/server.conf")+site)
	}
}

// An apacheSite has the directives that a test adds to Apache's configuration.
type apacheSite struct {
	global string
	rules  string // in the site's virtual host
	// widened follows the guide's section on queries, which also repeats the rules in the private copy.
	widened    bool
	expression string // if set, replaces the one in the wider rule
	folder     string // the app's subdirectory
}

const frontControllerRules = "RewriteEngine On\nRewriteCond %{REQUEST_FILENAME} !-f\nRewriteRule ^ index.php [L]\n"

func apacheByHand(site apacheSite) recipe {
	return func(s *cdnSite) (alone, protected string) {
		s.write(s.root+"/.htaccess", frontControllerRules)
		start := func(beside, rule string) string {
			s.rules = beside + rule
			server := testenv.Apache(s.t, func(listen, _ string) string {
				return fmt.Sprintf("%s%s%s<VirtualHost %s>\n%s\nDocumentRoot %s\n<Directory %[6]s>\nAllowOverride All\n</Directory>\n</VirtualHost>",
					site.global, s.fpm.ApacheHandler(), beside, listen, rule+s.localize(site.rules), s.root)
			})
			return strings.TrimPrefix(server.URL, "http://")
		}
		private := s.fromGuide("Apache", "/etc/apache2/sites-available/oncegate.conf")
		file := s.dir + "/oncegate-webhooks.conf"
		s.write(file, strings.Replace(s.fromGuide("Apache", "/etc/apache2/oncegate-webhooks.conf"), "^", "^"+site.folder, 1))
		if site.widened {
			private = strings.Replace(private, "</VirtualHost>", s.localize(site.rules)+"\n</VirtualHost>", 1)
			const example = "stripe(/|%2f)++webhook"
			s.shell("sed" + strings.Replace(s.arguments("Webhook URLs with a query", "sed"), example, cmp.Or(site.expression, example), 1))
		}
		return start("", ""), start(private, s.read(file))
	}
}

// A caddySite has the directives that a test adds to the Caddyfile.
type caddySite struct {
	php, otherPHP string // the options of php_fastcgi in the shop, and in another site
	rules         string // in the shop's block
	repeated      string // where the guide says to repeat access rules
}

func caddyByHand(site caddySite) recipe {
	block := func(address, rule, options string) string {
		return address + " {\n\tbind 127.0.0.1\n\t" + rule + "\n\troot * /home/forge/shop/public\n" +
			"\tphp_fastcgi unix//run/php/php-fpm.sock {\n\t\t" + options + "\n\t}\n}\n"
	}
	return func(s *cdnSite) (alone, protected string) {
		file := s.dir + "/Caddyfile"
		s.write(file, block("shop.example", "", site.php)+block("blog.example", "", site.otherPHP))
		without, with := fmt.Sprint(":", testenv.Port(s.t)), fmt.Sprint(":", testenv.Port(s.t))
		const handle = "handle @oncegate {\n"
		snippet := strings.Replace(s.fromGuide("Caddy", "/etc/caddy/oncegate.caddy"), handle, handle+site.repeated+"\n", 1)
		sites := block("http://"+without, site.rules, site.php) + block("http://"+with, "import oncegate\n"+site.rules, site.php)
		s.caddy(snippet+sites, s.private, "127.0.0.1"+without, "127.0.0.1"+with)
		return "127.0.0.1" + without, "127.0.0.1" + with
	}
}

// otherFrameworksInCaddy uses the guide's Caddyfile. In site, %s stands for the lines that reach the app.
func otherFrameworksInCaddy(site string) recipe {
	return func(s *cdnSite) (alone, protected string) {
		s.upstream = "http://" + s.address
		_, lines, _ := strings.Cut(s.read(frameworksGuide), "```caddyfile\nshop.example {\n")
		lines, _, _ = strings.Cut(lines, "\n}\n```")
		without, with := fmt.Sprint(":", testenv.Port(s.t)), fmt.Sprint(":", testenv.Port(s.t))
		block := "http://%s {\nbind 127.0.0.1\n" + site + "\n}\n"
		sites := fmt.Sprintf(block, without, "reverse_proxy 127.0.0.1:8000") + fmt.Sprintf(block, with, lines)
		s.caddy(sites, "127.0.0.1"+without, "127.0.0.1"+with)
		return "127.0.0.1" + without, "127.0.0.1" + with
	}
}

// caddy starts a server with the given sites, and waits until it listens on each address.
func (s *cdnSite) caddy(sites string, addresses ...string) {
	s.rules = ""
	file := s.dir + "/Caddyfile"
	s.write(file, "{\n\tadmin off\n}\n"+sites)
	testenv.Run(s.t, testenv.Command{
		Name: "caddy", Path: "caddy", Args: []string{"run", "--config", file, "--adapter", "caddyfile"},
		Env: []string{"HOME=" + s.dir, "XDG_CONFIG_HOME=" + s.dir, "XDG_DATA_HOME=" + s.dir},
		Ready: func() error {
			for _, address := range addresses {
				conn, err := net.Dial("tcp", address)
				if err != nil {
					return err
				}
				conn.Close()
			}
			return nil
		},
	})
}
