package setup

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"oncegate/config"
)

// With toRelease, PHP sees a release's own path, which changes with each deployment.
const toRelease = toPHP + "fastcgi_param SCRIPT_FILENAME $realpath_root$fastcgi_script_name; "

// A layout is the way in which a tool deploys an app.
type layout struct {
	link     string // leads to the current release
	releases string // a release's path, without the number that ends it
	folder   string // the app's folder in a release
}

var (
	ploi     = layout{"shop", "shop-deploy/shop/0401_", ""}
	monorepo = layout{"live", "releases/", "apps/api"}
	dated    = layout{"shop", "shop-2027-01-0", ""}
)

func (l layout) app() string { return filepath.Join(l.link, l.folder) }

// newDeployedFixture returns a host whose app has a layout. server contains the site's nginx directives.
func newDeployedFixture(t *testing.T, l layout, server string) fixture {
	f := newAgentFixture(t, "")
	f.write(t, "nginx.conf", "http { include conf.d/*.conf; server { server_name shop.example; root DIR/"+l.app()+"/public; "+server+"} }")
	f.deploy(t, l, "2")
	return f
}

// deploy creates a release, and points the link at it.
func (f fixture) deploy(t *testing.T, l layout, number string) {
	release := l.releases + number
	f.write(t, filepath.Join(release, l.folder, ".env"), stripeVariable+"=whsec_of_these_tests_only\n")
	f.write(t, filepath.Join(release, l.folder, "public/index.php"), "<?php")
	must(t, os.RemoveAll(f.dir+"/"+l.link))
	must(t, os.Symlink(f.dir+"/"+release, f.dir+"/"+l.link))
}

const singleRelease = "the agent is loaded only for "

func TestAgentIsLoadedForFutureReleases(t *testing.T) {
	for name, c := range map[string]struct {
		layout
		want string
	}{
		"Deployer":            {layout{"current", "releases/", ""}, "releases"},
		"Envoyer":             {layout{"shop/current", "shop/releases/2027010412000", ""}, "shop/releases"},
		"Capistrano":          {layout{"www/shop/current", "www/shop/releases/2027010412000", ""}, "www/shop/releases"},
		"Ploi":                {ploi, "shop-deploy"},
		"monorepo":            {monorepo, "releases"},
		"monorepo on Ploi":    {layout{"shop", "shop-deploy/", "api"}, "shop-deploy"},
		"link among releases": {layout{"releases/live", "releases/", ""}, "releases"},
	} {
		t.Run(name, func(t *testing.T) {
			_, output := newDeployedFixture(t, c.layout, toRelease).plan(t, c.app(), withAgent())
			wantTexts(t, output, "+[PATH=DIR/"+c.want+"]")
			if strings.Contains(output, singleRelease) {
				t.Errorf("want no warning about deployments, got:\n%s", output)
			}
		})
	}
}

func TestAgentForOneReleaseGetsAWarning(t *testing.T) {
	for name, l := range map[string]layout{
		"dated folder":           dated,
		"folder of several apps": {"shop", "auto-deploy/shop", ""},
		"releases of all sites":  {"shop", "releases/shop/", ""},
		"apps below releases":    {"releases/shop/live", "releases/shop/", ""},
	} {
		t.Run(name, func(t *testing.T) {
			_, output := newDeployedFixture(t, l, toRelease).plan(t, l.app(), withAgent())
			wantTexts(t, output, singleRelease+"DIR/"+l.releases+"2/public")
		})
	}
}

func TestLinkThatPHPSeesGetsNoWarning(t *testing.T) {
	f := newDeployedFixture(t, dated, toPHP+"fastcgi_param SCRIPT_FILENAME $document_root$fastcgi_script_name; ")
	_, output := f.plan(t, dated.app(), withAgent())
	wantTexts(t, output, "+[PATH=DIR/shop/public]")
	if strings.Contains(output, singleRelease) {
		t.Errorf("want no warning about deployments, got:\n%s", output)
	}
}

// The loader would replace the other app's auto_prepend_file, and its open_basedir may forbid the loader.
func TestAgentIsNotLoadedForAnotherAppOfAMonorepo(t *testing.T) {
	for index, want := range map[string]string{"index.php": singleRelease + "DIR/releases/2/apps/api/public", "index.html": "+[PATH=DIR/releases]"} {
		f := newDeployedFixture(t, monorepo, toRelease)
		f.write(t, "live/apps/admin/public/"+index, "")
		f.write(t, "conf.d/admin.conf", "server { server_name admin.example; root DIR/live/apps/admin/public; "+toRelease+"}")
		_, output := f.plan(t, monorepo.app(), withAgent())
		wantTexts(t, output, want)
	}
}

func TestReleaseWithoutTheAgentIsReportedUntilInitRuns(t *testing.T) {
	f := newDeployedFixture(t, dated, toRelease)
	p := f.apply(t, dated.app(), enforcing("stripe=/hook"))
	f.deploy(t, dated, "3")
	wantTexts(t, f.problems(t, p), "not loaded for the current release ("+f.dir+"/shop-2027-01-03/public)", "oncegate init --site shop.example --apply")

	p = f.apply(t, dated.app(), enforcing("stripe=/hook"))
	if got := f.problems(t, p); got != "[]" {
		t.Errorf("after init, got %s, want no problem", got)
	}
}

// Ploi replaces the site's folder with a link when the owner turns on zero-downtime deployments.
func TestFolderThatBecomesALinkIsReported(t *testing.T) {
	f := newDeployedFixture(t, ploi, toRelease)
	must(t, os.Remove(f.dir+"/shop"))
	must(t, os.Rename(f.dir+"/"+ploi.releases+"2", f.dir+"/shop"))
	p := f.apply(t, ploi.app(), enforcing("stripe=/hook"))
	f.deploy(t, ploi, "3")
	wantTexts(t, f.problems(t, p), "not loaded for the current release")
}

func TestHarmlessDeploymentIsNotReported(t *testing.T) {
	observed := withAgent()
	observed.Mode = config.ModeObserve
	for name, c := range map[string]struct {
		layout
		server  string
		options Options
	}{
		"the agent covers the release": {ploi, toRelease, enforcing("stripe=/hook")},
		"PHP sees the link":            {dated, toPHP + "fastcgi_param DOCUMENT_ROOT $realpath_root; ", enforcing("stripe=/hook")},
		"the site is observed":         {dated, toRelease, observed},
	} {
		t.Run(name, func(t *testing.T) {
			f := newDeployedFixture(t, c.layout, c.server)
			f.apply(t, c.app(), enforcing("stripe=/hook"))
			p := f.apply(t, c.app(), c.options)
			f.deploy(t, c.layout, "3")
			if got := f.problems(t, p); got != "[]" {
				t.Errorf("got %s, want no problem", got)
			}
		})
	}
}
