package setup

import (
	"slices"
	"strings"

	"oncegate/admin/health"
	"oncegate/config"
	"oncegate/transport/agentproto"
)

// Check compares nginx's files and the site's configuration, c, with what init found when it last
// applied its changes. A timer calls Check, so it must never start the app.
//
// Only a command that root runs can do this, because the service cannot read init's files.
func (s Site) Check(c *config.Config) (problems []health.Problem) {
	p := s.plan(c)
	if problem := s.checkCopy(c); problem != nil {
		problems = append(problems, *problem)
	}
	found, _ := p.host.findSite(p.Dir, p.Name) // checkCopy reports a site that is unreadable or has moved
	for _, server := range found.servers {
		if !p.host.includes(server, p.host.snippet()) && !slices.Contains(p.OtherServers, describeServer(server)) {
			problems = append(problems, health.Problem{
				Kind:     health.KindSite,
				Subject:  describeServer(server),
				Reason:   "An nginx server block serves the app without oncegate, so duplicates that it receives reach the app (" + server.Where() + ").",
				NextStep: "Run `oncegate init --site " + p.Name + " --apply`.",
			})
		}
	}
	return append(problems, s.checkAgentTried(c)...)
}

// checkAgentTried warns about the routes that were enforced by hand, and for which init would try
// to load the PHP agent.
func (s Site) checkAgentTried(c *config.Config) (problems []health.Problem) {
	if s.record.Kind != Laravel || s.record.Agent == agentproto.Off {
		return nil
	}
	for _, route := range c.Routes {
		enforcedByHand := route.Enforced() && !slices.Contains(s.record.Enforced, route.Name)
		userHasChosen := route.Agent != "" || route.OnUnknown != config.UnknownRetry
		if !enforcedByHand || userHasChosen || acceptsForgeries(route) {
			continue
		}
		problems = append(problems, health.Problem{
			Kind:     health.KindAgent,
			Route:    route.Name,
			Warning:  true,
			Reason:   "The route is enforced without the PHP agent, so an event that fails halfway runs again and repeats its work.",
			NextStep: "Run `oncegate init --site " + s.Name + " --apply` to load the agent, or set `agent: off` on the route.",
		})
	}
	return problems
}

// plan returns a Plan with what init recorded about the site, and no changes.
func (s Site) plan(c *config.Config) *Plan {
	return &Plan{Config: c, record: s.record, host: Host{ConfigDir: s.ConfigDir, Nginx: s.record.Nginx}}
}

// describeServer identifies a server block in a way that does not depend on its position.
func describeServer(server directive) string {
	return strings.Join(strings.Fields(slices.Concat(server.Block.Named("listen"), server.Block.Named("server_name")).Format("")), " ")
}

func hasRoute(c *config.Config, path string) bool {
	return slices.ContainsFunc(c.RoutesAndQueues(), func(r *config.Route) bool {
		return r.Path == path || r.Pattern.Matches([]string{"POST"}, path)
	})
}
