package admin

import (
	"cmp"
	"time"
)

// A Retention is how long the events of a scope, or the entries of the delivery log, are kept.
type Retention struct {
	Scope   string  `json:"scope,omitempty"` // the scope; omitted for the delivery log
	Seconds float64 `json:"seconds"`         // the retention, in seconds
}

// ExceededLogRetention returns the delivery log's retention if a period reaches back further, and
// otherwise nil. since and until are the ages of the period's ends. Zero leaves an end open.
func (svc *Service) ExceededLogRetention(since, until time.Duration) []Retention {
	if kept := svc.Settings().DeliveryLogRetention; exceeds(since, until, kept) {
		return []Retention{{Seconds: kept.Seconds()}}
	}
	return nil
}

// exceededRetentions returns the retentions beyond which the search's period reaches. It returns
// them only for the first page.
func (s *search) exceededRetentions() (exceeded []Retention) {
	if s.After != "" {
		return nil
	}
	for _, scope := range s.svc.Scopes() {
		searched := s.Scope == "" || s.Scope == scope.Name
		if searched && exceeds(s.SeenWithin, s.NotSeenFor, scope.Retention) {
			exceeded = append(exceeded, Retention{scope.Name, scope.Retention.Seconds()})
		}
	}
	if s.Recent || s.Result != "" || s.MayHaveEffect == EffectTwice {
		exceeded = append(exceeded, s.svc.ExceededLogRetention(s.SeenWithin, s.NotSeenFor)...)
	}
	return exceeded
}

// exceeds reports whether a period names a time that is older than the retention. An open start
// asks for whatever is kept. Ages grow while a query is on its way, so they count in whole seconds:
// a period of exactly the retention does not exceed it.
func exceeds(since, until, retention time.Duration) bool {
	return retention > 0 && cmp.Or(since, until).Truncate(time.Second) > retention
}
