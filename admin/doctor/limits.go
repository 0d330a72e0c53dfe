package doctor

import (
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"oncegate/config"
	"oncegate/internal/strictyaml"
	"oncegate/internal/untrusted"
)

// Limits on the size and number of the configuration files that are read.
const (
	maxSettings = 1 << 20
	maxFiles    = 200
)

// limits compares app_limit with the timeouts of PHP-FPM. An app in another language may share the
// machine with a pool, so the pools apply only if the settings show that the app uses PHP, or if its
// upstream is in mayUseFPM.
func (r *Report) limits(o Options, mayUseFPM map[config.Upstream]bool) {
	var phpApps []app
	for _, a := range activeApps(o.Config) {
		usesPHP := a.upstream.Scheme == "fcgi" || a.hasAgent || o.Config.FromInit
		poolsApply := len(o.FPM) > 0 && (!o.DefaultFPM || mayUseFPM[a.upstream])
		if usesPHP || poolsApply {
			phpApps = append(phpApps, a)
			continue
		}
		r.add("app_limit", a.where, Skipped, "app_limit is "+strictyaml.FormatDuration(a.limit)+", but the app's own time limit is not known",
			"check that no request can run for longer than app_limit, or a retry could overlap it")
	}
	if phpApps == nil {
		return
	}
	pools := r.readPools(o.FPM)
	for _, a := range phpApps {
		r.poolLimits(a, pools)
	}
}

func (r *Report) readPools(files []string) (pools []Pool) {
	for _, name := range bounded(slices.Sorted(slices.Values(files))) {
		data, err := untrusted.ReadFile(name, maxSettings)
		if err != nil {
			r.add("app_limit", name, Skipped, "cannot be read: "+reason(err), "")
			continue
		}
		pools = AppendPools(pools, name, data)
	}
	return pools
}

func bounded(names []string) []string { return names[:min(len(names), maxFiles)] }

// An app is an upstream with its time limit.
type app struct {
	where    string
	upstream config.Upstream
	limit    time.Duration // the shortest app_limit of its routes
	hasAgent bool          // one of its routes uses the PHP agent
}

// activeApps returns the upstreams of all routes that are not off.
func activeApps(c *config.Config) (apps []app) {
next:
	for _, route := range c.RoutesAndQueues() {
		if route.Handling == config.HandleOff {
			continue
		}
		for i := range apps {
			if apps[i].upstream == route.Upstream {
				apps[i].limit = min(apps[i].limit, route.AppLimit)
				apps[i].hasAgent = apps[i].hasAgent || route.Agent.On()
				continue next
			}
		}
		apps = append(apps, app{route.Upstream.String(), route.Upstream, route.AppLimit, route.Agent.On()})
	}
	return apps
}

// poolLimits compares app_limit with the request timeout of the PHP-FPM pool that serves the
// app, and warns if display_errors is on. For a FastCGI upstream, it finds the pool by its
// address. For an HTTP upstream, it cannot tell which pool serves the app, so it checks
// every pool.
func (r *Report) poolLimits(a app, pools []Pool) {
	var serving []Pool
	for _, p := range pools {
		if a.upstream.Scheme != "fcgi" || p.ListensAt(a.upstream.Address) {
			serving = append(serving, p)
		}
	}
	if len(serving) == 0 {
		r.add("app_limit", a.where, Skipped, fmt.Sprintf("app_limit is %s, but no PHP-FPM pool was found to compare it with", strictyaml.FormatDuration(a.limit)),
			"pass the pool's file with --php-fpm FILE")
		return
	}
	for _, p := range serving {
		where := "pool " + p.Name
		if len(serving) > 1 {
			where += " in " + filepath.Dir(p.File) // each PHP version has a pool named www
		}
		*r = append(*r, p.CheckDisplayErrors(where)...)
		if reload := p.CheckReload(); !slices.Contains(*r, reload) {
			*r = append(*r, reload)
		}
		advice := "set app_limit: " + strictyaml.FormatDuration(AppLimitFor(p.Limit))
		if p.Limit == 0 {
			timeout := max(PoolLimitFor(a.limit), time.Minute)
			advice = fmt.Sprintf("set request_terminate_timeout = %.0f in the pool (it applies to every page), and set app_limit: %s",
				timeout.Seconds(), strictyaml.FormatDuration(AppLimitFor(timeout)))
		}
		severity := Error
		if len(serving) > 1 { // the pool may belong to another app
			severity, advice = Warning, "if this pool serves the app, "+advice
		}
		switch ends := PoolEndsWithin(p.Limit); {
		case a.limit == 0:
			r.add("app_limit", where, severity, "app_limit is 0, but PHP-FPM keeps running a request after its connection closes", advice)
		case p.Limit == 0:
			r.add("app_limit", where, Warning, fmt.Sprintf("the pool has no request_terminate_timeout, so a request may still be running when it is retried after app_limit (%s)", strictyaml.FormatDuration(a.limit)), advice)
		case ends > a.limit:
			r.add("app_limit", where, severity, fmt.Sprintf("request_terminate_timeout is %s, so a request may run for %s; that is "+
				"longer than app_limit (%s), so a retry could overlap it", strictyaml.FormatDuration(p.Limit), strictyaml.FormatDuration(ends), strictyaml.FormatDuration(a.limit)),
				advice+"; PHP-FPM can exceed its timeout by a third, and requests can wait for a free worker")
		case AppLimitFor(p.Limit) > a.limit:
			r.add("app_limit", where, Warning, fmt.Sprintf("app_limit (%s) lets a request wait for a free worker for only %s; "+
				"if the pool is busy for longer, the event can run twice", strictyaml.FormatDuration(a.limit), strictyaml.FormatDuration(a.limit-ends)), advice)
		default:
			r.add("app_limit", where, OK, fmt.Sprintf("%s; the pool ends a request after %s", strictyaml.FormatDuration(a.limit), strictyaml.FormatDuration(p.Limit)), "")
		}
	}
}
