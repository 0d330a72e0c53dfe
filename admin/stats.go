package admin

import (
	"context"
	"time"

	"oncegate/lock"
)

// Stats are figures of deliveries and of claims.
type Stats struct {
	Since         *time.Time                `json:"since,omitempty"`          // from when deliveries are counted; without it, as far back as evidence goes
	Routes        []RouteFigure             `json:"routes"`                   // deliveries, by route and provider
	Evidence      bool                      `json:"evidence"`                 // false where none is kept or could be read: there are no routes then
	EvidenceError string                    `json:"evidence_error,omitempty"` // why it could not be read
	Claims        map[string]map[string]int `json:"claims"`                   // how many, by scope and then by state
}

// A RouteFigure counts the deliveries of a route that had an event key. Those of
// a batch count once for each of its events.
type RouteFigure struct {
	Route      string         `json:"route"`              // the route's name
	Provider   string         `json:"provider,omitempty"` // its preset
	Deliveries int            `json:"deliveries"`         // first ones and duplicates
	First      int            `json:"first"`              // of events not seen before
	Duplicates int            `json:"duplicates"`         // of events seen before
	Late       int            `json:"late_duplicates"`    // duplicates that came more than five minutes after the first
	Results    map[string]int `json:"results"`            // deliveries by result word
}

// Stats returns figures of the deliveries that came within the last while; all
// that evidence has, where within is 0.
func (svc *Service) Stats(ctx context.Context, within time.Duration) (*Stats, error) {
	counts, err := svc.Catalog.Count(ctx, svc.Namespace)
	if err != nil {
		return nil, err
	}
	s := &Stats{Routes: []RouteFigure{}, Claims: map[string]map[string]int{}}
	for at, n := range counts.Claims {
		if at.Scope == lock.LeaderScope || at.State == lock.StateNone {
			continue
		}
		if s.Claims[at.Scope] == nil {
			s.Claims[at.Scope] = map[string]int{}
		}
		s.Claims[at.Scope][at.State.String()] = n
	}
	if svc.Evidence == nil {
		return s, nil
	}
	since := time.UnixMicro(0)
	if within > 0 {
		since = time.Now().Add(-within).UTC()
		s.Since = &since
	}
	figures, err := svc.Evidence.Figures(ctx, svc.Namespace, since)
	s.Evidence = err == nil
	if err != nil { // the claims can be counted all the same
		s.EvidenceError = err.Error()
	}
	for _, f := range figures { // ordered by route and provider
		last := len(s.Routes) - 1
		if last < 0 || s.Routes[last].Route != f.Route || s.Routes[last].Provider != f.Provider {
			s.Routes = append(s.Routes, RouteFigure{Route: f.Route, Provider: f.Provider, Results: map[string]int{}})
			last++
		}
		r := &s.Routes[last]
		r.Deliveries += f.Deliveries
		r.Duplicates += f.Duplicates
		r.Late += f.Late
		r.First = r.Deliveries - r.Duplicates
		r.Results[f.Result] += f.Deliveries
	}
	return s, nil
}
