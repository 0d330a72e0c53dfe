package setup

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"oncegate/config/configfile"
)

// sitesFolder is the folder in /etc/oncegate that has a subfolder for each additional site.
const sitesFolder = "sites"

// A Site is an app that init has set up.
type Site struct {
	Name      string // the app's host name when it was set up
	ConfigDir string // the folder that contains the site's oncegate.yaml

	record record
	apache string // see [Host]
}

// Sites returns the sites that init has set up on this server.
func (h Host) Sites() (sites []Site, err error) {
	additional, err := filepath.Glob(filepath.Join(h.base(), sitesFolder, "*", configfile.InitRecord))
	if err != nil {
		return nil, err
	}
	for _, file := range append([]string{filepath.Join(h.base(), configfile.InitRecord)}, additional...) {
		dir := filepath.Dir(file)
		r, saved, err := Host{ConfigDir: dir}.readRecord()
		if err != nil {
			return nil, err
		}
		if saved.exists() {
			sites = append(sites, Site{r.Name, dir, r, h.Apache})
		}
	}
	return sites, nil
}

// otherSites returns the records of all sites except the one in h.ConfigDir.
func (h Host) otherSites() (others []record, err error) {
	sites, err := h.Sites()
	for _, s := range sites {
		if s.ConfigDir != h.ConfigDir {
			others = append(others, s.record)
		}
	}
	return others, err
}

// isAdditional reports whether h.ConfigDir belongs to a site other than the server's first.
func (h Host) isAdditional() bool { return filepath.Base(filepath.Dir(h.ConfigDir)) == sitesFolder }

// base returns the top-level configuration folder, usually /etc/oncegate, even if h.ConfigDir is
// the subfolder of an additional site.
func (h Host) base() string {
	if h.isAdditional() {
		return filepath.Dir(filepath.Dir(h.ConfigDir))
	}
	return h.ConfigDir
}

// suffix returns the text that makes a name unique to the site: nothing for the server's first
// site, and otherwise separator followed by the site's name.
func (h Host) suffix(separator string) string {
	if h.isAdditional() {
		return separator + filepath.Base(h.ConfigDir)
	}
	return ""
}

// chooseSite sets p.host.ConfigDir to the configuration folder for the app in o.Dir. If init
// has not set up that app yet, chooseSite also sets p.Name to the new site's name.
func (p *Plan) chooseSite(ctx context.Context, o Options) error {
	sites, err := p.host.Sites()
	if err != nil {
		return err
	}
	// Another site's user can link to this app. Check the links in both paths, and prefer the
	// site that has the app's directory to one whose root now leads there.
	i := slices.IndexFunc(sites, func(s Site) bool { return leadsTo(s.record.Dir, o.Dir) && leadsTo(o.Dir, s.record.Dir) })
	if i < 0 {
		i = slices.IndexFunc(sites, func(s Site) bool { return s.movedTo(p.host, o.Dir) })
		if i >= 0 {
			err = sites[i].checkNotCopied(p.host, o.Dir)
		}
	}
	if i >= 0 {
		p.host.ConfigDir = sites[i].ConfigDir
		return err
	}
	if p.Name, err = p.host.siteName(ctx, o); err != nil {
		return err
	}
	if i := slices.IndexFunc(sites, func(s Site) bool { return s.Name == p.Name }); i >= 0 {
		return fmt.Errorf("%s is already set up for the app in %s; if that app has moved, run `oncegate undo --site %[1]s` first, "+
			"and otherwise specify the new app's URL with --public", p.Name, sites[i].record.Dir)
	}
	base := p.host.base()
	own := filepath.Join(base, sitesFolder, p.Name)
	p.host.ConfigDir = base
	// Put the site's configuration in sites/NAME if another site already uses the base folder
	// (/etc/oncegate). Also do so if sites/NAME remains from an installation that was undone, so
	// that the site uses the same store as before.
	baseTaken := len(sites) > 0 && sites[0].ConfigDir == base
	if _, err := os.Stat(own); err == nil || baseTaken || leftByAnotherSite(base, p.Name, o.Dir) {
		p.host.ConfigDir = own
	}
	return nil
}

// undoneName is the file in which Undo records the name and the directory of the site that it
// removed, on one line each.
const undoneName = "undone"

// leftByAnotherSite reports whether configDir was last used by a different site than the one with
// the given name and directory. That site's secrets, provider files and store are still there.
func leftByAnotherSite(configDir, name, dir string) bool {
	text, err := os.ReadFile(filepath.Join(configDir, undoneName))
	lastName, lastDir, _ := strings.Cut(strings.TrimSpace(string(text)), "\n")
	return err == nil && lastName != name && !sameFile(lastDir, dir)
}

// siteName returns the public host name of the app in o.Dir, in a form that is valid in a
// namespace, a file name and a systemd unit's name.
func (h Host) siteName(ctx context.Context, o Options) (name string, err error) {
	p := &Plan{host: h, record: record{Options: o}}
	if err := p.readPools(ctx); err != nil {
		return "", err
	}
	if err := p.readAppEnv(ctx); err != nil {
		return "", err
	}
	if p.site, err = h.findSite(o.Dir, p.configuredHost()); err != nil {
		return "", err
	}
	origins, err := p.origins()
	if err != nil {
		return "", err
	}
	name = regexp.MustCompile(`^\.|[^a-z0-9.-]`).ReplaceAllString(strings.ToLower(origins[0].Host), "_")
	return fmt.Sprintf("%.64s", name), nil
}

// chooseAddresses picks free loopback ports for the site, unless an earlier run chose them. It
// uses ranges that app servers and hosting panels rarely use.
func (p *Plan) chooseAddresses() error {
	if p.Inner != "" {
		return nil
	}
	first, last, wanted := 9170, 9179, []*string{&p.Listen, &p.Inner}
	if p.host.isAdditional() {
		first, last, wanted = 29000, 29999, append(wanted, &p.Health, &p.Admin)
	}
	for port := last; port >= first && len(wanted) > 0; port-- {
		if address := "127.0.0.1:" + strconv.Itoa(port); p.isFree(address) {
			*wanted[0], wanted = address, wanted[1:]
		}
	}
	if len(wanted) > 0 {
		return fmt.Errorf("too few ports between %d and %d are free on 127.0.0.1; stop a program that listens in that range, and run init again", first, last)
	}
	return nil
}

// isFree reports whether the site can listen on an address.
func (p *Plan) isFree(address string) bool {
	// The other sites' ports would look free if their services were stopped.
	for _, other := range p.others {
		if slices.Contains([]string{other.Listen, other.Inner, other.Health, other.Admin}, address) {
			return false
		}
	}
	l, err := net.Listen("tcp", address)
	return err == nil && l.Close() == nil
}
