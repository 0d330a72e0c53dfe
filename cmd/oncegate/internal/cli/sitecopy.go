package cli

import (
	"cmp"
	"path/filepath"

	"oncegate/admin/health"
	"oncegate/cmd/oncegate/internal/setup"
	"oncegate/config"
)

// checkSiteCopy returns a problem if init has copied an nginx site for the selected configuration,
// and that copy is out of date. Otherwise it returns nil.
func (p *program) checkSiteCopy(flags *configFlags) *health.Problem {
	sites, _ := setup.Host{ConfigDir: p.systemDir}.Sites() // only root can read the sites and their copies
	for _, site := range sites {
		o := p.find(flags.options(p.env))
		file, _ := filepath.Abs(cmp.Or(o.Path, config.DefaultPath))
		if file != filepath.Join(site.ConfigDir, config.DefaultPath) {
			continue
		}
		// The caller reports an invalid configuration.
		if c, err := config.Load(o, config.WithoutSecrets); err == nil {
			return site.CheckCopy(c)
		}
	}
	return p.checkContainer(flags)
}
