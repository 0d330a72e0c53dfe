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

// Objects is the response to GET /v1/inbox/objects.
type Objects struct {
	Objects []admin.Object `json:"objects"` // the objects, longest queue first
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
	control := post("/v1/inbox", "Pause, resume, drain or probe an inbox or a queue.", func(ctx context.Context, c admin.Control) (ControlResult, error) {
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
		get("/v1/inbox/objects", "List the 20 objects that have the most events waiting in order.", func(ctx context.Context) (Objects, error) {
			all, err := service.Objects(ctx, in.Key)
			return Objects{all}, err
		}, parameter{"name", &in.Key, "Return only this object, given as kind:key, with more of its events."}),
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
