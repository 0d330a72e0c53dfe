package doctor

import (
	"bytes"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"strings"

	"oncegate/config"
)

// localRules looks for rules of nginx's that let this machine alone in. What
// comes through oncegate comes from this machine.
func (r *Report) localRules(o Options) {
	r.clientAddress(o.Config)
	if !behindHTTP(o.Config) {
		return // over FastCGI the app sees the peer itself
	}
	for _, name := range bounded(o.Nginx) {
		data, err := readSettings(name)
		if err != nil {
			continue // said already
		}
		lines := localLines(data)
		switch {
		case len(lines) == 0:
		case knowsClient(data):
			r.add("local", name, OK, "lets this machine alone in somewhere, and knows the client's address of what comes through oncegate", "")
		default:
			for _, line := range lines {
				r.add("local", fmt.Sprintf("%s:%d", name, line), Warning, "lets this machine in by its address, which everything has that comes through oncegate",
					"set_real_ip_from 127.0.0.1; and real_ip_header X-Real-IP; in that server, with the server in front setting it; or ask for a password there")
			}
		}
	}
}

// clientAddress says where nobody in front is believed, though somebody must be
// there.
func (r *Report) clientAddress(c *config.Config) {
	host, _, err := net.SplitHostPort(c.Listen)
	addr, addrErr := netip.ParseAddr(host)
	if err != nil || len(c.TrustedProxies) > 0 || !(host == "localhost" || addrErr == nil && addr.IsLoopback()) {
		return
	}
	r.add("client", c.Listen, Warning, "trusted_proxies names nobody: for what the web server in front sends, the app is told that server's address in X-Forwarded-For",
		"trusted_proxies: 127.0.0.1, and let that server set X-Forwarded-For and X-Forwarded-Proto")
}

func behindHTTP(c *config.Config) bool {
	for _, up := range append(upstreamsOf(c), c.Upstream) {
		if up.Scheme != "fcgi" && up != (config.Upstream{}) {
			return true
		}
	}
	return false
}

var (
	// nginx's allow, and comparisons with $remote_addr, geo and map included.
	allowsLocal = regexp.MustCompile(`(?:^|[\s;{])allow\s+["']?(?:127\.[0-9.]+(?:/[0-9]+)?|::1(?:/128)?|localhost)["']?\s*;`)
	asksLocal   = regexp.MustCompile(`\$(?:remote_addr|realip_remote_addr|binary_remote_addr)\b[^;{]*(?:127\.0\.0|127\\\.0|::1)`)
	geoLocal    = regexp.MustCompile(`^\s*["']?(?:127\.0\.0\.[0-9]+|127\.0\.0\.0/8|::1)["']?\s+[^\s;]+\s*;`)
	realHeader  = regexp.MustCompile(`(?m)^[^#\n]*\breal_ip_header\s+\S`)
	realFrom    = regexp.MustCompile(`(?m)^[^#\n]*\bset_real_ip_from\s+(?:127\.|::1|unix:|localhost)`)
)

// localLines returns the lines that let this machine in, at most a few.
func localLines(data []byte) (lines []int) {
	for n, line := range bytes.Split(data, []byte("\n")) {
		text, _, _ := strings.Cut(string(line), "#")
		if allowsLocal.MatchString(text) || asksLocal.MatchString(text) || geoLocal.MatchString(text) {
			lines = append(lines, n+1)
		}
		if len(lines) == 10 {
			break
		}
	}
	return lines
}

func knowsClient(data []byte) bool { return realHeader.Match(data) && realFrom.Match(data) }
