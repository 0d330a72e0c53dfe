package reconcile

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"
)

// A stripeObject is an event or a webhook endpoint: https://docs.stripe.com/api/events/list
// and https://docs.stripe.com/api/webhook_endpoints/list.
type stripeObject struct {
	ID         string
	APIVersion string `json:"api_version"`

	Type    string
	Created int64
	Pending int `json:"pending_webhooks"`
	raw     []byte

	URL, Status, Application string
	EnabledEvents            []string `json:"enabled_events"`
}

func (o stripeObject) subscribesTo(event stripeObject) bool {
	return event.Created >= o.Created && (slices.Contains(o.EnabledEvents, "*") || slices.Contains(o.EnabledEvents, event.Type))
}

func (a *API) stripeList(ctx context.Context, path string, query url.Values) (all []stripeObject, err error) {
	type page struct {
		Data    []json.RawMessage
		HasMore bool `json:"has_more"`
	}
	query.Set("limit", "100")
	err = paginate(ctx, a, path, query, func(p page, _ http.Header) (url.Values, error) {
		for _, raw := range p.Data {
			o := stripeObject{raw: raw}
			if err := json.Unmarshal(raw, &o); err != nil {
				return nil, fmt.Errorf("GET %s: %w", path, err)
			}
			all = append(all, o)
			query.Set("starting_after", o.ID)
		}
		if !p.HasMore {
			return nil, nil
		}
		return query, nil
	})
	return all, err
}

// listStripe returns the Stripe events created from since onwards to which the route's
// endpoint subscribes. It does not cover the events of Stripe Connect's connected accounts.
func (r *Reconciler) listStripe(ctx context.Context, since time.Time) (events []Event, err error) {
	endpoints, err := r.API.stripeList(ctx, "/v1/webhook_endpoints", url.Values{})
	if err != nil {
		return nil, err
	}
	endpoints = slices.DeleteFunc(endpoints, func(e stripeObject) bool { return e.Application != "" })
	ours := slices.DeleteFunc(slices.Clone(endpoints), func(e stripeObject) bool { return !r.isRouteEndpoint(e.ID, e.URL) })
	if len(ours) != 1 {
		return nil, r.errEndpoints(len(ours))
	}
	from := []string{strconv.FormatInt(since.Unix(), 10)}
	all, err := r.API.stripeList(ctx, "/v1/events", url.Values{"created[gte]": from})
	if err != nil {
		return nil, err
	}
	undelivered, err := r.API.stripeList(ctx, "/v1/events", url.Values{"created[gte]": from, "delivery_success": {"false"}})
	if err != nil {
		return nil, err
	}
	failed := map[string]bool{}
	for _, o := range undelivered {
		failed[o.ID] = true
	}
	for _, o := range all {
		if ours[0].subscribesTo(o) {
			events = append(events, stripeEvent(o, failed[o.ID], ours[0], endpoints))
		}
	}
	return events, nil
}

// stripeEvent converts the Stripe event o to an Event. failed is true if Stripe lists it as
// undelivered. Stripe reports how many endpoints have not received an event but not which
// ones, so with several endpoints it may be unclear whether the route's endpoint, ours,
// missed it.
func stripeEvent(o stripeObject, failed bool, ours stripeObject, endpoints []stripeObject) Event {
	e := Event{Key: o.ID, Type: o.Type, Created: time.Unix(o.Created, 0), fetch: fixedBody(o.raw)}
	recipients := 0
	for _, endpoint := range endpoints {
		if endpoint.subscribesTo(o) {
			recipients++
		}
	}
	switch {
	case !failed && ours.Status == "disabled":
		e.received = noFailedDelivery + ", but the endpoint is disabled, so the event may never have been sent"
	case !failed:
		e.received = noFailedDelivery
	case recipients > 1 && o.Pending < recipients:
		e.unclear = "the delivery that failed may have been to another endpoint"
	}
	if ours.APIVersion != "" && ours.APIVersion != o.APIVersion {
		e.differs = fmt.Sprintf("the event has API version %.30s, but the endpoint uses %.30s; resend it from Stripe", o.APIVersion, ours.APIVersion)
	}
	return e
}
