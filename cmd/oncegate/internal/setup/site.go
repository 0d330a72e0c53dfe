package setup

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"oncegate/cmd/oncegate/internal/setup/nginxconf"
)

// A site is the part of nginx's configuration that serves the app.
type site struct {
	http nginxconf.Directive
	// servers contains the server blocks that serve the app. main is the one that providers
	// call, chosen by server_name and then by TLS support.
	servers nginxconf.Block
	main    nginxconf.Directive
	root    string
}

// findSite finds the server blocks whose root is the app in dir. It skips blocks that only
// redirect.
func (h Host) findSite(dir, host string) (s site, err error) {
	conf, err := nginxconf.Load(h.Nginx)
	if err != nil {
		return s, fmt.Errorf("cannot read nginx's configuration: %w; specify its main file with --nginx, or "+
			"see docs/guides/other-apps.md if you do not use nginx", err)
	}
	for _, s.http = range conf.Named("http") {
		for _, server := range s.http.Block.Named("server") {
			root := rootIn(server, dir)
			if root == "" || server.File == h.innerFile() || server.Block.Named("return") != nil {
				continue
			}
			if s.servers == nil || rank(server, host) > rank(s.main, host) {
				s.main, s.root = server, root
			}
			s.servers = append(s.servers, server)
		}
	}
	if s.servers == nil {
		return s, fmt.Errorf("no server block in %s has %s or its public directory as its root; specify the directory that nginx serves", h.Nginx, dir)
	}
	return s, nil
}

func rank(server nginxconf.Directive, host string) (n int) {
	if slices.ContainsFunc(server.Block.Named("server_name"), func(d nginxconf.Directive) bool { return slices.Contains(d.Args, host) }) {
		n += 2
	}
	if hasTLS(server) {
		n++
	}
	return n
}

// rules returns the directives in b that control access or that select and configure the
// app, together with their enclosing blocks.
func rules(b nginxconf.Block) (found nginxconf.Block) {
	for _, d := range b {
		family, _, _ := strings.Cut(d.Name, "_")
		d.Block = rules(d.Block)
		switch {
		case aboutConnection(d), d.Name == "location" && d.Arg(1) == "/.oncegate":
		case slices.Contains([]string{"$oncegate_target", "HTTPS", "SERVER_PORT", "REQUEST_SCHEME", "X-Forwarded-Proto", "X-Forwarded-Port"}, d.Arg(0)):
		case d.Name == "include":
			found = append(found, d.Block...)
		case d.Block != nil, slices.Contains([]string{"allow", "deny", "auth", "satisfy", "return", "internal"}, family),
			slices.Contains([]string{"fastcgi_pass", "fastcgi_param", "proxy_pass", "proxy_set_header", "set"}, d.Name):
			found = append(found, d)
		}
	}
	return found
}

// connectionConditions returns the conditions in server that depend on the client's
// connection, directly or through map, geo or set. For a forwarded webhook, nginx would
// evaluate them on oncegate's connection instead.
func (s site) connectionConditions(server nginxconf.Directive) nginxconf.Block {
	all := server.Block.All()
	names := `scheme|https|server_(addr|port)|(ssl|realip|proxy_protocol)_\w+`
	var variables *regexp.Regexp
	uses := func(d nginxconf.Directive) bool { return variables.MatchString(strings.Join(d.Args, " ")) }
	for before := ""; before != names; {
		before, variables = names, regexp.MustCompile(`(?i)\$\{?(`+names+`)\b`)
		for _, d := range slices.Concat(s.http.Block.Named("map"), s.http.Block.Named("geo"), all.Named("set")) {
			name := d.Arg(0)
			if d.Name != "set" {
				name = d.Arg(max(0, len(d.Args)-1))
			}
			name = "|" + regexp.QuoteMeta(strings.ToValidUTF8(strings.TrimPrefix(name, "$"), ""))
			if !strings.Contains(names+"|", name+"|") && (uses(d) || slices.ContainsFunc(d.Block.All(), uses)) {
				names += name
			}
		}
	}
	return slices.DeleteFunc(all, func(d nginxconf.Directive) bool {
		return d.Name != "if" && d.Name != "auth_basic" || aboutConnection(d) || !uses(d)
	})
}

// rootIn returns the server's document root if it belongs to the app in dir, and ""
// otherwise.
func rootIn(server nginxconf.Directive, dir string) string {
	roots := server.Block.Named("root")
	for _, location := range server.Block.Named("location") {
		if location.Arg(0) == "/" {
			roots = append(roots, location.Block.Named("root")...)
		}
	}
	for _, d := range roots {
		root := d.Arg(0)
		for _, set := range server.Block.Named("set") {
			root = strings.Replace(root, set.Arg(0), set.Arg(1), 1)
		}
		for folder := range strings.FieldsSeq(". public web public_html htdocs") {
			if sameFile(root, filepath.Join(dir, folder)) {
				return root
			}
		}
	}
	return ""
}

func sameFile(a, b string) bool {
	one, err := os.Stat(a)
	other, otherErr := os.Stat(b)
	return err == nil && otherErr == nil && os.SameFile(one, other)
}

func hasTLS(server nginxconf.Directive) bool {
	return slices.ContainsFunc(server.Block.Named("listen"), func(d nginxconf.Directive) bool { return slices.Contains(d.Args, "ssl") })
}

// origins returns one URL for each of the site's host names, starting with those of the main
// block.
func (s site) origins() (all []*url.URL) {
	for _, server := range append(nginxconf.Block{s.main}, s.servers...) {
		scheme := "http"
		if hasTLS(server) {
			scheme = "https"
		}
		for _, d := range server.Block.Named("server_name") {
			for i := range d.Args {
				host := strings.TrimPrefix(d.Arg(i), ".")
				if strings.Contains(host, ".") && !strings.ContainsAny(host, "*~$") && !slices.ContainsFunc(all, func(u *url.URL) bool { return u.Host == host }) {
					all = append(all, &url.URL{Scheme: scheme, Host: host})
				}
			}
		}
	}
	return all
}

// fastCGI returns the site's PHP-FPM address, as host:port or a socket path.
func (s site) fastCGI() string {
	passes := s.main.Block.All().Named("fastcgi_pass")
	if passes == nil {
		return ""
	}
	address := passes[0].Arg(0)
	for _, upstream := range s.http.Block.Named("upstream") {
		if servers := upstream.Block.Named("server"); upstream.Arg(0) == address && servers != nil {
			address = servers[0].Arg(0)
		}
	}
	return strings.TrimPrefix(address, "unix:")
}
