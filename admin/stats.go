package admin

import (
	"cmp"
	"context"
	"time"

	"oncegate/lock"
	"oncegate/lock/document"
)

// Stats are counts of deliveries and events.
type Stats struct {
	Since  time.Time                      `json:"since"`  // the start of the period
	Routes []RouteReport                  `json:"routes"` // deliveries by route, as in a report
	Events map[string]map[EventStatus]int `json:"events"` // events by scope and status
	// The latest events that may have been resent in vain. Empty if the delivery log cannot be read.
	LateDuplicates []LateDuplicate `json:"late_duplicates,omitempty"`
}

// Stats counts all events in the store, and adds the deliveries of [Service.Report]. If within is
// zero, it covers a day, as the dashboard does.
func (svc *Service) Stats(ctx context.Context, within time.Duration) (*Stats, error) {
	report, err := svc.Report(ctx, cmp.Or(within, 24*time.Hour), 0)
	if err != nil {
		return nil, err
	}
	counts, err := svc.Catalog.Count(ctx, svc.Namespace)
	if err != nil {
		return nil, err
	}
	s := &Stats{Since: report.From, Routes: report.Routes, Events: map[string]map[EventStatus]int{}}
	for at, n := range counts.Claims {
		if at.Scope == document.Shared || at.State == lock.StateNone {
			continue
		}
		if s.Events[at.Scope] == nil {
			s.Events[at.Scope] = map[EventStatus]int{}
		}
		s.Events[at.Scope][defaultStatus(at.State)] = n
	}
	if err := svc.countDerived(ctx, s); err != nil {
		return nil, err
	}
	s.LateDuplicates, _ = svc.LateDuplicates(ctx, s.Since) // the counts do not depend on the delivery log
	return s, nil
}

// countDerived corrects s.Events for the statuses held and discarded, which the store does not
// count separately. It moves held events out of the unknown and failed counts, and discarded
// events out of the done count.
func (svc *Service) countDerived(ctx context.Context, s *Stats) error {
	census, err := svc.Census(ctx)
	if err != nil {
		return err
	}
	uncounted := []EventStatus{StatusDiscarded}
	if len(census.Sampled) > 0 {
		census.Groups = nil
		uncounted = append(uncounted, StatusFailed, StatusUnknown, StatusHeld, StatusDead)
	}
	groups, err := svc.Groups(ctx, uncounted...)
	if err != nil {
		return err
	}
	for _, counts := range s.Events {
		delete(counts, StatusFailed)
		delete(counts, StatusUnknown)
		delete(counts, StatusDead)
	}
	for _, g := range append(groups, census.Groups...) {
		if s.Events[g.Scope] == nil {
			s.Events[g.Scope] = map[EventStatus]int{}
		}
		s.Events[g.Scope][g.Status] += g.Count
		if g.Status == StatusDiscarded {
			s.Events[g.Scope][StatusDone] = max(0, s.Events[g.Scope][StatusDone]-g.Count)
		}
	}
	return nil
}
