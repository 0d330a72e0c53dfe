package configfile

import (
	"net"
	"net/netip"
	"net/url"
	"path"
	"strconv"
	"strings"
	"time"

	"oncegate/config"
)

const upstreamForms = "must be http://host:port, https://host:port, http+unix:/path/to.sock, " +
	"fcgi://host:port?root=/app/public or fcgi+unix:/path/to.sock?root=/app/public, with no other path, " +
	"credentials or query"

// upstream parses an upstream URL.
func (l *loader) upstream(field, text string) config.Upstream {
	var up config.Upstream
	scheme, rest, _ := strings.Cut(text, ":")
	ok := false
	switch scheme {
	case "http", "https":
		ok = parseTCPUpstream(&up, text, "")
	case "http+unix":
		ok = parseSocketUpstream(&up, "unix", rest)
	case "fcgi":
		ok = parseTCPUpstream(&up, text, "9000") && up.Root != ""
	case "fcgi+unix":
		ok = parseSocketUpstream(&up, "fcgi", rest) && up.Root != ""
	}
	if !ok {
		l.errorf(field, upstreamForms)
	}
	if up.Scheme != "fcgi" {
		up.IdleTimeout = upstreamIdleTimeout
		up.Bind = l.bindAddress(field, up.Host)
	}
	if own := l.ownListener(&up); own != "" {
		l.errorf(field, "is oncegate's own %s address, so requests would loop; set it to the app's address", own)
	}
	return up
}

// bindAddress returns the address from which to connect to an HTTP upstream on host, or the zero
// address if upstream_bind does not apply.
func (l *loader) bindAddress(field, host string) netip.Addr {
	if l.top.UpstreamBind == nil || !IsLoopback(host) {
		return netip.Addr{}
	}
	bind, err := netip.ParseAddr(*l.top.UpstreamBind)
	if err != nil {
		l.errorf("upstream_bind", "must be one of this host's IP addresses, such as 10.1.2.3")
	} else if to, err := netip.ParseAddr(host); err == nil && to.Is4() != bind.Is4() {
		l.warn(field, "uses another IP version than upstream_bind, so every visitor looks local to the app; use the host localhost")
	}
	return bind
}

// upstreamIdleTimeout is how long an idle connection to the app stays open. It is shorter
// than common keep-alive timeouts (5s for Apache and Node.js, 75s for nginx), so that
// oncegate closes idle connections first.
const upstreamIdleTimeout = 4 * time.Second

// ownListener returns the name of oncegate's listener that up points to, or "" if there is
// none. It does not resolve host names.
func (l *loader) ownListener(up *config.Upstream) string {
	own := []struct{ field, address string }{
		{"listen", value(l.top.Listen)}, {"health", value(l.top.Health)}, {"admin", value(l.top.Admin)},
	}
	for _, at := range own {
		host, port, err := net.SplitHostPort(at.address)
		if err != nil || up.Host == "" || net.JoinHostPort(up.Host, port) != up.Address {
			continue
		}
		listensLocally := wildcard(host) || host == "localhost"
		viaLoopback := IsLoopback(up.Host) && listensLocally
		viaLocalhost := up.Host == "localhost" && IsLoopback(host)
		if host == up.Host || viaLoopback || viaLocalhost {
			return at.field
		}
	}
	return ""
}

// IsLoopback reports whether host is "localhost" or a loopback IP address. It does not
// resolve names.
func IsLoopback(host string) bool {
	if host == "localhost" {
		return true
	}
	ip, err := netip.ParseAddr(host)
	return err == nil && ip.Unmap().IsLoopback()
}

// parseTCPUpstream fills in up from a URL with a host, and reports whether the URL is valid. port
// applies if neither the URL nor its scheme gives one.
func parseTCPUpstream(up *config.Upstream, text, port string) bool {
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" || u.User != nil || u.Fragment != "" {
		return false
	}
	if u.Path != "" && u.Path != "/" {
		return false
	}
	switch {
	case u.Port() != "":
		port = u.Port()
	case u.Scheme == "https":
		port = "443"
	case u.Scheme == "http":
		port = "80"
	}
	if !validPort(port) || port == "0" {
		return false
	}
	up.Scheme = u.Scheme
	up.Host = u.Hostname()
	up.Address = net.JoinHostPort(u.Hostname(), port)
	return parseUpstreamQuery(up, u.RawQuery)
}

// parseSocketUpstream is like parseTCPUpstream for a Unix socket. rest follows the URL's scheme.
func parseSocketUpstream(up *config.Upstream, scheme, rest string) bool {
	raw, query, _ := strings.Cut(rest, "?")
	socket, err := url.PathUnescape(strings.TrimPrefix(raw, "//"))
	if err != nil || !absolute(socket) {
		return false
	}
	up.Scheme = scheme
	up.Address = socket
	return parseUpstreamQuery(up, query)
}

// parseUpstreamQuery parses the upstream's query and reports whether it is valid. The only parameter
// allowed is root, for FastCGI.
func parseUpstreamQuery(up *config.Upstream, raw string) bool {
	if raw == "" {
		return true
	}
	values, err := url.ParseQuery(raw)
	root := values["root"]
	if err != nil || up.Scheme != "fcgi" || len(values) != 1 || len(root) != 1 || !absolute(root[0]) {
		return false
	}
	up.Root = path.Clean(root[0])
	return true
}

// absolute reports whether p is an absolute path other than / and contains no NUL byte.
func absolute(p string) bool { return len(p) > 1 && p[0] == '/' && !strings.ContainsRune(p, 0) }

func validPort(text string) bool {
	n, err := strconv.ParseUint(text, 10, 16)
	return err == nil && strconv.FormatUint(n, 10) == text
}

// checkListeners checks that the listen addresses are valid and distinct.
func (l *loader) checkListeners(c *config.Config) {
	seen := map[string]string{} // port → field
	hosts := map[string]string{}
	for _, at := range []struct{ field, address string }{{"listen", c.Listen}, {"health", c.Health}, {"admin", c.Admin}} {
		host, port, err := net.SplitHostPort(at.address)
		if err != nil || !validPort(port) {
			l.errorf(at.field, "must be an address to listen on, such as 127.0.0.1:8080 or :8080")
			continue
		}
		other, taken := seen[port]
		hostsOverlap := host == hosts[other] || wildcard(host) || wildcard(hosts[other])
		if taken && port != "0" && hostsOverlap {
			l.errorf(at.field, "is the same address as %s; choose another port", other)
			continue
		}
		seen[port], hosts[at.field] = at.field, host
	}
}

func wildcard(host string) bool { return host == "" || host == "0.0.0.0" || host == "::" }
