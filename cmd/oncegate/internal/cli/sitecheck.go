package cli

import (
	"cmp"
	"path/filepath"

	"oncegate/admin/health"
	"oncegate/config/configfile"
	"oncegate/install/setup"
)

// checkSite returns the ways in which the selected site or container has changed since init set
// it up.
func (p *program) checkSite(flags *configFlags) []health.Problem {
	sites, _ := setup.Host{ConfigDir: p.systemDir, Apache: SystemRoot + apacheDir}.Sites() // only root can read the sites
	for _, site := range sites {
		o := p.find(flags.options(p.env))
		file, _ := filepath.Abs(cmp.Or(o.Path, configfile.DefaultPath))
		if file != filepath.Join(site.ConfigDir, configfile.DefaultPath) {
			continue
		}
		// The caller reports an invalid configuration.
		if c, err := configfile.Load(o, configfile.WithoutSecrets); err == nil {
			return site.Check(c)
		}
	}
	return p.checkContainer(flags)
}
