package setup

import (
	"fmt"
	"strings"
	"testing"
)

// problems returns the result of Site.Check for the site that p has set up.
func (f fixture) problems(t *testing.T, p *Plan) string {
	t.Helper()
	sites, err := f.Sites()
	must(t, err)
	return fmt.Sprint(sites[0].Check(p.Config))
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

func TestAnotherAppThatIncludesTheSnippetCannotReplaceTheSite(t *testing.T) {
	f := newFixture(t, mainSite+toPHP+"}")
	f.apply(t, "current", Options{})
	f.write(t, "staging/public/index.php", "")
	f.write(t, "conf.d/staging.conf", "server { include DIR/snippets/oncegate.conf; server_name staging.example; root DIR/staging/public; "+toPHP+"}")
	_, output := f.plan(t, "staging", Options{})
	wantTexts(t, output, "both include DIR/snippets/oncegate.conf", "if DIR/staging is another app, remove that line from its block")
}

func TestCopyCannotReplaceASiteThatIsClosedForPages(t *testing.T) {
	f := newFixture(t, mainSite+toPHP+"}")
	f.apply(t, "current", Options{})
	f.edit(t, "nginx.conf", toPHP, toPHP+"return 503;")
	f.write(t, "staging/public/index.php", "")
	f.write(t, "conf.d/staging.conf", "server { include DIR/snippets/oncegate.conf; server_name staging.example; root DIR/staging/public; "+toPHP+"}")
	_, output := f.plan(t, "staging", Options{})
	wantTexts(t, output, "both include DIR/snippets/oncegate.conf")
}

func TestSiteCanMoveOnceItsOldBlockHasNoSnippet(t *testing.T) {
	f := newFixture(t, mainSite+toPHP+"}")
	f.apply(t, "current", Options{})
	f.write(t, "green/public/index.php", "")
	f.edit(t, "nginx.conf", "current/public", "green/public")
	const old = "server_name old.example; root DIR/current/public; " + toPHP + "}"
	f.write(t, "conf.d/old.conf", "server { include DIR/snippets/oncegate.conf; "+old)
	_, output := f.plan(t, "green", Options{})
	wantTexts(t, output, "remove the line from the block for DIR/current instead")

	f.write(t, "conf.d/old.conf", "server { "+old)
	if p := f.apply(t, "green", Options{}); p.Name != "shop.example" {
		t.Errorf("the site's name is %s, want shop.example", p.Name)
	}
}

// newApacheFixture returns a host on which Apache serves the app under two names, and a staging app.
func newApacheFixture(t *testing.T) fixture {
	f := newAgentFixture(t, "")
	f.write(t, "nginx.conf", "http { include conf.d/*.conf; server { server_name shop.example; "+toApache+"} server { server_name shop.test; "+toApache+"} }")
	f.write(t, vhostFile, vhostText+"ServerAlias shop.test\n</VirtualHost>")
	f.write(t, "apache2/sites-enabled/staging.conf", "<VirtualHost *:8080>\nServerName staging.example\nDocumentRoot DIR/staging\n</VirtualHost>")
	f.write(t, "staging/index.php", "")
	return f
}

func TestAnotherAppBehindApacheThatIncludesTheSnippetIsReported(t *testing.T) {
	f := newApacheFixture(t)
	p := f.apply(t, "current", Options{})
	f.write(t, "conf.d/staging.conf", "server { include DIR/snippets/oncegate.conf; server_name staging.example; "+toApache+"}")
	wantTexts(t, f.problems(t, p), "sends its webhooks to shop.example", "staging.conf:1")
}

func TestSecondNameOfAnAppBehindApacheIsNotReported(t *testing.T) {
	f := newApacheFixture(t)
	p := f.apply(t, "current", Options{})
	if got := f.problems(t, p); got != "[]" {
		t.Errorf("got %s, want no problem", got)
	}
}

func TestBlockThatPassesRequestsToAnyServerIsABypass(t *testing.T) {
	for _, pass := range []string{"fastcgi_pass 127.0.0.1:9000", "uwsgi_pass 127.0.0.1:3030", "scgi_pass 127.0.0.1:4000"} {
		f := newFixture(t, mainSite+toPHP+"}")
		p := f.apply(t, "current", Options{})
		f.write(t, "conf.d/second.conf", "server { listen 81; root DIR/current/public; location / { "+pass+"; } }")
		if got := f.problems(t, p); !strings.Contains(got, "second.conf") {
			t.Errorf("with %s, got %s, want a problem that names second.conf", pass, got)
		}
	}
}

func TestBlockThatCannotRunTheAppIsNotABypass(t *testing.T) {
	const challenges = "server { listen 80; server_name shop.example; root DIR/current/public; " +
		"location /.well-known/ { allow all; } location / { return 301 https://shop.example; } }"
	f := newFixture(t, mainSite+toPHP+"}")
	p := f.apply(t, "current", Options{})
	f.write(t, "conf.d/http.conf", challenges)
	if got := f.problems(t, p); got != "[]" {
		t.Errorf("got %s, want no problem", got)
	}
	if report := f.apply(t, "current", Options{}).Report; report.Errors() != 0 {
		t.Errorf("got %v, want no error", report)
	}
}

func TestMovedSiteIsNotToldToDropItsSnippet(t *testing.T) {
	for name, include := range map[string]string{"with the snippet": "include DIR/snippets/oncegate.conf; ", "without the snippet": ""} {
		t.Run("the old block is kept "+name, func(t *testing.T) {
			f := newFixture(t, mainSite+toPHP+"}")
			p := f.apply(t, "current", Options{})
			f.write(t, "green/public/index.php", "")
			f.edit(t, "nginx.conf", "current/public", "green/public")
			f.write(t, "conf.d/old.conf", "server { "+include+"server_name old.example; root DIR/current/public; "+toPHP+"}")
			got := f.problems(t, p)
			wantTexts(t, got, "oncegate init --php "+f.dir+"/green --apply", "no block for "+f.dir+"/current includes")
			// The second command would send the site's webhooks to the old folder.
			for _, harmful := range []string{"from that block", "oncegate init --site"} {
				if strings.Contains(got, harmful) {
					t.Errorf("got %s, want no advice with %q", got, harmful)
				}
			}
		})
	}
}

func TestAdviceCoversAMoveIfAnotherHostHasTheSnippet(t *testing.T) {
	f := newFixture(t, mainSite+toPHP+"}")
	p := f.apply(t, "current", Options{})
	f.write(t, "green/public/index.php", "")
	f.write(t, "conf.d/new.conf", "server { include DIR/snippets/oncegate.conf; server_name store.example; root DIR/green/public; "+toPHP+"}")
	wantTexts(t, f.problems(t, p), "If it serves another app, remove", "If the site has moved there, ")
}
