package setup

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"oncegate/admin/health"
	"oncegate/cmd/oncegate/internal/setup/phpapp"
	"oncegate/config"
)

// InspectionInterval is how often the timer starts the app to look for new webhooks.
const InspectionInterval = time.Hour

// Check compares the site with what init found when it last applied its changes. c is the site's
// configuration. The app's webhooks come from the last call to [Site.Inspect].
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
	last := readInspection(c)
	isKnown := func(path string) bool { return slices.Contains(p.Webhooks, path) || hasRoute(c, path) }
	if added := slices.DeleteFunc(last.Webhooks, isKnown); len(added) > 0 {
		problems = append(problems, health.Problem{
			Kind: health.KindSite, Warning: true, Notify: true, Count: len(added),
			Reason:   "The app may have new webhooks, which oncegate does not protect.",
			Examples: added[:min(len(added), 10)], // a path can contain a secret, which Reason must not
			NextStep: "Run `oncegate init --site " + p.Name + " --apply`, and follow its advice.",
		})
	}
	if last.Failed {
		problems = append(problems, health.Problem{
			Kind: health.KindSite, Warning: true, Reason: "Could not start the app to look for new webhooks.",
			NextStep: "Unless a deploy was in progress, run `oncegate init --site " + p.Name + "` to see the error.",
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

// An inspection is the result of [Site.Inspect]. It is saved in the state folder, because the timer
// cannot write to /etc.
type inspection struct {
	At       time.Time `json:"at"`
	Failed   bool      `json:"failed,omitempty"`
	Webhooks []string  `json:"webhooks"` // from the last inspection that succeeded
}

const inspectionFile = "inspection.json"

// Inspect looks for the app's webhooks as init does, unless it has done so within maxAge, and saves
// the result for [Site.Check]. That starts the app as its owner, for at most a minute. Inspect
// returns an error only if it cannot save the result.
func (s Site) Inspect(ctx context.Context, c *config.Config, maxAge time.Duration) error {
	last := readInspection(c)
	if s.record.Webhooks == nil || time.Since(last.At).Abs() < maxAge {
		return nil
	}
	last.At = time.Now()
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	paths, err := s.webhookPaths(ctx, c)
	last.Failed = err != nil
	if err == nil {
		last.Webhooks = paths
	}
	text, _ := json.Marshal(last) // cannot fail for these types

	// The service owns the folder, so root must not follow a link out of it.
	dir, err := os.OpenRoot(c.StateDir)
	if err != nil {
		return err
	}
	return errors.Join(dir.WriteFile(inspectionFile, text, 0o600), dir.Close())
}

// readInspection returns the saved inspection, or the zero value if there is none.
func readInspection(c *config.Config) (last inspection) {
	file, err := os.OpenInRoot(c.StateDir, inspectionFile)
	if err != nil {
		return last
	}
	defer file.Close()
	if json.NewDecoder(io.LimitReader(file, 1<<20)).Decode(&last) != nil {
		return inspection{}
	}
	return last
}

func (s Site) webhookPaths(ctx context.Context, c *config.Config) (_ []string, err error) {
	p := s.plan(c)
	if p.PoolFile != "" {
		p.host.Pools = []string{p.PoolFile}
	}
	if p.site, err = p.host.findSite(p.Dir, p.Name); err != nil {
		return nil, err
	}
	if p.pool, err = p.host.poolAt(p.site.fastCGI()); err != nil {
		return nil, err
	}
	return p.webhookPaths(ctx)
}

// webhookPaths returns the paths in the app that may be webhooks. Unless there is an error, the
// result is not nil.
func (p *Plan) webhookPaths(ctx context.Context) ([]string, error) {
	presets, err := builtInPresets()
	if err != nil {
		return nil, err
	}
	if p.Kind == WordPress && p.wordpress == nil && p.Config.PublicURL != nil {
		if p.wordpress, err = phpapp.Sites(ctx, p.php, p.site.root, p.Config.PublicURL.Host); err != nil {
			return nil, err
		}
	}
	hooks, err := p.findWebhooks(ctx, presets)
	if err != nil {
		return nil, err
	}
	if p.wordpress != nil {
		hooks = slices.DeleteFunc(hooks, func(h phpapp.Webhook) bool {
			return h.Plugin != "" && !slices.Contains(p.wordpress[0].Plugins, h.Plugin)
		})
	}
	paths := []string{}
	for _, h := range hooks {
		paths = append(paths, h.Path)
	}
	slices.Sort(paths)
	return slices.Compact(paths), nil
}

// recordWebhooks adds the app's current webhooks to the record. After an error, which the plan's
// report already contains, the record keeps those of the last run.
func (p *Plan) recordWebhooks(ctx context.Context) {
	if p.onlyOff {
		return
	}
	if paths, err := p.webhookPaths(ctx); err == nil {
		p.Webhooks = paths
	}
}
