package admin

import (
	"context"
	"maps"
	"slices"
	"time"

	"oncegate/telemetry/fleet"
	"oncegate/telemetry/outcome"
)

// A Report summarizes the deliveries of all replicas over a period. It counts in the same
// way as the metrics. Counts from other replicas are a few seconds behind.
type Report struct {
	Namespace string        `json:"namespace"` // the store namespace
	From      time.Time     `json:"from"`      // the start of the first hour included
	To        time.Time     `json:"to"`        // when the report was made
	Total     Figures       `json:"total"`     // the totals of all routes
	Routes    []RouteReport `json:"routes"`    // each route that is configured or had deliveries, sorted by name
}

// A RouteReport is one route's part of a report.
type RouteReport struct {
	Route string `json:"route"` // the route's name
	Figures
	Buckets []Bucket `json:"buckets,omitempty"` // the counts over time, if requested
}

// A Bucket counts the deliveries of one or more hours.
type Bucket struct {
	Start time.Time `json:"start"` // the start of the period
	Figures
}

// Figures are delivery counts. A batch counts as one delivery. Each delivery is in exactly one of
// Ran, Stopped, Avoided, Stored, Passed, Rejected and Failed.
type Figures struct {
	Deliveries  int64            `json:"deliveries"`                 // all deliveries
	Results     map[string]int64 `json:"results,omitempty"`          // deliveries by result
	Finished    int64            `json:"finished"`                   // deliveries, inbox attempts and operators' retries that the app handled successfully under a claim
	Ran         int64            `json:"ran"`                        // deliveries that the app handled successfully under a claim
	Passed      int64            `json:"passed_through"`             // deliveries that were forwarded without a claim
	Failed      int64            `json:"failed"`                     // deliveries that the app failed, did not answer or could not receive
	Duplicates  int64            `json:"duplicates"`                 // deliveries of events that had been seen before
	Late        int64            `json:"late_duplicates"`            // duplicates that came more than five minutes after the first delivery, and that enforce mode stops or postpones
	Rejected    int64            `json:"rejected"`                   // deliveries that were unverified, unkeyed, malformed, mismatch, unavailable, overload or unread
	Stored      int64            `json:"stored"`                     // deliveries that added an event to the inbox
	Attempts    map[string]int64 `json:"inbox_attempts,omitempty"`   // the inbox's attempts by result; they do not count as deliveries
	Retries     map[string]int64 `json:"operator_retries,omitempty"` // operators' retries by result; they do not count as deliveries
	Stopped     int64            `json:"duplicates_stopped"`         // duplicates that were not forwarded because the event was done or in the inbox
	Avoided     int64            `json:"second_runs_avoided"`        // duplicates that were postponed because an attempt was running or may have taken effect
	Possible    int64            `json:"possible_second_runs"`       // attempts that followed one that may have taken effect
	WouldStop   int64            `json:"would_stop"`                 // observed duplicates of events for which the app had already returned a 2xx
	WouldReject map[string]int64 `json:"would_reject,omitempty"`     // observed deliveries that enforce mode would have rejected, by result

	Transactions map[string]int64 `json:"transactions,omitempty"` // transactions by result: atomic, committed_with_effect, rolled_back or partial
	AtomicShare  *float64         `json:"atomic_share,omitempty"` // the share, from 0 to 1, of committed and partial transactions that were fully atomic
}

// Report summarizes the deliveries from within ago until now. Counts are stored per hour, so
// the start is rounded down to a full hour. If bucket is not zero, the report also splits
// the counts into periods of that length. The error is ErrQuery or a store error.
func (svc *Service) Report(ctx context.Context, within, bucket time.Duration) (*Report, error) {
	switch {
	case within <= 0 || within > fleet.Retention:
		return nil, malformed("within", "it must be a positive duration of at most 35d, because older counts are deleted")
	case bucket < 0 || bucket%time.Hour != 0:
		return nil, malformed("bucket", "it must be a whole number of hours")
	}
	now := time.Now().UTC()
	read := svc.Shared().Hours
	if svc.Hours != nil {
		read = svc.Hours
	}
	hours, err := read(ctx, now.Add(-within), now)
	if err != nil {
		return nil, err
	}
	names := svc.RouteNames()
	for _, h := range hours {
		names = slices.AppendSeq(names, maps.Keys(h.Routes))
		slices.Sort(names)
		names = slices.Compact(names)
	}
	report := &Report{Namespace: svc.Namespace, From: hours[0].Start, To: now, Routes: []RouteReport{}}
	var total fleet.Counts
	for _, name := range names {
		counts := sumHours(hours, name)
		total.Add(counts)
		route := RouteReport{Route: name, Figures: figuresOf(counts)}
		if bucket > 0 {
			for some := range slices.Chunk(hours, int(bucket/time.Hour)) {
				route.Buckets = append(route.Buckets, Bucket{some[0].Start, figuresOf(sumHours(some, name))})
			}
		}
		report.Routes = append(report.Routes, route)
	}
	report.Total = figuresOf(&total)
	return report, nil
}

func sumHours(hours []fleet.Hour, route string) *fleet.Counts {
	var sum fleet.Counts
	for _, h := range hours {
		sum.Add(new(h.Routes[route]))
	}
	return &sum
}

func figuresOf(c *fleet.Counts) Figures {
	const fresh = string(outcome.Fresh)
	f := Figures{
		Results: c.Results, Duplicates: c.Duplicates, Late: c.Late, WouldReject: c.WouldReject, Stored: c.Stored, Attempts: c.Attempts,
		Stopped: c.Effects[fleet.Stopped], Avoided: c.Effects[fleet.Avoided], Possible: c.Effects[fleet.SecondRun], WouldStop: c.Effects[fleet.WouldStop],
		Retries: c.Retries, Ran: c.Results[fresh], Finished: c.Results[fresh] + c.Attempts[fresh] + c.Retries[fresh],
		Transactions: c.Transactions, AtomicShare: atomicShare(c.Transactions),
	}
	for word, n := range c.Results {
		f.Deliveries += n
		switch result := outcome.Result(word); {
		case result.Rejected():
			f.Rejected += n
		case result.ReachedUnclaimed():
			f.Passed += n
		case result == outcome.Failed, result == outcome.Unknown, result == outcome.Unreached:
			f.Failed += n
		}
	}
	return f
}

// atomicShare returns the fraction of committed and partial transactions that were fully
// atomic, or nil if there were no such transactions.
func atomicShare(counts map[string]int64) *float64 {
	atomic := counts[string(outcome.Atomic)]
	all := atomic + counts[string(outcome.CommittedWithEffect)] + counts[string(outcome.Partial)]
	if all == 0 {
		return nil
	}
	return new(float64(atomic) / float64(all))
}
