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
	"strings"

	"oncegate/config"
	"oncegate/proxy/probe"
	"oncegate/transport/routing"
)

// upstreams sees whether the apps can be reached, and don't lead back here.
func (r *Report) upstreams(ctx context.Context, o Options) {
	seen := map[config.Upstream]bool{{}: true} // none at the top level
	for _, up := range append([]config.Upstream{o.Config.Upstream}, upstreamsOf(o.Config)...) {
		if !seen[up] {
			seen[up] = true
			r.upstream(ctx, o, up)
		}
	}
}

func upstreamsOf(c *config.Config) (ups []config.Upstream) {
	for _, route := range c.RoutesAndQueues() {
		ups = append(ups, route.Upstream)
	}
	return ups
}

func (r *Report) upstream(ctx context.Context, o Options, up config.Upstream) {
	where := up.String()
	ctx, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	conn, err := dialUpstream(ctx, up)
	if err != nil {
		r.add("upstream", where, Fault, "can't be reached: "+dialReason(err), "start the app, or put upstream right")
		return
	}
	conn.Close()
	if up.Scheme == "fcgi" {
		script := filepath.Join(up.Root, "index.php")
		if _, err := os.Stat(script); err != nil {
			r.add("upstream", where, Warning, "accepts connections, but "+script+" can't be looked at: "+reason(err),
				"PHP-FPM must find it there; see whether root is the folder that holds index.php")
			return
		}
		r.add("upstream", where, OK, "accepts connections, and index.php is there", "")
		r.scripts(o.Config, up)
		return
	}
	if leadsBack(ctx, o, up) {
		r.add("upstream", where, Fault, "leads back to oncegate: each delivery would go round for ever", "name the address at which the app alone answers")
		return
	}
	r.add("upstream", where, OK, "accepts connections", "")
}

// scripts warns of those that a web server would run for a route's path, and FastCGI does not.
func (r *Report) scripts(c *config.Config, up config.Upstream) {
	for _, route := range c.RoutesAndQueues() {
		p, _, _ := strings.Cut(route.Path, "?")
		if route.Upstream != up || p == "/" {
			continue
		}
		at := filepath.Join(up.Root, p)
		for _, pattern := range []string{at + ".php", at + "/*.php"} {
			if found, _ := filepath.Glob(pattern); len(found) > 0 { // a bad pattern finds none
				r.add("upstream", "route "+route.Name, Warning, found[0]+" never runs: over fcgi root's index.php answers in its place, and its 200 makes an event done",
					"if that is the handler, make the app's web server the upstream")
			}
		}
	}
}

func dialUpstream(ctx context.Context, up config.Upstream) (net.Conn, error) {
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

// leadsBack pings the upstream. It asks for no route: a handler may take any method.
func leadsBack(ctx context.Context, o Options, up config.Upstream) bool {
	var routes routing.Table[bool]
	for _, route := range o.Config.Routes {
		routes.Add(route.Pattern, true)
	}
	if _, taken := routes.Find(routing.Request{Method: http.MethodOptions, Target: probe.PingPath}); taken {
		return false
	}
	client := probe.NewClient(o.Timeout)
	client.Transport = &http.Transport{
		DisableKeepAlives: true,
		DialContext:       func(ctx context.Context, _, _ string) (net.Conn, error) { return dialUpstream(ctx, up) },
	}
	return probe.Ping(ctx, client, "http://"+cmp.Or(publicHost(o), up.Host, "localhost"))
}

// publicHost is the host that the sender was told, if that is known.
func publicHost(o Options) string {
	if u, err := url.Parse(o.Public); err == nil && u.Host != "" {
		return u.Host
	}
	if o.Config.PublicURL != nil {
		return o.Config.PublicURL.Host
	}
	return ""
}

// dialReason says why there was no connection, without the addresses.
func dialReason(err error) string {
	switch {
	case errors.Is(err, context.DeadlineExceeded), os.IsTimeout(err):
		return "no answer in time"
	case errors.Is(err, io.EOF):
		return "the connection was closed"
	}
	if e, ok := errors.AsType[*os.SyscallError](err); ok {
		return e.Err.Error()
	}
	return err.Error()
}
