package probe

import (
	"context"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"oncegate/config"
	"oncegate/transport/routing"
)

const (
	// tick is the delay before the first round after a start or reload. It gives the process
	// time to begin receiving traffic.
	tick = time.Minute
	// retry is the delay before a round that found a problem is repeated, so that the alert
	// clears soon after the fix.
	retry = 5 * time.Minute
)

// A Monitor probes all routes every probe_interval. Its fields are set before Run and
// don't change; Report may be called at any time.
type Monitor struct {
	Config func() *config.Config // returns the current configuration
	Client *http.Client
	Log    *slog.Logger

	last atomic.Pointer[tally]
}

// A tally counts the probes of one round.
type tally map[series]int64

type series struct {
	route string
	by    Responder
}

// Run probes until ctx is cancelled.
func (m *Monitor) Run(ctx context.Context) {
	var probed *config.Config
	var due time.Time
	for {
		wait := tick
		if every := m.Config().ProbeInterval; every > 0 {
			wait = min(wait, every)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		}
		c, began := m.Config(), time.Now()
		if c == probed && began.Before(due) {
			continue
		}
		counts, healthy := m.round(ctx, c)
		if ctx.Err() != nil {
			return
		}
		m.last.Store(&counts)
		probed, due = c, began.Add(c.ProbeInterval)
		if !healthy {
			due = began.Add(min(c.ProbeInterval, retry))
		}
	}
}

func (m *Monitor) round(ctx context.Context, c *config.Config) (counts tally, healthy bool) {
	counts, healthy = tally{}, true
	for _, route := range c.Routes {
		if route.Mode == config.ModeOff || c.ProbeInterval == 0 {
			continue
		}
		for _, at := range Origins(route.Origin(c.PublicURL), c.ProbeURLs) {
			for _, r := range (Prober{m.Client, c.Namespace, route}).survey(ctx, at, common) {
				if r.By == None && !at.Public {
					r.By = Nobody // a closed port is not a bypass
				}
				counts[series{route.Name, r.By}]++
				if r.By != Oncegate && r.By != Nobody && ctx.Err() == nil {
					healthy = healthy && r.By == Unsure // Unsure triggers no alert
					m.Log.Warn("probe did not reach oncegate", "route", route.Name, "url", at.String()+r.Target, "detail", r.String())
				}
			}
		}
	}
	return counts, healthy
}

// common reports whether a URL variant is ordinary enough to probe regularly. A firewall
// would treat the other variants as an attack if they came every hour.
func common(s routing.Variant) bool {
	return s.Common && !strings.Contains(s.Target, "/.") && !strings.Contains(s.Target, "%")
}

// Report calls f with the number of probes in the last round, for every route and responder.
// All counts are zero before the first round.
func (m *Monitor) Report(f func(route, by string, n int64)) {
	var counts tally
	if last := m.last.Load(); last != nil {
		counts = *last
	}
	for _, route := range m.Config().Routes {
		for _, by := range []Responder{Oncegate, Nobody, Unsure, Other, None} {
			f(route.Name, string(by), counts[series{route.Name, by}])
		}
	}
}
