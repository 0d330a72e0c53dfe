package reconcile

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"
)

// A paddleObject is a notification or its destination:
// https://developer.paddle.com/api-reference/notifications/list-notifications.
type paddleObject struct {
	ID, Destination string

	Type, Status string
	OccurredAt   time.Time `json:"occurred_at"`
	Payload      json.RawMessage
}

func (a *API) paddleList(ctx context.Context, path string, query url.Values) (all []paddleObject, err error) {
	type page struct {
		Data []paddleObject
		Meta struct {
			Pagination struct {
				Next    string
				HasMore bool `json:"has_more"`
			}
		}
	}
	query.Set("per_page", "200")
	err = paginate(ctx, a, path, query, func(p page, _ http.Header) (url.Values, error) {
		all = append(all, p.Data...)
		if !p.Meta.Pagination.HasMore {
			return nil, nil
		}
		return queryOf(p.Meta.Pagination.Next)
	})
	return all, err
}

func (r *Reconciler) listPaddle(ctx context.Context, since time.Time) (events []Event, err error) {
	ours, err := r.API.paddleList(ctx, "/notification-settings", url.Values{})
	if err != nil {
		return nil, err
	}
	ours = slices.DeleteFunc(ours, func(o paddleObject) bool { return !r.isRouteEndpoint(o.ID, o.Destination) })
	if len(ours) != 1 {
		return nil, r.errEndpoints(len(ours))
	}
	all, err := r.API.paddleList(ctx, "/notifications", url.Values{"notification_setting_id": {ours[0].ID}, "from": {since.UTC().Format(time.RFC3339)}})
	if err != nil {
		return nil, err
	}
	for _, n := range all {
		var payload struct {
			EventID string `json:"event_id"`
		}
		if err := json.Unmarshal(n.Payload, &payload); err != nil {
			return nil, fmt.Errorf("notification %.40q: %w", n.ID, err)
		}
		e := Event{Key: payload.EventID, Type: n.Type, Created: n.OccurredAt, fetch: fixedBody(n.Payload)}
		if !slices.Contains([]string{"not_attempted", "needs_retry", "failed"}, n.Status) {
			e.received = noFailedDelivery
		}
		events = append(events, e)
	}
	return events, nil
}
