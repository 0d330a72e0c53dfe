package api

import (
	"context"
	"net/http"

	"oncegate/admin"
)

func (s *Server) objectLockEndpoints(in *input) []endpoint {
	list := get("/v1/locks", "List the object locks that are held.", func(ctx context.Context) (admin.ObjectLocks, error) {
		return s.o.Service.ObjectLocks(ctx, in.Key)
	}, parameter{"key", &in.Key, "Only objects with this key."})
	free := post("/v1/locks/release", "Release an object lock, unless it has changed since the given version was listed.", func(ctx context.Context, d admin.ObjectLockDecision) (admin.ObjectLockOutcome, error) {
		d.Who = in.token.Who(d.Who)
		return s.o.Service.ReleaseObjectLock(ctx, d)
	})
	free.writes = true
	return []endpoint{list, free}
}

// ObjectLocks calls [admin.Service.ObjectLocks] on the server.
func (c *Client) ObjectLocks(ctx context.Context, key string) (admin.ObjectLocks, error) {
	return getJSON[admin.ObjectLocks](ctx, c, "/v1/locks", parameter{name: "key", value: &key})
}

// ReleaseObjectLock calls [admin.Service.ReleaseObjectLock] on the server.
func (c *Client) ReleaseObjectLock(ctx context.Context, d admin.ObjectLockDecision) (o admin.ObjectLockOutcome, err error) {
	err = c.call(ctx, http.MethodPost, "/v1/locks/release", nil, d, &o)
	return o, err
}
