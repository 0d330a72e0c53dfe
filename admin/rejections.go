package admin

import (
	"cmp"
	"context"
	"slices"
	"time"

	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/outcome"
)

// A Rejection summarizes the deliveries that a route rejected with the same result in the
// last 24 hours, across all replicas.
type Rejection struct {
	Route    string                        `json:"route"`              // the route's name
	Result   string                        `json:"result"`             // the Oncegate-Result value
	Observed bool                          `json:"observed,omitempty"` // the deliveries reached the app, but enforce mode would have rejected them
	Count    int64                         `json:"count"`              // the number of deliveries
	Advice   string                        `json:"advice"`             // what the result means and what to check
	Samples  []deliverylog.RejectionSample `json:"samples,omitempty"`  // the latest example of each distinct error, newest first
}

// advice explains why deliveries are rejected with the given Oncegate-Result value, such as
// "unverified", and what to check. It returns "" if the value is not a rejection.
func advice(word string) string {
	switch outcome.Result(word) {
	case outcome.Unverified:
		return "The signature is missing, wrong or expired. If the requests come from the provider, check " +
			"whether the secret was rotated and whether the clock of the server that rejected them is correct. " +
			"Follow the route's advice on the overview before you change a secret."
	case outcome.Unkeyed:
		return "The sender is genuine, but the route's key rule found no event ID. A new type of " +
			"event may need a handshake rule or a different key rule."
	case outcome.Malformed:
		return "The request used an unexpected method, URL or Content-Type, or its body was incomplete, larger than max_body, or ambiguous."
	case outcome.Mismatch:
		return "A known event key arrived with a different payload. Check that the key rule " +
			"selects a unique event ID, or the app will miss events."
	case outcome.Unavailable:
		return "The store was unavailable. Senders that retry will deliver these events again."
	case outcome.Overload:
		return "Too many deliveries were in progress, or the inbox was full or draining. Check whether the app is " +
			"hanging. Senders that retry will deliver these events again."
	case outcome.Unread:
		return "Requests arrived faster than oncegate could read and verify them. If this is " +
			"an attack, block its addresses in front of oncegate."
	}
	return ""
}

// IsRejection reports whether a result means that oncegate rejected the delivery. Results
// that only postpone a duplicate, such as busy and held, do not count.
func IsRejection(word string) bool { return outcome.Result(word).Rejected() }

// maxSamples limits Rejection.Samples.
const maxSamples = 8

// Rejections returns the rejections of the last 24 hours, most frequent first. It includes
// deliveries that enforce mode would have rejected. Errors come from the store.
func (svc *Service) Rejections(ctx context.Context) ([]Rejection, error) {
	report, err := svc.Report(ctx, 24*time.Hour, 0)
	if err != nil {
		return nil, err
	}
	var samples []deliverylog.RejectionSample
	for _, r := range svc.Status(ctx).Replicas {
		samples = append(samples, r.Rejected...)
	}
	slices.SortStableFunc(samples, func(a, b deliverylog.RejectionSample) int { return b.At.Compare(a.At) })
	groups := []Rejection{}
	for _, r := range report.Routes {
		for _, result := range outcome.Results() {
			word := string(result)
			for _, rejection := range []Rejection{{Count: r.Results[word]}, {Count: r.WouldReject[word], Observed: true}} {
				rejection.Route = r.Route
				rejection.Result = word
				rejection.Advice = advice(word)
				if rejection.Count > 0 && rejection.Advice != "" {
					rejection.pick(samples)
					groups = append(groups, rejection)
				}
			}
		}
	}
	slices.SortStableFunc(groups, func(a, b Rejection) int { return cmp.Compare(b.Count, a.Count) })
	return groups, nil
}

func (r *Rejection) pick(samples []deliverylog.RejectionSample) {
	for _, s := range samples {
		ours := s.Route == r.Route && cmp.Or(s.Rejection, s.Result) == r.Result && (s.Rejection != "") == r.Observed
		known := slices.ContainsFunc(r.Samples, func(k deliverylog.RejectionSample) bool { return k.Detail == s.Detail })
		if ours && !known && len(r.Samples) < maxSamples {
			r.Samples = append(r.Samples, s)
		}
	}
}

// CheckRouteName returns ErrQuery unless name is a configured route, queue or scope. Metrics put all
// three in the route label, so links from alerts pass them as routes.
func (svc *Service) CheckRouteName(name string) error {
	if routes := svc.RouteNames(); !slices.Contains(routes, name) && svc.scope(svc.scopeOf(name)).orphaned {
		return malformed("route", "no route has this name (known routes: %s)", listNames(routes))
	}
	return nil
}
