package reconcile

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"strings"
	"time"
)

// A githubDelivery is one delivery of an event. See
// https://docs.github.com/rest/repos/webhooks.
type githubDelivery struct {
	ID                  int64
	GUID, Event, Status string
	StatusCode          int       `json:"status_code"`
	DeliveredAt         time.Time `json:"delivered_at"`
	Redelivery          bool
	Request             struct {
		Headers map[string]string
		Payload json.RawMessage
	}
}

func (r *Reconciler) listGitHub(ctx context.Context, since time.Time) (events []Event, err error) {
	if !regexp.MustCompile(`^(repos/[\w-]+|orgs)/[\w.-]+/hooks/\d+$`).MatchString(r.Endpoint) {
		return nil, errors.New("--endpoint must be repos/OWNER/REPO/hooks/ID or orgs/ORG/hooks/ID, where ID is the " +
			"number at the end of the webhook's settings URL on GitHub")
	}
	list, next := "/"+r.Endpoint+"/deliveries", regexp.MustCompile(`<([^>]+)>;\s*rel="next"`)
	err = paginate(ctx, &r.API, list, url.Values{"per_page": {"100"}}, func(page []githubDelivery, h http.Header) (url.Values, error) {
		for _, d := range page {
			if d.DeliveredAt.Before(since) {
				return nil, nil
			}
			e := Event{Key: path.Base(r.Endpoint) + "/" + d.GUID, Type: d.Event, Created: d.DeliveredAt, fetch: r.API.githubRequest(fmt.Sprint(list, "/", d.ID))}
			switch {
			case d.StatusCode/100 == 2:
				e.received = "GitHub received a 2xx response"
			case d.StatusCode == http.StatusInternalServerError, d.StatusCode == http.StatusGatewayTimeout, strings.Contains(d.Status, "timed out"):
				e.unclear = "GitHub got a timeout or a 500, so the app may have processed the event"
			case d.Redelivery:
				e.unclear = "the event was redelivered, and an earlier delivery may have succeeded"
			}
			events = append(events, e)
		}
		if link := next.FindStringSubmatch(h.Get("Link")); link != nil {
			return queryOf(link[1])
		}
		return nil, nil
	})
	return events, err
}

// githubRequest returns a function that fetches a delivery's headers and body. It omits the
// signatures, which are no longer valid because the API reformats the JSON.
func (a *API) githubRequest(at string) func(context.Context) (http.Header, []byte, error) {
	return func(ctx context.Context) (http.Header, []byte, error) {
		var d githubDelivery
		if _, err := a.get(ctx, at, nil, &d); err != nil {
			return nil, nil, err
		}
		header := http.Header{}
		for name, value := range d.Request.Headers {
			name = strings.ToLower(name)
			if strings.HasPrefix(name, "x-github-") || name == "content-type" || name == "user-agent" {
				header.Set(name, value)
			}
		}
		if !strings.HasPrefix(header.Get("Content-Type"), "application/json") || !strings.HasPrefix(string(d.Request.Payload), "{") {
			return nil, nil, fmt.Errorf("%w: it was not sent as JSON; redeliver it from GitHub", errDiffers)
		}
		return header, d.Request.Payload, nil
	}
}
