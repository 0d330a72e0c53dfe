package doctor

import (
	"context"
	"errors"
	"strings"

	"oncegate/config"
	"oncegate/engine"
	"oncegate/transport/agentproto"
)

// agents checks that the PHP agent is loaded and that the marker table exists, for each route
// and queue that uses it. The check boots the Laravel app, but runs no handler and
// does not create the table.
func (r *Report) agents(ctx context.Context, c *config.Config) {
	for _, route := range c.RoutesAndQueues() {
		if !route.Agent.On() {
			continue
		}
		warning, err := engine.AskAgent(ctx, c, route, agentproto.Check)
		if err == nil {
			r.add("agent", route.Name, OK, "the agent is loaded and its table exists", "")
			if found, advice := warning.Explain(); found != "" {
				r.add("agent", route.Name, Warning, found, advice)
			}
			continue
		}
		verdict := Error
		found, advice, _ := strings.Cut(err.Error(), "; ")
		if !route.Enforced() {
			verdict = Warning // the agent is not needed until the route is enforced
		}
		if errors.Is(err, engine.ErrAgentDenied) {
			verdict = Warning
			found += ", so it cannot create its table, delete old markers or check interrupted events"
		}
		if missing, ok := errors.AsType[*agentproto.MissingTableError](err); ok {
			advice = "oncegate creates the table when it starts to enforce the route; " + missing.Advice()
		}
		r.add("agent", route.Name, verdict, found, advice)
	}
}
