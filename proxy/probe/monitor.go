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
	// tick is how long after the start the first round is, when the process has had time
	// to get traffic, and how soon after a reload the next.
	tick = time.Minute
	// retry is how soon a round that found something is repeated, so that an alert ends
	// soon after its cause.
	retry = 5 * time.Minute
)

// A Monitor probes all routes every probe_interval. Its fields are set before Run and
// don't change; Report may be called at any time.
type Monitor struct {
	Config func() *config.Config // the one that stands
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

// Run probes until ctx is over.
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
		counts, well := m.round(ctx, c)
		if ctx.Err() != nil {
			return
		}
		m.last.Store(&counts)
		probed, due = c, began.Add(c.ProbeInterval)
		if !well {
			due = began.Add(min(c.ProbeInterval, retry))
		}
	}
}

func (m *Monitor) round(ctx context.Context, c *config.Config) (counts tally, well bool) {
	counts, well = tally{}, true
	for _, route := range c.Routes {
		if route.Mode == config.ModeOff || c.ProbeInterval == 0 {
			continue
		}
		for _, at := range Origins(c.PublicURL, c.ProbeURLs) {
			for _, r := range (Prober{m.Client, c.Namespace, route}).survey(ctx, at, common) {
				if r.By == None && !at.Public {
					r.By = Nobody // a closed port is no way round
				}
				counts[series{route.Name, r.By}]++
				if r.By != Oncegate && r.By != Nobody && ctx.Err() == nil {
					well = well && r.By == Unsure // which sets off no alert
					m.Log.Warn("a probe did not come to oncegate", "route", route.Name, "url", at.String()+r.Target, "detail", r.String())
				}
			}
		}
	}
	return counts, well
}

// common leaves out the spellings that a firewall would take for an attack, if they
// came every hour.
func common(s routing.Spelling) bool {
	return s.Sure && !strings.Contains(s.Target, "/.") && !strings.Contains(s.Target, "%")
}

// Report calls f with how many probes of the last round each responder answered, for
// every route: all zero where there was none.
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
