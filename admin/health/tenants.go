package health

import (
	"oncegate/admin/display"
	"oncegate/config"
	"oncegate/telemetry/fleet"
	"oncegate/telemetry/outcome"
)

// Observed and enforced routes describe an event at two addresses in the same words.
const (
	otherURLCause = "the same event had already arrived at another host or path"
	otherURLFix   = "If each site or tenant needs its copy, give each a route with its own `host` or `path`, or use `run: turns` if tenants come and go. " +
		"If one copy is enough, set `scope_shared: true`."
)

// skipped warns that an enforced route replayed a response to an address at which the event never
// ran. The copy may be a true duplicate, as during a change of domain, so this is not a failure.
func (f *Facts) skipped(r *config.Route) []Problem {
	found := f.Signals[r.Name].Trials[outcome.TrialSkipped]
	sinceLast := f.Now.Sub(found.Last())
	if sinceLast > fleet.TrialPeriod {
		return nil
	}
	p := Problem{Kind: KindNotReady, Subject: "addresses", Warning: true, Notify: sinceLast < warningPeriod, Count: found.Count}
	p.Reason = "The app missed " + display.Count(found.Count, "delivery", "deliveries") + ", because " + otherURLCause + "."
	p.NextStep = "Save the events that `oncegate status` lists, because changing the route clears this warning. " +
		"oncegate's log has all of them, as `event was skipped at another address`. " + otherURLFix +
		" Once a tenant has its route, resend each event from the provider, only to the address that was skipped. " +
		"If that address still has the scope " + r.Scope + ", first run " +
		"`oncegate events retry KEY --scope " + r.Scope + " --next-delivery --reason tenant` when the event is done."
	for _, e := range found.Examples {
		p.Examples = append(p.Examples, display.UTC(e.At)+", "+e.Key+" "+e.Detail)
	}
	return []Problem{p}
}
