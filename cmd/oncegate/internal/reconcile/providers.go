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

// A Provider is one whose API lists what it has sent.
type Provider struct {
	URL    string        // of its API
	Rights string        // that the key needs, in the provider's words
	Keeps  time.Duration // how far back it lists

	list func(r *Reconciler, ctx context.Context, since time.Time) ([]Event, error)
}

// Lookup returns the provider of a preset's name. Its error says why there is none.
func Lookup(name string) (Provider, error) {
	why := "it is not known to list what it has sent"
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
		why = "its API gives an event by its ID, and lists none"
	case "adyen", "adyen-platform":
		why = "it shows and resends webhooks in its Customer Area, not by an API"
	}
	return Provider{}, fmt.Errorf("%q can't be reconciled: %s; stripe, paddle and github can", name, why)
}

const takenByProvider = "the provider has no failed delivery of it"

// isOurs reports whether one of the provider's endpoints is the one that is meant. The
// path alone does not tell: staging has the same.
func (r *Reconciler) isOurs(id, address string) bool {
	if r.Endpoint != "" {
		return id == r.Endpoint
	}
	u, err := url.Parse(address)
	if err != nil || r.Config.PublicURL == nil || !strings.EqualFold(u.Host, r.Config.PublicURL.Host) {
		return false
	}
	d := &delivery.Delivery{Header: http.Header{}}
	r.Config.AsPublic(d, r.Route)
	return r.takes(u.RequestURI(), d.Header)
}

// takes reports whether a POST is one on the route.
func (r *Reconciler) takes(target string, h http.Header) bool {
	var table routing.Table[bool]
	table.Add(r.Route.Pattern, true)
	_, ok := table.Find(routing.Request{Method: http.MethodPost, Target: target, Header: h})
	return ok
}

func (r *Reconciler) errEndpoints(found int) error {
	return fmt.Errorf("%d of the provider's endpoints fit route %s, and one must: set public_url, or name its ID with --endpoint", found, r.Route.Name)
}

// listed is the fetch of an event whose body stood in the list.
func listed(body []byte) func(context.Context) (http.Header, []byte, error) {
	return func(context.Context) (http.Header, []byte, error) {
		return http.Header{"Content-Type": {"application/json"}}, body, nil
	}
}
