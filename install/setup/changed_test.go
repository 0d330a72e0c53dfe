package setup

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"
)

// edit replaces the first occurrence of a text in one of the fixture's files.
func (f fixture) edit(t *testing.T, name, from, to string) {
	t.Helper()
	file, err := read(f.dir + "/" + name)
	must(t, err)
	if !strings.Contains(file.Text, from) {
		t.Fatalf("%q is missing in %s:\n%s", from, name, file.Text)
	}
	f.write(t, name, strings.Replace(file.Text, from, to, 1))
}

// problems returns the result of Site.Check for the site that p has set up.
func (f fixture) problems(t *testing.T, p *Plan) string {
	sites, err := f.Sites()
	must(t, err)
	return fmt.Sprint(sites[0].Check(p.Config))
}

func TestClosedSiteThatStillReceivesWebhooksIsReported(t *testing.T) {
	f := newFixture(t, mainSite+toPHP+"}")
	p := f.apply(t, "current", Options{})
	f.edit(t, "nginx.conf", toPHP, toPHP+"return 503;")
	wantTexts(t, f.problems(t, p), "webhooks still reach the app")
}

func TestSiteThatIsClosedAboveTheIncludeIsNotReported(t *testing.T) {
	f := newFixture(t, mainSite+toPHP+"}")
	p := f.apply(t, "current", Options{})
	f.edit(t, "nginx.conf", "server {", "server { return 503;")
	if got := f.problems(t, p); got != "[]" {
		t.Errorf("got %s, want no problem", got)
	}
}

func TestSiteThatIsClosedTogetherWithItsCopyIsNotReported(t *testing.T) {
	f := newFixture(t, mainSite+"include panel/*; "+toPHP+"}")
	p := f.apply(t, "current", Options{})
	f.write(t, "panel/closed.conf", "return 503;")
	if got := f.problems(t, p); got != "[]" {
		t.Errorf("got %s, want no problem", got)
	}
}

func TestRedirectThatIncludesTheSnippetIsNotReported(t *testing.T) {
	f := newFixture(t, mainSite+toPHP+"}")
	p := f.apply(t, "current", Options{})
	f.write(t, "conf.d/www.conf", "server { include DIR/snippets/oncegate.conf; root DIR/acme; location / { return 301 https://shop.example; } }")
	if got := f.problems(t, p); got != "[]" {
		t.Errorf("got %s, want no problem", got)
	}
}

func TestAnotherAppThatIncludesTheSnippetIsReported(t *testing.T) {
	f := newFixture(t, mainSite+toPHP+"}")
	p := f.apply(t, "current", Options{})
	f.write(t, "staging/public/index.php", "")
	f.write(t, "conf.d/staging.conf", "server { include DIR/snippets/oncegate.conf; server_name staging.example; root DIR/staging/public; "+toPHP+"}")
	wantTexts(t, f.problems(t, p), "sends its webhooks to shop.example", "staging.conf:1")
}

func TestUndoRemovesTheIncludeFromARenamedFile(t *testing.T) {
	f := newFixture(t, "")
	f.fakeCommands(t, "")
	const site = mainSite + toPHP + "}"
	f.write(t, "conf.d/old.conf", site)
	f.apply(t, "current", Options{})
	must(t, os.Rename(f.dir+"/conf.d/old.conf", f.dir+"/conf.d/new.conf"))
	_, err := f.Undo(t.Context(), false)
	must(t, err)
	file, err := read(f.dir + "/conf.d/new.conf")
	must(t, err)
	if want := strings.ReplaceAll(site, "DIR", f.dir); file.Text != want {
		t.Errorf("the site is %q, want %q", file.Text, want)
	}
}

func TestUndoKeepsALineThatInitDidNotWrite(t *testing.T) {
	f := newFixture(t, mainSite+toPHP+"}")
	f.fakeCommands(t, "")
	f.apply(t, "current", Options{})
	f.write(t, "conf.d/other.conf", "\nserver { listen 81; include DIR/snippets/oncegate.conf; }")
	_, err := f.Undo(t.Context(), true)
	must(t, err)
	file, err := read(f.dir + "/conf.d/other.conf")
	must(t, err)
	wantTexts(t, file.Text, "listen 81;")
}

func TestTimeoutThatTheUserRaisedIsKept(t *testing.T) {
	f := newAgentFixture(t, toPHP)
	f.apply(t, "current", Options{AppLimit: time.Minute})
	f.edit(t, agentPool, "= 60s", "= 600s")
	_, output := f.plan(t, "current", Options{})
	wantTexts(t, output, "requests time out after 600s", "+app_limit: 1400s")
}

func TestTimeoutOfZeroIsReplaced(t *testing.T) {
	f := newAgentFixture(t, toPHP)
	f.apply(t, "current", Options{AppLimit: time.Minute})
	f.edit(t, agentPool, "= 60s", "= 0")
	_, output := f.plan(t, "current", Options{})
	wantTexts(t, output, "+request_terminate_timeout = 60s", "app_limit is 400s")
}

func TestTimeoutThatAPanelRemovedIsRestored(t *testing.T) {
	f := newAgentFixture(t, toPHP)
	f.apply(t, "current", Options{AppLimit: time.Minute})
	f.write(t, agentPool, poolText+"request_terminate_timeout = 7200s\n")
	_, output := f.plan(t, "current", Options{})
	wantTexts(t, output, "+request_terminate_timeout = 60s")
}

func TestRunningPoolIsChosenFromThoseWithTheSiteAddress(t *testing.T) {
	for _, running := range []string{"8.2", "8.3"} {
		const newPool = "php/8.3/fpm/pool.d/www.conf"
		f := newAgentFixture(t, toPHP)
		f.fakeCommands(t, `[ "$*" = "is-active php`+running+`-fpm.service" ]`)
		f.write(t, newPool, poolText)
		f.Pools = append(f.Pools, f.dir+"/"+newPool)
		chosen, err := f.poolAt("127.0.0.1:9000")
		must(t, err)
		if chosen.version() != running {
			t.Errorf("chose %s, want the pool of PHP %s", chosen.File, running)
		}
	}
}

func TestCopyHidesTheServerNameFromCertbot(t *testing.T) {
	_, output := newFixture(t, mainSite+toPHP+"}").plan(t, "current", Options{})
	wantTexts(t, output, `+    "server_name" shop.example;`)
}

// nginx reports the second of two equal directives.
func TestCopyHasItsOwnSettingsAfterTheSiteIncludes(t *testing.T) {
	f := newFixture(t, mainSite+"include panel/*; "+toPHP+"}")
	_, output := f.plan(t, "current", Options{})
	_, afterInclude, _ := strings.Cut(output, "+    include panel/*;")
	wantTexts(t, afterInclude, "+    real_ip_header ", "+    fastcgi_read_timeout ")
}
