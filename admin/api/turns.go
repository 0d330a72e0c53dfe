package api

import (
	"context"
	"net/http"

	"oncegate/admin"
)

func (s *Server) aboutTurns(in *input) []endpoint {
	list := get("/v1/turns", "The objects that somebody works on.", func(ctx context.Context) (admin.Turns, error) {
		return s.o.Service.Turns(ctx, in.Key)
	}, parameter{"key", &in.Key, "Only objects with this key."})
	free := post("/v1/turns/free", "End a turn, as it was shown.", func(ctx context.Context, d admin.TurnDecision) (admin.TurnOutcome, error) {
		d.Who = in.token.Who(d.Who)
		return s.o.Service.FreeTurn(ctx, d)
	})
	free.decides = true
	return []endpoint{list, free}
}

// Turns is Service.Turns.
func (c *Client) Turns(ctx context.Context, key string) (admin.Turns, error) {
	return ask[admin.Turns](ctx, c, "/v1/turns", parameter{name: "key", value: &key})
}

// FreeTurn is Service.FreeTurn.
func (c *Client) FreeTurn(ctx context.Context, d admin.TurnDecision) (o admin.TurnOutcome, err error) {
	err = c.call(ctx, http.MethodPost, "/v1/turns/free", nil, d, &o)
	return o, err
}
