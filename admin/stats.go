package admin

import (
	"cmp"
	"context"
	"time"
)

// Stats describe the deliveries of a period.
type Stats struct {
	Since  time.Time     `json:"since"`  // the start of the period
	Routes []RouteReport `json:"routes"` // deliveries by route, as in a report
	// The latest events that may have been resent in vain. Empty if the delivery log cannot be read.
	LateDuplicates []LateDuplicate `json:"late_duplicates,omitempty"`
}

// Stats returns the deliveries of [Service.Report] and the late duplicates among them. If within is
// zero, it covers a day, as the dashboard does.
func (svc *Service) Stats(ctx context.Context, within time.Duration) (*Stats, error) {
	report, err := svc.Report(ctx, cmp.Or(within, 24*time.Hour), 0)
	if err != nil {
		return nil, err
	}
	s := &Stats{Since: report.From, Routes: report.Routes}
	s.LateDuplicates, _ = svc.LateDuplicates(ctx, s.Since) // the counts do not depend on the delivery log
	return s, nil
}
