package setup

import (
	"cmp"
	"fmt"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"oncegate/cmd/oncegate/internal/setup/nginxconf"
	"oncegate/config"
	"oncegate/proxy/probe"
	"oncegate/transport/routing"
)

// planNginx plans the snippet, the inner server, and the lines that include them.
func (p *Plan) planNginx() error {
	h := p.host
	inner, err := p.innerServer()
	if err != nil {
		return err
	}
	// The site's block may hand secrets to PHP, so its copy is for root alone.
	if err := cmp.Or(p.write(h.innerFile(), inner, 0o600), p.write(h.snippet(), snippet(p.Config), 0o644)); err != nil {
		return err
	}
	if !h.includes(p.site.http, h.innerFile()) {
		return fmt.Errorf("%s: the http block does not read %s; let it include %s/*.conf", p.site.http.Where(), h.innerFile(), filepath.Dir(h.innerFile()))
	}
	// From the last to the first, so that the offsets of those to come stay true.
	for _, server := range slices.Backward(p.site.servers) {
		if h.includes(server, h.snippet()) {
			continue
		}
		if err := p.insert(server.File, server.Open, "\n    include "+h.snippet()+";", "snippets/oncegate.conf"); err != nil {
			return err
		}
	}
	return nil
}

func (h Host) includes(block nginxconf.Directive, file string) bool {
	return slices.ContainsFunc(block.Block.Named("include"), func(d nginxconf.Directive) bool {
		ok, err := filepath.Match(d.Pattern(filepath.Dir(h.Nginx)), file)
		return ok && err == nil
	})
}

// snippet decides before any location is chosen, so that none of the site's can take
// precedence.
func snippet(c *config.Config) string {
	var b strings.Builder
	b.WriteString("# Written by oncegate init: sends the webhooks to oncegate, in every spelling of their paths.\n")
	b.WriteString("set $oncegate_target $uri?$args;\n")
	b.WriteString("if ($uri = " + probe.PingPath + ") { rewrite ^ /.oncegate last; }\n")
	// nginx decodes no query, and $uri lacks a fragment and what dots lead out of.
	b.WriteString(`# No browser encodes a letter or sends these, and they may hide a webhook's path.
if ($oncegate_target ~* "%(25)*(2[de]|3[0-9]|[46][1-9a-f]|5[0-9af]|7[0-9a])") { rewrite ^ /.oncegate last; }
if ($request_uri ~* "#|^[^?]*(/|%2f)(\.|%2e){2}") { rewrite ^ /.oncegate last; }
`)
	for _, route := range c.Routes {
		fmt.Fprintf(&b, "if ($oncegate_target ~* \"%s\") { rewrite ^ /.oncegate last; }\n", targetPattern(route.Path, route.Pattern.Match))
	}
	for _, page := range c.Pages {
		if page.PathMatches != nil {
			fmt.Fprintf(&b, "if ($uri ~ %q) { rewrite ^ /.oncegate last; }\n", page.PathMatches)
		} else {
			fmt.Fprintf(&b, "if ($oncegate_target ~* \"%s\") { rewrite ^ /.oncegate last; }\n", targetPattern(page.Path, nil))
		}
	}
	fmt.Fprintf(&b, `location = /.oncegate {
    internal;
    proxy_pass http://oncegate$request_uri;
    proxy_http_version 1.1;
    proxy_set_header Host $host;
    proxy_set_header X-Real-IP $remote_addr;
    proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
    proxy_set_header X-Forwarded-Proto %s;
    proxy_connect_timeout 2s;
    proxy_read_timeout %s;
    proxy_cache off;
    # No second way to the app: one error_page here sets aside all of the site's.
    proxy_next_upstream off;
    proxy_intercept_errors off;
    error_page 599 /;
    # Who may send, and how much, is for the site's own rules, behind oncegate.
    allow all;
    auth_basic off;
    client_max_body_size 25m;
}
`, c.PublicURL.Scheme, seconds(longestAttempt(c)+30*time.Second))
	return b.String()
}

// targetPattern matches a route's words, in the path or in the query. It takes more
// than the route does, which oncegate passes on as it came.
func targetPattern(path string, match []routing.Condition) string {
	if strings.Contains(path, "/wc-api/") {
		return "wc-api" // WooCommerce drops tags and signs from the handler's name
	}
	path = strings.TrimPrefix(path, "/wp-json/")
	path = strings.TrimSuffix(strings.TrimSuffix(path, "/index.php"), ".php")
	words := strings.FieldsFunc(path, func(r rune) bool { return r == '/' })
	quote := func(word string) string { return strings.ReplaceAll(regexp.QuoteMeta(word), `"`, `\"`) }
	for i, w := range words {
		words[i] = quote(w)
	}
	for _, c := range match {
		if len(words) == 0 && c.Query != "" {
			// PHP drops blanks before a name, and reads several signs as "_".
			words = []string{`(\+|%20)*` + strings.ReplaceAll(quote(c.Query), "_", `([_.+[]|%20|%5b)`)}
		}
	}
	if len(words) == 0 {
		return "^"
	}
	return `([/?&=]|%(25)*2f|\.php)` + strings.Join(words, `([/=]|%(25)*2f)+`) + `([^a-z0-9_-]|$)`
}

func longestAttempt(c *config.Config) (longest time.Duration) {
	for _, route := range c.Routes {
		longest = max(longest, route.AppLimit, route.UpstreamTimeout)
	}
	return longest
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.0fs", d.Seconds()) }

// innerServer is the site's main server block once more, for oncegate alone.
func (p *Plan) innerServer() (string, error) {
	for _, server := range p.site.servers {
		if found := p.site.byConnection(server); len(found) > 0 {
			return "", fmt.Errorf("%s: this rule asks about the sender's connection ($realip_remote_addr, $scheme or the like, perhaps through map, geo or set), and would not hold behind oncegate; docs/guides/manual-setup.md has the way by hand", found[0].Where())
		}
		for _, d := range server.Block.All() {
			if strings.HasSuffix(d.Name, "_by_lua_block") || strings.Contains(strings.Join(d.Args, " "), "$ssl_client") {
				return "", fmt.Errorf("%s: Lua and rules about client certificates would not hold behind oncegate; docs/guides/manual-setup.md has the way by hand", d.Where())
			}
		}
	}
	c := p.Config
	return fmt.Sprintf(`# Written by oncegate init: the site once more, for what oncegate forwards.
# After a change of %s (another PHP version, say): oncegate init --apply
upstream oncegate {
    server %s;
}
server {
    listen %s;
    set_real_ip_from 127.0.0.1;
    real_ip_header X-Real-IP;
    absolute_redirect off;
    access_log off;
    fastcgi_read_timeout %[4]s;
    proxy_read_timeout %[4]s;

%s}
`, p.site.main.File, c.Listen, c.Upstream.Address, seconds(longestAttempt(c)+10*time.Second), p.innerBlock(p.site.main.Block).Format("    ")), nil
}

// innerBlock copies a block, and tells PHP how the sender has connected. That is done
// only beside other fastcgi_params: one alone would end the inheritance of all.
func (p *Plan) innerBlock(b nginxconf.Block) nginxconf.Block {
	b = p.innerDirectives(b)
	if b.Named("fastcgi_param") == nil {
		return b
	}
	public := p.Config.PublicURL
	params := [][]string{{"SERVER_PORT", portOf(public)}, {"REQUEST_SCHEME", public.Scheme}}
	if public.Scheme == "https" {
		params = append(params, []string{"HTTPS", "on"})
	}
	for _, args := range params {
		b = append(b, nginxconf.Directive{Name: "fastcgi_param", Args: args})
	}
	return b
}

func (p *Plan) innerDirectives(b nginxconf.Block) (kept nginxconf.Block) {
	for _, d := range b {
		switch {
		case aboutConnection(d), d.File == p.host.snippet(), d.Name == "include" && d.Arg(0) == p.host.snippet():
			continue
		case d.Name == "include":
			if within := p.innerDirectives(d.Block); within.Format("") != d.Block.Format("") {
				kept = append(kept, within...)
				continue
			}
		case d.Name == "proxy_set_header" && d.Arg(1) == "$scheme":
			d.Args = []string{d.Args[0], p.Config.PublicURL.Scheme}
		case d.Name == "proxy_set_header" && d.Arg(1) == "$server_port":
			d.Args = []string{d.Args[0], portOf(p.Config.PublicURL)}
		default:
			d.Block = p.innerBlock(d.Block)
		}
		kept = append(kept, d)
	}
	return kept
}

// aboutConnection reports whether a directive is about the sender's connection, which
// ends at the outer server, or is one that the inner server says for itself.
func aboutConnection(d nginxconf.Directive) bool {
	switch family, _, _ := strings.Cut(d.Name, "_"); family {
	case "listen", "ssl", "http2", "http3", "quic", "real":
		return true
	case "if":
		variable, _, _ := strings.Cut(strings.TrimLeft(strings.Join(d.Args, " "), "( "), " ")
		return slices.Contains([]string{"$scheme", "$https", "$server_port", "$ssl_protocol"}, variable)
	}
	return slices.Contains([]string{"set_real_ip_from", "absolute_redirect", "access_log", "fastcgi_read_timeout", "proxy_read_timeout"}, d.Name)
}

func portOf(u *url.URL) string {
	return cmp.Or(u.Port(), map[string]string{"http": "80", "https": "443"}[u.Scheme])
}
