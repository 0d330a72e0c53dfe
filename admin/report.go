package admin

import (
	"context"
	"maps"
	"slices"
	"time"

	"oncegate/telemetry/fleet"
	"oncegate/telemetry/money"
)

// A Report says what came of all replicas' deliveries in a time. It counts as the metrics
// do; for other replicas than the one that is asked, it is a few seconds behind them.
type Report struct {
	Namespace string        `json:"namespace"` // whose deliveries these are
	From      time.Time     `json:"from"`      // the beginning of the first hour that is counted
	To        time.Time     `json:"to"`        // when the report was made
	Total     Figures       `json:"total"`     // of all routes together
	Routes    []RouteReport `json:"routes"`    // by name: those that are configured, and those that had deliveries
}

// A RouteReport is one route's part of a report.
type RouteReport struct {
	Route string `json:"route"` // the route's name
	Figures
	Buckets []Bucket `json:"buckets,omitempty"` // the same over time, where that was asked for
}

// A Bucket holds the deliveries of some hours.
type Bucket struct {
	Start   time.Time        `json:"start"`             // when it begins
	Results map[string]int64 `json:"results,omitempty"` // deliveries by result word
}

// Figures count deliveries. A batch is one.
type Figures struct {
	Deliveries  int64            `json:"deliveries"`               // all of them
	Results     map[string]int64 `json:"results,omitempty"`        // the same by result word
	Duplicates  int64            `json:"duplicates"`               // of events that had been seen before
	Late        int64            `json:"late_duplicates"`          // duplicates that came more than five minutes after the first delivery
	Refused     int64            `json:"refused"`                  // unverified, unkeyed, malformed, mismatch, unavailable, overload and unread
	Stored      int64            `json:"stored"`                   // were new to the inbox and acknowledged, which does not say that they are done
	Attempts    map[string]int64 `json:"inbox_attempts,omitempty"` // the inbox's attempts by result word, fresh for those that the app took; they are no deliveries
	Stopped     Figure           `json:"duplicates_stopped"`       // were answered without the app, as their event was done (replay, waited) or in the inbox (accepted)
	Avoided     Figure           `json:"second_runs_avoided"`      // were put off while an attempt ran or may have taken effect: busy, settling and held
	Possible    Figure           `json:"possible_second_runs"`     // ran after an attempt that may have taken effect
	WouldStop   Figure           `json:"would_stop"`               // were observed, and reached an app that had answered their event 2xx already
	WouldRefuse map[string]int64 `json:"would_refuse,omitempty"`   // were observed, by the result word that enforcing would have refused them with
}

// A Figure is a number of deliveries and the money in them.
type Figure struct {
	Count int64      `json:"count"`           // how many deliveries
	Money money.Sums `json:"money,omitempty"` // their amounts by currency, in thousandths of its major unit
}

// Report reports on the last while, from the full hour before; in buckets of so many hours,
// unless that is 0. It reads one record an hour. Its error is ErrQuery or the store's.
func (svc *Service) Report(ctx context.Context, within, bucket time.Duration) (*Report, error) {
	switch {
	case within <= 0 || within > fleet.Retention:
		return nil, malformed("within", "it must be a time of up to 35d, which is how long counts are kept")
	case bucket < 0 || bucket%time.Hour != 0:
		return nil, malformed("bucket", "it must be whole hours")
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
				route.Buckets = append(route.Buckets, Bucket{some[0].Start, sumHours(some, name).Results})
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
	of := func(e fleet.Effect) Figure { return Figure{c.Effects[e], c.Money[e]} }
	f := Figures{
		Results: c.Results, Duplicates: c.Duplicates, Late: c.Late, WouldRefuse: c.WouldRefuse, Stored: c.Stored, Attempts: c.Attempts,
		Stopped: of(fleet.Stopped), Avoided: of(fleet.Avoided), Possible: of(fleet.SecondRun), WouldStop: of(fleet.WouldStop),
	}
	for word, n := range c.Results {
		f.Deliveries += n
		if IsRefusal(word) {
			f.Refused += n
		}
	}
	return f
}
