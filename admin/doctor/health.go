package doctor

import (
	"cmp"
	"context"
	"slices"
	"time"

	"oncegate/admin/health"
	"oncegate/telemetry/fleet"
)

// health reports the state and the problems of each route, as `oncegate status` does. probeFailed
// has an entry for each route that doctor has just probed, which is true if the probes found
// an error. For those routes, health ignores the older probe results in the store.
func (r *Report) health(ctx context.Context, o Options, probeFailed map[string]bool) {
	facts := &health.Facts{Now: time.Now(), Config: o.Config}
	if o.Service != nil && slices.ContainsFunc(*r, func(f Finding) bool { return f.What == "store" && f.Verdict == OK }) {
		facts = health.Gather(ctx, o.Service)
	}
	running := slices.ContainsFunc(facts.Replicas, func(r fleet.Replica) bool { return r.State == fleet.ReplicaUp })
	if !running {
		// People also run doctor before they start oncegate, so having no running replica is
		// not an error. Add a made-up replica, or Evaluate would report every route as
		// failing.
		r.add("service", "-", Skipped, "no running oncegate was found, so nothing is protected at the moment", "")
		facts.Replicas = append(facts.Replicas, fleet.Replica{State: fleet.ReplicaUp})
	}
	for name := range probeFailed {
		if s, ok := facts.Signals[name]; ok {
			s.Bypass = fleet.Check{}
			s.Headers.Error = ""
			s.PublicURL = fleet.Check{}
			facts.Signals[name] = s
		}
	}
	report := health.Evaluate(facts)
	report.Add(o.Site...)
	for _, route := range report.Routes {
		verdict := OK
		switch {
		case route.State == health.Off, route.State == health.Observing:
			verdict = Warning
		case route.State == health.Failing, probeFailed[route.Name], !running:
			continue // another finding describes what is wrong, so omit the route's state
		case route.State == health.Unconfirmed:
			verdict = Skipped
		}
		r.add(string(route.Type), route.Name, verdict, route.State.Label()+": "+route.Reason, route.NextStep)
	}
	for _, p := range report.AllProblems() {
		verdict := Error
		if p.Warning {
			verdict = Warning
		}
		r.add(string(p.Kind), cmp.Or(p.Route, "-"), verdict, p.Reason, p.Advice())
	}
}
