package api

import (
	"context"
	"net/http"

	"oncegate/admin"
)

// Inboxes are the scopes that are inboxes or hold events.
type Inboxes struct {
	Inboxes []admin.Inbox `json:"inboxes"` // by scope
}

// Objects are those whose events wait in order.
type Objects struct {
	Objects []admin.Object `json:"objects"` // first those with most events
}

// Queues are those that are configured.
type Queues struct {
	Queues []admin.QueueStatus `json:"queues"` // in the configuration's order
}

// A ControlResult says that a control is written.
type ControlResult struct {
	Scope string `json:"scope"` // whose workers and consumers follow it, within two seconds
}

func (s *Server) aboutInbox(in *input) []endpoint {
	service := s.o.Service
	control := post("/v1/inbox", "Pause, resume or drain an inbox or a queue, or let its breaker try now.", func(ctx context.Context, c admin.Control) (ControlResult, error) {
		c.Who = in.token.Who(c.Who)
		scope, err := service.Control(ctx, c)
		return ControlResult{scope}, err
	})
	control.decides = true
	return []endpoint{
		get("/v1/inbox", "What is acknowledged and not done, and how its delivery goes.", func(ctx context.Context) (Inboxes, error) {
			all, err := service.Inboxes(ctx)
			return Inboxes{all}, err
		}),
		get("/v1/inbox/objects", "The twenty objects for which most events wait in order.", func(ctx context.Context) (Objects, error) {
			all, err := service.Objects(ctx, in.Key)
			return Objects{all}, err
		}, parameter{"name", &in.Key, "Only this one, as kind:key, and with more of its events."}),
		get("/v1/queues", "The queues, and their consumers on all replicas.", func(ctx context.Context) (Queues, error) {
			all, err := service.Queues(ctx)
			return Queues{all}, err
		}),
		control,
	}
}

// Inboxes is Service.Inboxes.
func (c *Client) Inboxes(ctx context.Context) ([]admin.Inbox, error) {
	all, err := ask[Inboxes](ctx, c, "/v1/inbox")
	return all.Inboxes, err
}

// Queues is Service.Queues.
func (c *Client) Queues(ctx context.Context) ([]admin.QueueStatus, error) {
	all, err := ask[Queues](ctx, c, "/v1/queues")
	return all.Queues, err
}

// Control is Service.Control.
func (c *Client) Control(ctx context.Context, control admin.Control) (string, error) {
	var written ControlResult
	err := c.call(ctx, http.MethodPost, "/v1/inbox", nil, control, &written)
	return written.Scope, err
}
