package reconcile

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"oncegate/delivery"
	"oncegate/transport/routing"
)

const day = 24 * time.Hour

// A Provider describes a provider whose API can list the events that it has sent.
type Provider struct {
	URL         string        // base URL of the API
	Permissions string        // permissions that the API key needs
	Retention   time.Duration // how far back the API lists events

	list func(r *Reconciler, ctx context.Context, since time.Time) ([]Event, error)
}

// Lookup returns the Provider for a preset name, or an error that explains why it is not
// supported.
func Lookup(name string) (Provider, error) {
	why := "oncegate cannot list its events"
	switch name {
	case "stripe":
		return Provider{"https://api.stripe.com", "a restricted key with Events: Read and Webhook Endpoints: Read", 30 * day, (*Reconciler).listStripe}, nil
	case "paddle":
		return Provider{"https://api.paddle.com", "a key with notification.read and notification_setting.read", 90 * day, (*Reconciler).listPaddle}, nil
	case "github":
		return Provider{"https://api.github.com", "a fine-grained token with Webhooks: Read-only", 3 * day, (*Reconciler).listGitHub}, nil
	case "shopify":
		why = "the events that its API lists have neither the IDs nor the bodies of its webhooks"
	case "mollie", "mollie-classic":
		why = "its API can fetch an event by ID but cannot list events"
	case "adyen", "adyen-platform":
		why = "it lists and resends webhooks only in its Customer Area, not through an API"
	}
	return Provider{}, fmt.Errorf("%q cannot be reconciled: %s; the supported providers are stripe, paddle and github", name, why)
}

const noFailedDelivery = "the provider reports no failed delivery"

// isRouteEndpoint reports whether a webhook endpoint registered with the provider, given by
// its ID and URL, belongs to the route. If r.Endpoint is set, only the ID is compared.
// Otherwise both the URL's path and its host must match, because a staging site often uses
// the same path.
func (r *Reconciler) isRouteEndpoint(id, address string) bool {
	if r.Endpoint != "" {
		return id == r.Endpoint
	}
	u, err := url.Parse(address)
	if err != nil || r.Config.PublicURL == nil || !strings.EqualFold(u.Host, r.Route.Origin(r.Config.PublicURL).Host) {
		return false
	}
	d := &delivery.Delivery{Header: http.Header{}}
	r.Config.AsPublic(d, r.Route)
	return r.matchesRoute(u.RequestURI(), d.Header)
}

// matchesRoute reports whether a POST request with this target and headers matches the
// route.
func (r *Reconciler) matchesRoute(target string, h http.Header) bool {
	var table routing.Table[bool]
	table.Add(r.Route.Pattern, true)
	_, ok := table.Find(routing.Request{Method: http.MethodPost, Target: target, Header: h})
	return ok
}

func (r *Reconciler) errEndpoints(found int) error {
	return fmt.Errorf("%d of the provider's endpoints match route %s, but exactly one must match; set "+
		"public_url, or pass the endpoint's ID with --endpoint", found, r.Route.Name)
}

// fixedBody returns a fetch function for an event whose body is already known.
func fixedBody(body []byte) func(context.Context) (http.Header, []byte, error) {
	return func(context.Context) (http.Header, []byte, error) {
		return http.Header{"Content-Type": {"application/json"}}, body, nil
	}
}
