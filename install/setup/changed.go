package setup

import (
	"slices"
	"strings"

	"oncegate/admin/health"
	"oncegate/config"
)

// Check compares nginx's files with what init found when it last applied its changes. c is the site's
// configuration. A timer calls Check, so it must never start the app.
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
