package health

import (
	"fmt"
	"time"

	"oncegate/admin/display"
	"oncegate/config"
	"oncegate/telemetry/fleet"
)

// floodPeriod is how long a route counts as taking turns after an event has exceeded
// max_daily_events.
const floodPeriod = 5 * time.Minute

// addTurns describes a route whose requests only take turns, either always or because it has
// reached max_daily_events. Anyone can cause its warnings, so only reaching the limit is notified.
func (f *Facts) addTurns(route *Route, r *config.Route, s *fleet.Signals) {
	runsEveryRequest := !r.UsesKeys()
	switch {
	case runsEveryRequest && route.State == Protected:
		route.State = TakingTurns
		route.Reason = "Requests take turns. Duplicates still reach the app, which must verify each request and skip work that is done."
		if r.Verifier != nil {
			route.Reason = "Verified requests take turns. Duplicates still reach the app, which must skip work that is done."
		}
	case r.Run == config.RunTurns && route.State == Unconfirmed:
		route.Reason = "Requests are set to take turns, but the app has not accepted one from the provider yet."
	case runsEveryRequest && route.State == Observing && r.Handling == config.HandleObserve:
		route.Reason = "The mode is observe, so requests do not take turns yet."
		if route.ReadyToEnforce {
			route.Reason += " The route is ready to enforce."
		}
	case route.State == Protected && f.Now.Sub(s.OverQuota.Last) < floodPeriod:
		route.State = TakingTurns
		route.Reason = "The route has reached max_daily_events, so the duplicates of most new events reach the app."
	case route.State == Protected && s.OverQuota.Active(f.Now):
		route.Reason = "Duplicates are stopped, except for the events beyond max_daily_events."
	}

	warn := func(t *fleet.Tally, what string, p Problem) {
		if !t.Active(f.Now) {
			return
		}
		p.Warning = true
		p.Count = t.Count
		p.Since = &t.First
		p.Reason = fmt.Sprintf("%s %s since %s.", display.Count(t.Count, "request", "requests"), what, display.UTC(t.First))
		route.Problems = append(route.Problems, p)
	}
	warn(&s.MissedTurns, "ran without a turn ("+s.MissedTurns.Detail+")", Problem{
		Kind:     KindUnlocked,
		NextStep: "Check the app for duplicate effects. Search oncegate's log for `missed_turn` to find each cause.",
	})
	warn(&s.OverQuota, "exceeded max_daily_events and only took turns", Problem{
		Kind: KindUnclaimed, Notify: true,
		NextStep: "Their duplicates reach the app. If the requests are genuine, raise `max_daily_events`. Otherwise limit the path's request rate in your web server. " +
			"Also resolve any unknown events, because too many of them stop all new claims.",
	})
	warn(&s.TooLarge, "exceeded 32 KiB and only took turns", Problem{
		Kind:     KindUnclaimed,
		NextStep: "If the provider sends such large requests, their duplicates reach the app unless you set `max_daily_events: 0`. Otherwise they came from a stranger.",
	})
}
