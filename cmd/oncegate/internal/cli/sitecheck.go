package cli

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"time"

	"oncegate/admin/health"
	"oncegate/cmd/oncegate/internal/setup"
	"oncegate/config"
)

// checkSite returns the ways in which the selected site or container has changed since init set
// it up.
func (p *program) checkSite(flags *configFlags) []health.Problem {
	if site, c := p.installedSite(flags); site != nil {
		return site.Check(c)
	}
	return p.checkContainer(flags)
}

// inspectSite looks for new webhooks in the selected site's app, unless that was done within maxAge.
func (p *program) inspectSite(ctx context.Context, flags *configFlags, maxAge time.Duration) {
	if site, c := p.installedSite(flags); site != nil {
		if err := site.Inspect(ctx, c, maxAge); err != nil {
			fmt.Fprintln(p.stderr, "warning: could not save the list of the app's webhooks:", err)
		}
	}
}

// installedSite returns the site that init has set up for the selected configuration, and that
// configuration. It returns nil if there is no such site.
func (p *program) installedSite(flags *configFlags) (*setup.Site, *config.Config) {
	sites, _ := setup.Host{ConfigDir: p.systemDir}.Sites() // only root can read the sites
	for _, site := range sites {
		o := p.find(flags.options(p.env))
		file, _ := filepath.Abs(cmp.Or(o.Path, config.DefaultPath))
		if file != filepath.Join(site.ConfigDir, config.DefaultPath) {
			continue
		}
		// The caller reports an invalid configuration.
		if c, err := config.Load(o, config.WithoutSecrets); err == nil {
			return &site, c
		}
	}
	return nil, nil
}
