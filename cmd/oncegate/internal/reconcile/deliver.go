package reconcile

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"oncegate/config"
	"oncegate/delivery"
	"oncegate/keyextract"
	"oncegate/proxy/probe"
	"oncegate/telemetry/outcome"
	"oncegate/verify/signing"
)

var errDiffers = errors.New("cannot rebuild the webhook from the API's data")

// maxFailures is the number of consecutive app failures after which Deliver stops, because
// each failure may leave an event unknown.
const maxFailures = 3

// Deliver sends the items whose status is Missing or Unfinished, one at a time, to the
// oncegate at the given URL, and updates their statuses. If it returns an error, it has
// stopped without sending the later items.
func (r *Reconciler) Deliver(ctx context.Context, at *url.URL, items []Item) error {
	client := probe.NewClient(r.Route.UpstreamTimeout + r.Route.Wait + time.Minute)
	reply := probe.Prober{Client: client, Namespace: r.Config.Namespace, Route: r.Route}.Send(ctx, at, r.Route.Pattern.Target())
	if reply.By != probe.Oncegate || reply.Mode != config.ModeEnforce {
		return fmt.Errorf("nothing was delivered: no oncegate enforces route %s at %s (%s); use --to to specify another address", r.Route.Name, at, reply)
	}
	failures := 0
	for i := range items {
		item := &items[i]
		if item.Status != Missing && item.Status != Unfinished {
			continue
		}
		status, result, err := r.send(ctx, client, at, item.Event)
		if errors.Is(err, errDiffers) {
			item.Status, item.Detail = Differs, err.Error()
			continue
		} else if err != nil {
			return fmt.Errorf("event %.80q: %w", item.Key, err)
		}
		item.Status, item.Detail = Failed, fmt.Sprintf("%d %.20s", status, result)
		switch {
		case result == "" || result == outcome.Unclaimed || result == outcome.Observed:
			return fmt.Errorf("stopped because event %.80q was handled without a claim (response: %s)", item.Key, item.Detail)
		case result == outcome.Mismatch:
			item.Status, item.Detail = Differs, "an earlier attempt with a different body may have taken effect; check the app, then run `oncegate "+
				"events mark-done`, or run `oncegate events retry --next-delivery` and repeat --apply"
		case status/100 == 2:
			item.Status, failures = Delivered, 0
		case status >= 500 && result != outcome.Held && result != outcome.Settling && result != outcome.Busy:
			failures++
			if failures == maxFailures {
				return fmt.Errorf("stopped after %d failures in a row; check the app's log", failures)
			}
		}
	}
	return nil
}

func (r *Reconciler) send(ctx context.Context, client *http.Client, at *url.URL, e Event) (status int, result outcome.Result, err error) {
	d := &delivery.Delivery{Method: http.MethodPost, Target: r.Route.Pattern.Target(), Host: at.Host}
	if d.Header, d.Body, err = e.fetch(ctx); err != nil {
		return 0, "", err
	}
	// Check that the rebuilt request matches the route before signing it. Otherwise oncegate
	// would pass it through, and the app would run the event with no protection against
	// duplicates.
	r.Config.AsPublic(d, r.Route)
	if !r.matchesRoute(d.Target, d.Header) {
		return 0, "", fmt.Errorf("%w: the request does not meet the route's match conditions", errDiffers)
	}
	if values, err := r.Route.Rules.Extract(keyextract.Parse(d)); err != nil || !slices.Equal(values.Keys, []string{e.Key}) {
		return 0, "", fmt.Errorf("%w: the route extracts a different event key", errDiffers)
	}
	if r.Route.Verifier != nil {
		if d, err = signed(r.Route, d); err != nil {
			return 0, "", err
		}
	}
	req, err := http.NewRequestWithContext(ctx, d.Method, at.String()+d.Target, bytes.NewReader(d.Body))
	if err != nil {
		return 0, "", errors.Unwrap(err) // omit the URL, which may contain a token
	}
	req.Host, req.Header = d.Host, d.Header
	resp, err := client.Do(req)
	if err != nil {
		return 0, "", errors.Unwrap(err)
	}
	return resp.StatusCode, outcome.Result(resp.Header.Get("Oncegate-Result")), resp.Body.Close()
}

// signed returns d with a new signature, or an error if signing changed the body. That can
// happen because signing.Complete fills in placeholders such as @time@, and the event's own
// data may contain such text.
func signed(route *config.Route, d *delivery.Delivery) (*delivery.Delivery, error) {
	done, err := signing.Complete(route.Verifier, d, time.Now())
	if err == nil && !bytes.Equal(done.Body, d.Body) {
		return nil, fmt.Errorf("%w: signing would change the body", errDiffers)
	}
	return done, err
}
