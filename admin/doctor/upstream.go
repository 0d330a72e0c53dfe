package doctor

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"oncegate/config"
	"oncegate/proxy/probe"
	"oncegate/transport/routing"
)

// upstreams checks that each app is reachable and does not forward back to oncegate. It returns
// the set of upstreams that may pass requests to PHP-FPM.
func (r *Report) upstreams(ctx context.Context, o Options) map[config.Upstream]bool {
	mayUseFPM := map[config.Upstream]bool{}
	seen := map[config.Upstream]bool{{}: true} // skip an unset default upstream
	for _, up := range append([]config.Upstream{o.Config.Upstream}, upstreamsOf(o.Config)...) {
		if !seen[up] {
			seen[up] = true
			mayUseFPM[up] = r.upstream(ctx, o, up)
		}
	}
	return mayUseFPM
}

func upstreamsOf(c *config.Config) (ups []config.Upstream) {
	for _, route := range c.RoutesAndQueues() {
		ups = append(ups, route.Upstream)
	}
	return ups
}

func (r *Report) upstream(ctx context.Context, o Options, up config.Upstream) (mayUseFPM bool) {
	where := up.String()
	ctx, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	conn, err := Dial(ctx, up)
	if err != nil {
		r.add("upstream", where, Error, "cannot be reached: "+dialReason(err), "start the app, or fix the upstream setting")
		return false
	}
	conn.Close()
	if up.Scheme == "fcgi" {
		script := filepath.Join(up.Root, "index.php")
		if _, err := os.Stat(script); err != nil {
			r.add("upstream", where, Warning, "accepts connections, but "+script+" cannot be accessed: "+reason(err),
				"check that root is the directory in which PHP-FPM finds index.php")
			return true
		}
		r.add("upstream", where, OK, "accepts connections, and index.php exists", "")
		r.scripts(o.Config, up)
		return true
	}
	header := ping(ctx, o, up)
	if probe.IsPong(header) {
		r.add("upstream", where, Error, "leads back to oncegate, so deliveries would loop", "use an address that reaches the app directly")
		return false
	}
	found := "accepts connections"
	if filepath.IsAbs(up.Address) {
		found += " from this command; oncegate's user also needs permission to write to the socket"
	}
	r.add("upstream", where, OK, found, "")
	return header == nil || fromWebServer(header)
}

// webServers are the programs that can pass HTTP requests to PHP-FPM, as the Server header names them.
var webServers = []string{"apache", "caddy", "lighttpd", "litespeed", "nginx", "openresty"}

// fromWebServer reports whether a response came from a web server or from PHP. If not, the upstream
// is the app's own server, such as Gunicorn or Node.
func fromWebServer(h http.Header) bool {
	product, _, _ := strings.Cut(strings.ToLower(h.Get("Server")), "/")
	return slices.Contains(webServers, product) || strings.HasPrefix(h.Get("X-Powered-By"), "PHP/")
}

// scripts warns if a route's path corresponds to a PHP script of its own, such as
// webhook.php for /webhook. A web server might run that script, but oncegate's FastCGI
// client always runs index.php, so the script would never see the webhook.
func (r *Report) scripts(c *config.Config, up config.Upstream) {
	for _, route := range c.RoutesAndQueues() {
		p, _, _ := strings.Cut(route.Path, "?")
		if route.Upstream != up || p == "/" {
			continue
		}
		at := filepath.Join(up.Root, p)
		for _, pattern := range []string{at + ".php", at + "/*.php"} {
			if found, _ := filepath.Glob(pattern); len(found) > 0 { // an invalid pattern matches nothing
				r.add("upstream", "route "+route.Name, Warning, found[0]+" never runs: with FastCGI, index.php responds instead, and its 200 marks the event as done",
					"if this script is the webhook handler, use the app's web server as the upstream")
			}
		}
	}
}

// Dial connects to an upstream, including the TLS handshake if it uses HTTPS.
func Dial(ctx context.Context, up config.Upstream) (net.Conn, error) {
	network := "tcp"
	if filepath.IsAbs(up.Address) {
		network = "unix"
	}
	if up.Scheme == "https" {
		d := tls.Dialer{Config: &tls.Config{ServerName: up.Host}}
		return d.DialContext(ctx, network, up.Address)
	}
	return (&net.Dialer{}).DialContext(ctx, network, up.Address)
}

// ping pings the upstream's address, and returns the response's header, or nil if there is no
// response. If the ping's path matches a route, it returns nil without sending anything,
// because the ping could trigger the app's webhook handler.
func ping(ctx context.Context, o Options, up config.Upstream) http.Header {
	var routes routing.Table[bool]
	for _, route := range o.Config.Routes {
		routes.Add(route.Pattern, true)
	}
	if _, taken := routes.Find(routing.Request{Method: http.MethodOptions, Target: probe.PingPath}); taken {
		return nil
	}
	client := probe.NewClient(o.Timeout)
	client.Transport = &http.Transport{
		DisableKeepAlives: true,
		DialContext:       func(ctx context.Context, _, _ string) (net.Conn, error) { return Dial(ctx, up) },
	}
	return probe.PingHeader(ctx, client, "http://"+cmp.Or(publicHost(o), up.Host, "localhost"))
}

// publicHost returns the host that senders use, or "".
func publicHost(o Options) string {
	if u, err := url.Parse(o.Public); err == nil && u.Host != "" {
		return u.Host
	}
	if o.Config.PublicURL != nil {
		return o.Config.PublicURL.Host
	}
	return ""
}

// dialReason returns a connection error's message without the addresses.
func dialReason(err error) string {
	switch {
	case errors.Is(err, context.DeadlineExceeded), os.IsTimeout(err):
		return "timed out"
	case errors.Is(err, io.EOF):
		return "the connection was closed"
	}
	if e, ok := errors.AsType[*os.SyscallError](err); ok {
		return e.Err.Error()
	}
	return err.Error()
}
