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

var errDiffers = errors.New("the API's copy is not the webhook")

// maxFailures is after how many failures of the app in a row no more is delivered: each
// may leave an event unknown.
const maxFailures = 3

// Deliver sends the items that are missing or unfinished to the oncegate at an origin,
// one after the other, and notes in each what became of it. With an error, the rest was
// not sent.
func (r *Reconciler) Deliver(ctx context.Context, at *url.URL, items []Item) error {
	client := probe.NewClient(r.Route.UpstreamTimeout + r.Route.Wait + time.Minute)
	reply := probe.Prober{Client: client, Namespace: r.Config.Namespace, Route: r.Route}.Send(ctx, at, r.Route.Pattern.Target())
	if reply.By != probe.Oncegate || reply.Mode != config.ModeEnforce {
		return fmt.Errorf("nothing was delivered: no oncegate enforces route %s at %s (%s); --to names another address", r.Route.Name, at, reply)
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
			return fmt.Errorf("stopped: event %.80q was answered %s, without a claim", item.Key, item.Detail)
		case result == outcome.Mismatch:
			item.Status, item.Detail = Differs, "an attempt with other bytes may have taken effect: look in the app, then `oncegate claims done`, or `claims reopen` and --apply again"
		case status/100 == 2:
			item.Status, failures = Delivered, 0
		case status >= 500 && result != outcome.Held && result != outcome.Settling && result != outcome.Busy:
			failures++
			if failures == maxFailures {
				return fmt.Errorf("stopped after %d failures in a row: see the app's log", failures)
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
	// What is not the route's would pass through to the app: signed, and without a claim.
	r.Config.AsPublic(d, r.Route)
	if !r.takes(d.Target, d.Header) {
		return 0, "", fmt.Errorf("%w: the route's match does not take it", errDiffers)
	}
	if values, err := r.Route.Rules.Extract(keyextract.Parse(d)); err != nil || !slices.Equal(values.Keys, []string{e.Key}) {
		return 0, "", fmt.Errorf("%w: the route reads another key from it", errDiffers)
	}
	if r.Route.Verifier != nil {
		if d, err = signed(r.Route, d); err != nil {
			return 0, "", err
		}
	}
	req, err := http.NewRequestWithContext(ctx, d.Method, at.String()+d.Target, bytes.NewReader(d.Body))
	if err != nil {
		return 0, "", errors.Unwrap(err) // without the URL, in which a token may stand
	}
	req.Host, req.Header = d.Host, d.Header
	resp, err := client.Do(req)
	if err != nil {
		return 0, "", errors.Unwrap(err)
	}
	return resp.StatusCode, outcome.Result(resp.Header.Get("Oncegate-Result")), resp.Body.Close()
}

// signed takes the signature's headers from signing.Complete, and makes sure that nothing
// that a customer wrote into the body was taken for one of its marks.
func signed(route *config.Route, d *delivery.Delivery) (*delivery.Delivery, error) {
	done, err := signing.Complete(route.Verifier, d, time.Now())
	if err == nil && !bytes.Equal(done.Body, d.Body) {
		return nil, fmt.Errorf("%w: it can't be signed as it is", errDiffers)
	}
	return done, err
}
