package setup

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"oncegate/admin/doctor"
	"oncegate/admin/health"
	"oncegate/config"
	"oncegate/internal/untrusted"
)

// scriptDirs returns the folders under which PHP may see the site's scripts. These are the document
// root itself and, if that contains symbolic links, the resolved path. A resolved path such as
// shop/releases/42/public is shortened to shop/releases, to cover future deployments.
//
// The loader replaces the auto_prepend_file of every script in these folders, whichever user runs
// it, so they must not contain another site.
func (p *Plan) scriptDirs() ([]string, error) {
	root := p.phpRoot()
	resolved, err := untrusted.Resolve(root)
	if err != nil {
		return nil, fmt.Errorf("%w; "+manualAgentSetup, err)
	}
	if resolved == root {
		return []string{root}, nil
	}
	folder, release := findReleases(root, resolved)
	if folder == "" || p.hasOtherApp(release) {
		return []string{root, resolved}, nil
	}
	return []string{root, folder}, nil
}

// findReleases returns the folder in which a deployment tool keeps the site's releases, and the
// current release. Both are empty if it finds none. resolved is root without its links.
//
// Most tools call that folder "releases". It must contain the release directly, because a higher
// folder may contain other sites. Ploi links shop.example to a folder in shop.example-deploy.
func findReleases(root, resolved string) (folder, release string) {
	inReleases := func(dir string) bool { return filepath.Base(filepath.Dir(dir)) == "releases" }
	if release = filepath.Dir(resolved); inReleases(release) {
		return filepath.Dir(release), release
	}
	// Remove the part of both paths that follows the link, such as api/public.
	link, release := root, resolved
	for link != "/" && filepath.Base(link) == filepath.Base(release) {
		link = filepath.Dir(link)
		release = filepath.Dir(release)
	}
	if inReleases(release) {
		return filepath.Dir(release), release
	}
	if folder = link + "-deploy"; strings.HasPrefix(release, folder+"/") {
		return folder, release
	}
	return "", ""
}

// hasOtherApp reports whether a web server runs another PHP app from release, as in a monorepo.
func (p *Plan) hasOtherApp(release string) bool {
	var roots []string
	for _, server := range p.site.http.Block.Named("server") {
		for _, d := range server.Block.All().Named("root") {
			roots = append(roots, expand(server, d.Arg(0)))
		}
	}
	for _, other := range p.site.apache.others {
		roots = append(roots, other.root)
	}
	app, _ := filepath.EvalSymlinks(p.Dir) // after an error, every root counts as another app's
	return slices.ContainsFunc(roots, func(root string) bool {
		return hasIndex(root) && isWithin(root, release) && !isWithin(root, app)
	})
}

// resolvesLinks reports whether nginx passes PHP the path of a release instead of the link to it.
// Apache never does.
func (s site) resolvesLinks() bool {
	resolved := s.derivedVariables(s.main, nil, "realpath_root")
	params := slices.Concat(s.http.Block.Named("fastcgi_param"), s.main.Block.All().Named("fastcgi_param"))
	return slices.ContainsFunc(params, func(d directive) bool { return d.Arg(0) == "SCRIPT_FILENAME" && resolved.usedBy(d) })
}

// noteSingleRelease warns if dirs, the result of scriptDirs, will not cover the next release.
func (p *Plan) noteSingleRelease(dirs []string) {
	if len(dirs) > 1 && sameFile(dirs[0], dirs[1]) && p.site.resolvesLinks() {
		p.note(doctor.Warning, "agent", dirs[0], "the agent is loaded only for "+dirs[1]+", so webhooks fail if a deployment changes the link",
			"run `oncegate init --apply` after each deployment, or see \"Deployments\" in docs/reference/init.md")
	}
}

// checkRelease reports that a deployment has moved the site out of the folders for which init has
// loaded the agent.
func (p *Plan) checkRelease(found site) []health.Problem {
	needsAgent := slices.ContainsFunc(p.Config.RoutesAndQueues(), func(r *config.Route) bool { return r.Enforced() && r.Agent.On() })
	if !needsAgent || !found.resolvesLinks() {
		return nil
	}
	dirs := p.agentDirs()
	resolved, err := filepath.EvalSymlinks(found.root)
	covers := func(dir string) bool { return strings.HasPrefix(resolved+"/", dir+"/") }
	if err != nil || dirs == nil || slices.ContainsFunc(dirs, covers) {
		return nil
	}
	return []health.Problem{{
		Kind:     health.KindSite,
		Subject:  "release",
		Reason:   "The PHP agent is not loaded for the current release (" + resolved + "), so events cannot run.",
		NextStep: "Run `oncegate init --site " + p.Name + " --apply`.",
	}}
}

// pathSection matches a section of the ini file that planAgentSettings writes.
var pathSection = regexp.MustCompile(`(?m)^\[PATH=(.+)\]$`)

// agentDirs returns the folders for which init has loaded the agent into PHP-FPM.
func (r record) agentDirs() (dirs []string) {
	for _, file := range r.Files {
		for _, section := range pathSection.FindAllStringSubmatch(file.Written.Text, -1) {
			dirs = append(dirs, section[1])
		}
	}
	return dirs
}
