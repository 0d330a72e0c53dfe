package cli

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"oncegate/admin/health"
	"oncegate/config/configfile"
	"oncegate/install/setup"
)

// selectSite sets p.systemDir to the configuration folder of one of the sites that init has set
// up. name is the value of --site.
//
// If name is empty, selectSite lists all sites in p.candidates. It then selects the site whose
// folder contains the configuration file in use, or else the first site. It returns an error if it
// would have to choose among several sites for a command that changes events.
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
	needsSite := changesEvents(cmd) || cmd.Name() == "backup" // a backup of the wrong site would go unnoticed
	if file == "" && !cmd.Flags().Changed("admin") && needsSite {
		return p.requireOneSite()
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

// changesEvents reports whether cmd can run, stop or change a site's real events. Its arguments cannot
// tell which site is meant: sites can have the same route names and order numbers, and the same keys
// if they share a provider's account.
func changesEvents(cmd *cobra.Command) bool {
	switch given := cmd.Flags().Changed; strings.TrimPrefix(cmd.CommandPath(), "oncegate ") {
	case "events retry", "events mark-done", "events discard", "events erase",
		"inbox pause", "inbox resume", "inbox drain",
		"store copy", "store restored", "store accept-key":
		return true
	case "send":
		mayBeReal := given("body") || given("event") || given("sample")
		return mayBeReal && !given("provider") && !given("dry-run")
	}
	return false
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
	if name := p.siteOf(p.searched); name != "" {
		others := slices.DeleteFunc(slices.Clone(p.sites), func(s setup.Site) bool { return s.Name == string(name) })
		fmt.Fprintf(p.stderr, "only the site %s was searched; choose another with --site: %s\n", name, siteNames(others))
	}
}

// siteOf returns the name of the site to which a configuration file belongs. It returns "" if the
// file belongs to none, or if the server has only one site.
func (p *program) siteOf(file string) health.Site {
	dir, _ := filepath.Abs(filepath.Dir(file)) // after an error, no site matches
	i := slices.IndexFunc(p.sites, func(s setup.Site) bool { return s.ConfigDir == dir })
	if file == "" || i < 0 || len(p.sites) == 1 {
		return ""
	}
	return health.Site(p.sites[i].Name)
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
