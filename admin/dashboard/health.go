package dashboard

import (
	"cmp"
	"slices"
	"strings"

	"oncegate/admin/display"
	"oncegate/admin/health"
)

// A healthTable is the template data for the list of routes with their states.
type healthTable struct {
	*health.Report
	Traffic map[string]*traffic // by route; nil if the store is unavailable
}

// InOutage reports whether route is failing because of a problem that affects all routes, such
// as a store outage. The table describes such a problem in a row of its own, instead of
// repeating it for each route.
func (t healthTable) InOutage(route health.Route) bool {
	return slices.ContainsFunc(t.Problems, func(p health.Problem) bool { return p.Route == "" && p.Reason == route.Reason })
}

// toneOf returns the CSS class of the overview's headline. It is "good" only if there are
// routes, all of them are protected, and there is no warning.
func toneOf(r *health.Report) string {
	unprotected := func(route health.Route) bool { return route.State != health.Protected }
	switch {
	case r.NeedsAttention:
		return "bad"
	case len(r.Routes) == 0, len(r.AllProblems()) > 0, slices.ContainsFunc(r.Routes, unprotected):
		return "info"
	}
	return "good"
}

// problemLink returns a link to the screen with the details of p, or nil if there is none.
func problemLink(p health.Problem) *navLink {
	switch p.Kind {
	case health.KindHeld, health.KindDead:
		return &navLink{Label: "Review events", Path: p.Page}
	case health.KindException, health.KindSwallowed, health.KindMismatch, health.KindUnlocked:
		if p.Page != "" { // a request that only takes turns is not an event
			return &navLink{Label: "View the latest event", Path: p.Page}
		}
	case health.KindReruns, health.KindRetries, health.KindErrors:
		if p.Page != "" { // otherwise each of its groups has a link
			return &navLink{Label: "View events", Path: p.Page}
		}
	case health.KindLost:
		return &navLink{Label: "View deliveries", Path: link("/rejected", "route", p.Route, "problem", string(p.Kind))}
	case health.KindRejected:
		return &navLink{Label: "View rejections", Path: link("/rejected", "route", p.Route, "problem", string(p.Kind))}
	case health.KindSignatures, health.KindUnverified:
		return &navLink{Label: "View rejections", Path: link("/rejected", "route", p.Route)}
	case health.KindInbox, health.KindInboxFull:
		return &navLink{Label: "View inbox", Path: "/inbox"}
	case health.KindQueue, health.KindDeadLetters, health.KindDeleted:
		return &navLink{Label: "View queues", Path: "/queues"}
	}
	return nil
}

// problemSubject returns the row heading for a problem that belongs to no configured route.
func problemSubject(p health.Problem) string {
	switch p.Kind {
	case health.KindNotify:
		return "Notifications"
	case health.KindDataLoss, health.KindEphemeral, health.KindAbandoned, health.KindUnshared:
		return "Store"
	}
	return cmp.Or(p.Route, display.Capital(string(p.Kind)))
}

// A fragment is a part of a sentence that is displayed either as plain text or as code.
type fragment struct {
	Text string
	Code bool
}

// fragments splits a sentence at backticks, so that a template can format `commands` as code.
func fragments(sentence string) (all []fragment) {
	for i, text := range strings.Split(sentence, "`") {
		all = append(all, fragment{text, i%2 == 1})
	}
	return all
}
