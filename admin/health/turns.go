package health

import (
	"fmt"

	"oncegate/admin/display"
	"oncegate/config"
	"oncegate/telemetry/fleet"
)

// addTurns describes a route whose requests only take turns, either always or because it has
// reached max_daily_events. Anyone can cause its warnings, so they are not notified.
func (f *Facts) addTurns(h *Route, r *config.Route, s *fleet.Signals) {
	switch {
	case r.TakesTurns && h.State == Protected:
		h.State = TakingTurns
		h.Reason = "Requests take turns. Duplicates still reach the app, which must verify each request and skip work that is done."
	case r.TakesTurns && h.State == Unconfirmed:
		h.Reason = "Requests are set to take turns, but the app has not accepted one from the provider yet."
	case r.TakesTurns && h.State == Observing && r.Mode == config.ModeObserve:
		h.Reason = "The mode is observe, so requests do not take turns yet."
		if h.ReadyToEnforce {
			h.Reason += " The route is ready to enforce."
		}
	case h.State == Protected && s.OverQuota.Active(f.Now):
		h.Reason = "Duplicates are stopped, except for the events beyond `max_daily_events`."
	}

	warn := func(kind Kind, t *fleet.Tally, what, nextStep string) {
		if t.Active(f.Now) {
			reason := fmt.Sprintf("%s %s since %s.", display.Count(t.Count, "request", "requests"), what, display.UTC(t.First))
			h.Problems = append(h.Problems, Problem{Kind: kind, Warning: true, Count: t.Count, Since: &t.First, Reason: reason, NextStep: nextStep})
		}
	}
	warn(KindUnlocked, &s.MissedTurns, "ran without a turn ("+s.MissedTurns.Detail+")",
		"Check the app for duplicate effects. Search oncegate's log for `missed_turn` to find each cause.")
	warn(KindUnclaimed, &s.OverQuota, "exceeded `max_daily_events` and only took turns",
		"Their duplicates reach the app. If the requests are genuine, raise `max_daily_events`. Otherwise limit the path's request rate in your web server. "+
			"Also resolve any unknown events, because too many of them use up each day's limit.")
}
