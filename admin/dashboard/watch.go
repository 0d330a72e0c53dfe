package dashboard

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"time"

	"oncegate/admin/health"
	"oncegate/lock"
)

// watchTimeout limits a health check that a page must not wait long for.
const watchTimeout = 8 * time.Second

// gather is like [health.Gather], but returns an error if the store could not be read.
func (h *handler) gather(ctx context.Context) (*health.Facts, error) {
	facts := health.Gather(ctx, h.Service)
	if facts.Unread {
		return nil, fmt.Errorf("%w: %s", lock.ErrUnavailable, facts.StoreError)
	}
	return facts, nil
}

// watch answers the script, which asks for the health every few seconds from every page. It
// refreshes the page if the revision has changed.
func (h *handler) watch(ctx context.Context, _ *visit) (*view, error) {
	ctx, cancel := context.WithTimeout(ctx, watchTimeout)
	defer cancel()
	facts, err := h.gather(ctx)
	if err != nil {
		return nil, err
	}
	report := health.Evaluate(facts)
	shown := notice(0, report.Headline, "The overview has the details.")
	shown.Live = true
	shown.Outage = facts.StoreFailed()
	shown.Revision = healthRevision(report)
	return shown, nil
}

// healthRevision returns a hash that changes with the routes' states and problems, but not with
// counts and times.
func healthRevision(report *health.Report) string {
	sum := sha256.New()
	for i := range report.Routes {
		fmt.Fprintln(sum, report.Routes[i].Name, report.Routes[i].State)
	}
	for _, p := range report.AllProblems() {
		fmt.Fprintln(sum, p.Route, p.Kind, p.Subject, p.Warning, p.NextStep)
	}
	return fmt.Sprintf("%.8x", sum.Sum(nil))
}

// storeFailure returns the screen for a request that the store has failed with err, or has not
// finished in time. The screen must contain no event data: without the store, oncegate cannot check
// whether the user's session was logged out on another replica.
func (h *handler) storeFailure(v *visit, err error) *view {
	status := h.Service.Status(v.Context())
	switch {
	case status.StoreUnreadable:
		report := health.Evaluate(health.FactsOf(h.Service.Settings(), status))
		return &view{
			Template: "unavailable", Title: "The store is unavailable", Status: http.StatusServiceUnavailable,
			Live: v.Method == http.MethodGet, Data: healthTable{Report: report},
		}
	case status.StoreError != "" && v.Method == http.MethodPost:
		return notice(http.StatusServiceUnavailable, "The store rejects writes", err.Error())
	case time.Since(v.began) >= readTimeout:
		return notice(http.StatusServiceUnavailable, "The query timed out", "The store did not finish within a minute. Narrow the search by route, status or time.")
	}
	return notice(http.StatusServiceUnavailable, "The request did not finish", "The store is reachable, so try again. The error was: "+err.Error())
}
