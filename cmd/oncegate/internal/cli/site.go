package cli

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"oncegate/config/configfile"
	"oncegate/install/setup"
)

// selectSite sets p.systemDir to the configuration folder of one of the sites that init has set
// up. name is the value of --site.
//
// If name is empty, selectSite lists all sites in p.candidates. It then selects the site whose
// folder contains the configuration file in use, or else the first site.
func (p *program) selectSite(cmd *cobra.Command, name string) error {
	sites, err := setup.Host{ConfigDir: p.systemDir}.Sites()
	p.sites = sites
	if name != "" {
		if err != nil {
			return fmt.Errorf("--site: %w", err)
		}
		return p.selectNamedSite(cmd, sites, name)
	}
	// Ignore the error from Sites: only root can list the sites, and most commands work without
	// that list.
	file := p.getenv("ONCEGATE_CONFIG")
	if flag := cmd.Flag("config"); flag != nil && flag.Changed {
		file = flag.Value.String()
	}
	if len(sites) > 0 {
		p.systemDir = sites[0].ConfigDir
		p.candidates = sites
	}
	dir, _ := filepath.Abs(filepath.Dir(file)) // the working directory if file is empty
	for _, site := range sites {
		if site.ConfigDir == dir {
			p.systemDir = dir
		}
	}
	return nil
}

func (p *program) selectNamedSite(cmd *cobra.Command, sites []setup.Site, name string) error {
	i := slices.IndexFunc(sites, func(s setup.Site) bool { return s.Name == name })
	if i < 0 {
		return fmt.Errorf("--site: init has not set up a site named %s; the sites on this server are: %s", name, orDash(siteNames(sites)))
	}
	for _, other := range []string{"config", "laravel", "wordpress", "php"} {
		conflicts := other == "config" || cmd.Name() == "init"
		if conflicts && cmd.Flags().Changed(other) {
			return fmt.Errorf("--site and --%s cannot be used together", other)
		}
	}
	p.systemDir = sites[i].ConfigDir
	if flag := cmd.Flag("config"); flag != nil {
		return flag.Value.Set(filepath.Join(p.systemDir, configfile.DefaultPath))
	}
	return nil
}

// requireOneSite returns an error if the server has several sites and --site was not given.
func (p *program) requireOneSite() error {
	if len(p.candidates) > 1 {
		return &usageError{fmt.Errorf("this server has several sites; choose one with --site: %s", siteNames(p.candidates))}
	}
	return nil
}

// noteSite explains an empty result on a server with several sites, by naming the one that the
// command has searched. It prints nothing if the command did not use a site's configuration.
func (p *program) noteSite() {
	dir, _ := filepath.Abs(filepath.Dir(p.searched)) // after an error, no site matches
	i := slices.IndexFunc(p.sites, func(s setup.Site) bool { return s.ConfigDir == dir })
	if p.searched == "" || i < 0 || len(p.sites) == 1 {
		return
	}
	others := slices.Concat(p.sites[:i], p.sites[i+1:])
	fmt.Fprintf(p.stderr, "only the site %s was searched; choose another with --site: %s\n", p.sites[i].Name, siteNames(others))
}

func siteNames(sites []setup.Site) string {
	var names []string
	for _, s := range sites {
		names = append(names, s.Name)
	}
	return strings.Join(names, ", ")
}

// siteConfig returns flags that select the configuration in p.systemDir.
func (p *program) siteConfig() *configFlags {
	return &configFlags{path: filepath.Join(p.systemDir, configfile.DefaultPath)}
}
