package doctor

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"oncegate/config"
	"oncegate/internal/fpmconf"
)

// maxSettings bounds a file of settings that is read, and maxFiles their number.
const (
	maxSettings = 1 << 20
	maxFiles    = 200
)

// limits holds app_limit against what PHP-FPM and nginx say.
func (r *Report) limits(o Options) {
	var pools []fpmconf.Pool
	for _, name := range bounded(slices.Sorted(slices.Values(o.FPM))) {
		data, err := readSettings(name)
		if err != nil {
			r.add("app_limit", name, Skipped, "can't be read: "+reason(err), "")
			continue
		}
		pools = fpmconf.Append(pools, name, data)
	}
	for _, up := range limited(o.Config) {
		r.poolLimits(up, pools)
	}
	for _, name := range bounded(o.Nginx) {
		r.nginxLimits(name, o.Config)
	}
}

func bounded(names []string) []string { return names[:min(len(names), maxFiles)] }

// An app is one upstream with the limits that hold for it.
type app struct {
	where    string
	upstream config.Upstream
	limit    time.Duration // the shortest app_limit of its routes
}

// limited lists the apps of routes that claim.
func limited(c *config.Config) (apps []app) {
next:
	for _, route := range c.RoutesAndQueues() {
		if route.Mode == config.ModeOff {
			continue
		}
		for i := range apps {
			if apps[i].upstream == route.Upstream {
				apps[i].limit = min(apps[i].limit, route.AppLimit)
				continue next
			}
		}
		apps = append(apps, app{route.Upstream.String(), route.Upstream, route.AppLimit})
	}
	return apps
}

// poolLimits judges the pools that may serve an app: the one at its socket, or
// all, where a web server stands between.
func (r *Report) poolLimits(a app, pools []fpmconf.Pool) {
	var serving []fpmconf.Pool
	for _, p := range pools {
		if a.upstream.Scheme != "fcgi" || p.ListensAt(a.upstream.Address) {
			serving = append(serving, p)
		}
	}
	if len(serving) == 0 {
		r.add("app_limit", a.where, Skipped, fmt.Sprintf("app_limit is %s; no PHP-FPM pool was found to hold it against", text(a.limit)),
			"name its file: --php-fpm FILE")
		return
	}
	for _, p := range serving {
		where := "pool " + p.Name
		if p.DisplaysErrors(readSettings) {
			r.add("php", where, Warning, "display_errors is on: PHP answers a fatal error with 200, and the event counts as done",
				"set php_admin_flag[display_errors] = off in the pool, before any other line about it")
		}
		grave := Fault
		if len(serving) > 1 {
			grave = Warning // it may be another app's
		}
		switch ends := fpmconf.EndsWithin(p.Limit); {
		case a.limit == 0:
			r.add("app_limit", where, grave, "app_limit is 0, but PHP-FPM goes on when the connection is gone", "set app_limit to the pool's request_terminate_timeout and a third")
		case p.Limit == 0:
			r.add("app_limit", where, Warning, fmt.Sprintf("the pool has no request_terminate_timeout: a request may work for longer than app_limit (%s), and be run again beside itself", text(a.limit)),
				fmt.Sprintf("set request_terminate_timeout = %d in the pool", int(fpmconf.LimitFor(a.limit).Seconds())))
		case ends > a.limit:
			r.add("app_limit", where, grave, fmt.Sprintf("request_terminate_timeout is %s, so a request may work for %s, longer than app_limit (%s): an event could be run again while it runs", text(p.Limit), text(ends), text(a.limit)),
				"set app_limit: "+text(ends)+"; PHP-FPM ends a request up to a third late")
		default:
			r.add("app_limit", where, OK, fmt.Sprintf("%s; the pool ends a request after %s", text(a.limit), text(p.Limit)), "")
		}
	}
}

// nginxTime is a directive of nginx's with a time that matters here.
var nginxTime = regexp.MustCompile(`(?m)^[^#\n]*?\b((?:fastcgi|proxy)_read_timeout)\s+([0-9]+)(ms|s|m|h|d)?\s*;`)

// nginxLimits judges how long nginx waits for an answer, on either side of
// oncegate.
func (r *Report) nginxLimits(name string, c *config.Config) {
	data, err := readSettings(name)
	if err != nil {
		r.add("app_limit", name, Skipped, "can't be read: "+reason(err), "")
		return
	}
	r.nginxPast(name, data)
	longest := time.Duration(0)
	for _, a := range limited(c) {
		longest = max(longest, a.limit)
	}
	found := nginxTime.FindAllSubmatch(data, maxFiles)
	if len(found) == 0 {
		r.add("app_limit", name, Skipped, "says neither fastcgi_read_timeout nor proxy_read_timeout; nginx's own value is 60s", "")
	}
	for _, m := range found {
		limit := timeOf(string(m[2]), string(m[3]))
		directive := string(m[1])
		if limit < longest {
			r.add("app_limit", name, Warning, fmt.Sprintf("%s is %s, shorter than app_limit (%s): an answer that takes longer is lost, and the event counts as unknown", directive, text(limit), text(longest)),
				fmt.Sprintf("set %s to %ds", directive, int(longest.Seconds())))
			continue
		}
		r.add("app_limit", name, OK, fmt.Sprintf("%s is %s", directive, text(limit)), "")
	}
}

// nginxOther is what has nginx try another server where one gave it no answer.
var nginxOther = regexp.MustCompile(`(?m)^[^#\n]*?\b(server\s[^;#\n]*\bbackup\b|error_page\s[^;#\n]*\b50[0-4]\b[^;#\n]*\s(?:@|/\S*\.php))[^;\n]*;`)

// nginxPast warns of ways past oncegate that a sender can have nginx take: by a
// request that is cut off, or while all places are taken.
func (r *Report) nginxPast(name string, data []byte) {
	if m := nginxOther.FindSubmatch(data); m != nil {
		directive, _, _ := strings.Cut(string(m[1]), " ")
		if directive == "server" {
			directive = "backup"
		}
		r.add("nginx", name, Warning, directive+" takes another way when oncegate gives no answer, which a sender can bring about: its request reaches the app without having been verified",
			"take it out, unless that way leads to another oncegate; docs/guides/manual-setup.md says how to lead nginx past it by hand")
	}
}

func timeOf(number, unit string) time.Duration {
	n, err := strconv.ParseInt(number, 10, 31)
	if err != nil {
		n = 1<<31 - 1
	}
	return time.Duration(n) * map[string]time.Duration{
		"ms": time.Millisecond, "": time.Second, "s": time.Second, "m": time.Minute, "h": time.Hour, "d": 24 * time.Hour,
	}[unit]
}

var errTooLong = errors.New("is too large to be a file of settings")

func readSettings(name string) ([]byte, error) {
	f, err := os.Open(filepath.Clean(name))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil || !info.Mode().IsRegular() {
		return nil, errors.Join(err, errors.New("is no regular file"))
	}
	data, err := io.ReadAll(io.LimitReader(f, maxSettings+1))
	if err == nil && len(data) > maxSettings {
		err = errTooLong
	}
	return data, err
}
