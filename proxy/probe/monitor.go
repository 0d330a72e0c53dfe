package probe

import (
	"context"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"time"

	"oncegate/config"
	"oncegate/internal/sleep"
	"oncegate/transport/routing"
)

// tick is the time between probes of each route's exact public URL. While probes find a
// problem, the URL variants are probed this often too. The first probe also waits for one tick,
// which gives the process time to begin receiving traffic.
const tick = time.Minute

// A Monitor probes each route's exact public URL every minute, and common variants of that URL
// every probe_interval. Its fields must not change after Run is called.
type Monitor struct {
	Config func() *config.Config // returns the current configuration
	Client *http.Client
	Log    *slog.Logger
	// SharesStore, if set, reports whether the replica with the given ID uses this process's store.
	SharesStore func(ctx context.Context, replica string) bool
	// Probed, if set, is called after a route's URL variants have been probed.
	Probed func(route string, found Findings)
	// Reached, if set, is called when a probe between those rounds reaches oncegate.
	Reached func(route string)
}

// Findings are the results of probing one route. Each string is empty if no probe found that
// problem.
type Findings struct {
	Reached      bool   // the probe of the exact public URL reached oncegate
	Unreachable  string // why that probe got no response, or only a redirect
	SiteResponds bool   // that probe timed out or got a gateway error, but another path of the site responded
	Stripped     string // the signature headers which that probe lost on the way
	Blocked      string // the first probe of the route's own path that a firewall rejected
	Bypass       string // the first probe that bypassed oncegate
	Stranger     string // the ID of a replica at the public address that uses another store
}

func (f Findings) healthy() bool { return f == Findings{Reached: f.Reached} }

// Run probes until ctx is cancelled.
func (m *Monitor) Run(ctx context.Context) {
	var probed *config.Config
	var due time.Time
	for {
		wait := tick
		if every := m.Config().ProbeInterval; every > 0 {
			wait = min(wait, every)
		}
		if !sleep.For(ctx, wait) {
			return
		}
		c, began := m.Config(), time.Now()
		if c == probed && began.Before(due) && m.ownURLsWork(ctx, c) {
			continue
		}
		healthy := m.round(ctx, c)
		if ctx.Err() != nil {
			return
		}
		probed, due = c, began.Add(c.ProbeInterval)
		if !healthy {
			due = began
		}
	}
}

// probedRoutes returns the routes to probe. A route that is off does not respond to probes.
func probedRoutes(c *config.Config) []*config.Route {
	return slices.DeleteFunc(slices.Clone(c.Routes), func(r *config.Route) bool { return r.Handling == config.HandleOff || c.ProbeInterval == 0 })
}

// ownURLsWork sends one probe to each route's public URL, and reports whether all of them
// arrived intact at a replica that uses this store.
func (m *Monitor) ownURLsWork(ctx context.Context, c *config.Config) bool {
	noVariants := func(routing.Variant) bool { return false }
	for _, route := range probedRoutes(c) {
		public := route.Origin(c.PublicURL)
		if public == nil {
			continue
		}
		for _, r := range (Prober{m.Client, c.Namespace, route}).survey(ctx, Origin{public, true}, noVariants) {
			if r.By != Oncegate || len(r.Stripped) > 0 || m.isStranger(ctx, r.Replica) {
				return false
			}
			if m.Reached != nil {
				m.Reached(route.Name)
			}
		}
	}
	return true
}

func (m *Monitor) isStranger(ctx context.Context, replica string) bool {
	return replica != "" && m.SharesStore != nil && !m.SharesStore(ctx, replica)
}

func (m *Monitor) round(ctx context.Context, c *config.Config) (healthy bool) {
	healthy = true
	for _, route := range probedRoutes(c) {
		origins := Origins(route.Origin(c.PublicURL), c.ProbeURLs)
		found := m.probeRoute(ctx, Prober{m.Client, c.Namespace, route}, origins)
		healthy = healthy && found.healthy()
		if m.Probed != nil && len(origins) > 0 && ctx.Err() == nil {
			m.Probed(route.Name, found)
		}
	}
	return healthy
}

// probeRoute probes one route's common URL variants.
func (m *Monitor) probeRoute(ctx context.Context, p Prober, origins []Origin) (found Findings) {
	for _, at := range origins {
		for i, r := range p.survey(ctx, at, common) {
			if at.Public && i == 0 {
				found.Reached = r.By == Oncegate
				found.SiteResponds = r.SiteResponds
				found.Stripped = strings.Join(r.Stripped, ", ")
			}
			if at.Public && m.isStranger(ctx, r.Replica) {
				found.Stranger = r.Replica
			}
			if r.By == NoResponse && !at.Public {
				r.By = NoHandler // a closed port is not a bypass
			}
			if r.By == Oncegate || r.By == NoHandler || ctx.Err() != nil {
				continue
			}
			url := at.String() + r.Target
			m.Log.Warn("probe did not reach oncegate", "route", p.Route.Name, "url", url, "detail", r.String())
			switch {
			case r.By == Other && found.Bypass == "":
				found.Bypass = url + ": " + r.String()
			case r.By == Blocked && i == 0 && found.Blocked == "":
				found.Blocked = url + ": " + r.String()
			case r.By == NoResponse && i == 0:
				found.Unreachable = url + ": " + r.String()
			}
		}
	}
	return found
}

// common reports whether a URL variant is ordinary enough to probe regularly. A firewall
// would treat the other variants as an attack if they came every hour.
func common(v routing.Variant) bool {
	return v.Common && !strings.Contains(v.Target, "/.") && !strings.Contains(v.Target, "%")
}
