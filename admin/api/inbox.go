package api

import (
	"context"
	"net/http"

	"oncegate/admin"
)

// Inboxes is the response to GET /v1/inbox.
type Inboxes struct {
	Inboxes []admin.Inbox `json:"inboxes"` // the inboxes, sorted by scope
}

// Queues is the response to GET /v1/queues.
type Queues struct {
	Queues []admin.QueueStatus `json:"queues"` // the queues, in configuration order
}

// A ControlResult is the response to POST /v1/inbox.
type ControlResult struct {
	Scope string `json:"scope"` // the affected scope; replicas apply the change within two seconds
}

func (s *Server) inboxEndpoints(in *input) []endpoint {
	service := s.o.Service
	control := post("/v1/inbox", "Pause, resume or drain an inbox or a queue.", func(ctx context.Context, c admin.Control) (ControlResult, error) {
		c.Who = in.token.Who(c.Who)
		scope, err := service.Control(ctx, c)
		return ControlResult{scope}, err
	})
	control.writes = true
	return []endpoint{
		get("/v1/inbox", "List inboxes with their size and health.", func(ctx context.Context) (Inboxes, error) {
			all, err := service.Inboxes(ctx)
			return Inboxes{all}, err
		}),
		get("/v1/locks", "List the object locks that are held.", service.ObjectLocks),
		get("/v1/queues", "List queues with their consumers on all replicas.", func(ctx context.Context) (Queues, error) {
			all, err := service.Queues(ctx)
			return Queues{all}, err
		}),
		control,
	}
}

// Inboxes calls [admin.Service.Inboxes] on the server.
func (c *Client) Inboxes(ctx context.Context) ([]admin.Inbox, error) {
	all, err := getJSON[Inboxes](ctx, c, "/v1/inbox")
	return all.Inboxes, err
}

// ObjectLocks calls [admin.Service.ObjectLocks] on the server.
func (c *Client) ObjectLocks(ctx context.Context) (admin.ObjectLocks, error) {
	return getJSON[admin.ObjectLocks](ctx, c, "/v1/locks")
}

// Queues calls [admin.Service.Queues] on the server.
func (c *Client) Queues(ctx context.Context) ([]admin.QueueStatus, error) {
	all, err := getJSON[Queues](ctx, c, "/v1/queues")
	return all.Queues, err
}

// Control calls [admin.Service.Control] on the server.
func (c *Client) Control(ctx context.Context, control admin.Control) (string, error) {
	var written ControlResult
	err := c.call(ctx, http.MethodPost, "/v1/inbox", nil, control, &written)
	return written.Scope, err
}
