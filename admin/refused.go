package admin

import (
	"cmp"
	"context"
	"slices"
	"time"

	"oncegate/delivery/requestdump"
	"oncegate/proxy"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/outcome"
	"oncegate/verify/explain"
)

// A Refusal are the last day's deliveries that one route refused with one word, on all
// replicas.
type Refusal struct {
	Route    string                      `json:"route"`              // the route's name
	Result   string                      `json:"result"`             // the result word
	Observed bool                        `json:"observed,omitempty"` // they reached the app: enforcing would have refused them
	Count    int64                       `json:"count"`              // how many
	Advice   string                      `json:"advice"`             // what the word means, and what to look at
	Samples  []deliverylog.RefusalSample `json:"samples,omitempty"`  // the last one for each detail, the newest first
}

// advice is empty for a word that is no refusal.
func advice(word string) string {
	switch outcome.Result(word) {
	case outcome.Unverified:
		return "The signature is missing, wrong or out of time. From the provider's addresses: was the secret rotated, or is this host's clock off? From other addresses it is a stranger."
	case outcome.Unkeyed:
		return "The sender is genuine, but the event has no ID where the route looks for one. A new kind of event may need a handshake or another key."
	case outcome.Malformed:
		return "No whole, well-formed delivery: a wrong method, a body that is cut off, too large (max_body), or can be read in two ways."
	case outcome.Mismatch:
		return "A known key came with another payload. If the key is no event's ID, the app lacks events."
	case outcome.Unavailable:
		return "The store was out of reach. Senders that retry bring these again."
	case outcome.Overload:
		return "Too much was in flight (max_in_flight). Does the app hang? Senders that retry bring these again."
	case outcome.Unread:
		return "More came than could be read and verified. If it is a flood, block its addresses in front of oncegate."
	}
	return ""
}

// IsRefusal reports whether a result word says that oncegate turned a delivery away for
// another reason than its event's earlier attempts.
func IsRefusal(word string) bool { return advice(word) != "" }

// mostSamples bounds those of one Refusal.
const mostSamples = 8

// Refusals returns what was refused in the last day, or would have been, the commonest
// first. Its error is the store's.
func (svc *Service) Refusals(ctx context.Context) ([]Refusal, error) {
	report, err := svc.Report(ctx, 24*time.Hour, 0)
	if err != nil {
		return nil, err
	}
	var samples []deliverylog.RefusalSample
	for _, r := range svc.Status(ctx).Replicas {
		samples = append(samples, r.Refused...)
	}
	slices.SortStableFunc(samples, func(a, b deliverylog.RefusalSample) int { return b.At.Compare(a.At) })
	groups := []Refusal{}
	for _, r := range report.Routes {
		for _, result := range outcome.Results() {
			word := string(result)
			for _, g := range []Refusal{{Count: r.Results[word]}, {Count: r.WouldRefuse[word], Observed: true}} {
				g.Route, g.Result, g.Advice = r.Route, word, advice(word)
				if g.Count > 0 && g.Advice != "" {
					g.pick(samples)
					groups = append(groups, g)
				}
			}
		}
	}
	slices.SortStableFunc(groups, func(a, b Refusal) int { return cmp.Compare(b.Count, a.Count) })
	return groups, nil
}

func (g *Refusal) pick(samples []deliverylog.RefusalSample) {
	for _, s := range samples {
		ours := s.Route == g.Route && cmp.Or(s.Refusal, s.Result) == g.Result && (s.Refusal != "") == g.Observed
		known := slices.ContainsFunc(g.Samples, func(k deliverylog.RefusalSample) bool { return k.Detail == s.Detail })
		if ours && !known && len(g.Samples) < mostSamples {
			g.Samples = append(g.Samples, s)
		}
	}
}

// An Explanation is what a route would make of a request. Unlike `oncegate explain`, whose
// user has the secrets, it shows nothing of the signature that would fit.
type Explanation struct {
	Verdict string   `json:"verdict"`         // in a sentence
	Keys    []string `json:"keys,omitempty"`  // the event keys that it has
	Hints   []string `json:"hints,omitempty"` // what would have made its signature fit
}

// Explain judges a captured request (raw HTTP, a curl command, the first of a HAR file)
// without store, app or network. Its error is ErrQuery.
func (svc *Service) Explain(ctx context.Context, route string, captured []byte) (*Explanation, error) {
	configured, err := svc.route(route)
	if err != nil {
		return nil, err
	}
	requests, err := requestdump.Read(captured, requestdump.Options{})
	if err != nil || len(requests) == 0 {
		return nil, malformed("the request", "%v", cmp.Or(err, requestdump.ErrFormat))
	}
	r, delivery := *configured, requests[0].Delivery
	if r.Verifier, err = r.Verifier.Offline(); err != nil {
		return nil, err
	}
	delivery.Arrived = time.Now()
	run := proxy.Explain(ctx, &r, delivery)
	e := &Explanation{Keys: run.Values.Keys[:min(len(run.Values.Keys), proxy.MaxExplained)]}
	switch {
	case run.Passes:
		e.Verdict = "It is no delivery of this route, and would pass through."
	case run.Err != nil:
		e.Verdict = "It would not be claimed: " + run.Err.Error()
		if run.Trace != nil && run.Trace.Err != nil {
			e.Hints = slices.Concat(explain.Hints(ctx, r.Verifier, delivery), requests[0].Doubts)
		}
	case run.Handshake != "":
		e.Verdict = "It is the handshake " + run.Handshake + ", and would be forwarded without a claim."
	case run.Unjudged:
		e.Verdict = "It would be claimed if the provider vouches for it, who was not asked."
	default:
		e.Verdict = "It would be accepted and claimed."
	}
	return e, nil
}
