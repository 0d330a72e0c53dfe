package setup

import (
	"strings"

	"oncegate/admin/doctor"
	"oncegate/config"
)

// noteBodySelectors warns about the routes that a request can avoid by naming the handler in its
// body, where PHP apps also look.
func (p *Plan) noteBodySelectors() error {
	for _, route := range p.Config.Routes {
		if route.Verifier != nil && route.Pattern.SelectsByQuery() {
			p.note(doctor.Warning, "nginx", route.Pattern.String(), "a request that selects this handler in its body bypasses oncegate, because nginx cannot see that",
				"providers never do this, but a forger can, so the app must keep verifying signatures")
		}
	}
	return nil
}

// Limits returns one paragraph for each way in which enforcing the plan's routes can surprise the
// app's owner.
func (p *Plan) Limits() (limits []string) {
	namesOf := func(f func(*config.Route) bool) (names []string) {
		for _, r := range p.Config.Routes {
			if r.Handling != config.HandleOff && f(r) {
				names = append(names, r.Name)
			}
		}
		return names
	}
	some := func(f func(*config.Route) bool) bool { return namesOf(f) != nil }
	if names := namesOf(blocksResend); names != nil {
		limits = append(limits, "Once you enforce "+strings.Join(names, " or ")+", the provider's Resend button no longer runs a finished event again. "+
			"`oncegate status` lists such late duplicates, and how to run one again. That repeats all of its work, so check the order first.")
	}
	if some(func(r *config.Route) bool { return r.Ordering != nil && !r.OneAtATime }) {
		limits = append(limits, "A lock makes the events about one order run one at a time. If a handler sleeps or waits for another "+
			"webhook, that webhook can no longer overtake it, and work can be lost. Remove the lock from such a route.")
	}
	if some(func(r *config.Route) bool { return r.Run == config.RunTurns }) {
		limits = append(limits, "On a route that only takes turns, the app must keep verifying, and every duplicate reaches it. "+
			"That helps an app that ignores a later copy of a payment, but a refund or a mail can still repeat.")
	}
	return limits
}

// blocksResend reports whether the provider may have a Resend button whose deliveries the route
// would treat as duplicates.
func blocksResend(r *config.Route) bool {
	hasNoResend := r.Preset != nil && r.Preset.StableResend == "none"
	return r.UsesKeys() && !hasNoResend && !r.ResendRunsAgain()
}
