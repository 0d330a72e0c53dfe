package setup

import (
	"os"
	"strings"
	"testing"
)

func TestStaleCopyOfTheSiteIsReported(t *testing.T) {
	for name, c := range map[string]struct{ from, to, folder, want string }{
		"a comment":                             {toPHP, toPHP + "# a note\n", "current", "current"},
		"a certificate":                         {toPHP, toPHP + "ssl_certificate new.pem;", "current", "current"},
		"a header":                              {toPHP, toPHP + "add_header X-Frame-Options DENY;", "current", "warning"},
		"another pool":                          {":9000", ":9001", "current", "failure"},
		"a new rule":                            {toPHP, toPHP + "deny 192.0.2.1;", "current", "failure"},
		"a location for files":                  {toPHP, toPHP + "location /media { root /srv; try_files $uri =404; }", "current", "warning"},
		"a location for another app":            {toPHP, toPHP + "location /chat { proxy_pass http://127.0.0.1:1; }", "current", "warning"},
		"a location for the webhook":            {toPHP, toPHP + `location ~ \.php$ { fastcgi_pass 127.0.0.1:9001; }`, "current", "failure"},
		"a closed page":                         {toPHP, toPHP + "location /admin { deny all; }", "current", "failure"},
		"a second server block":                 {toPHP + "}", toPHP + "} server { server_name www.shop.example; root DIR/current/public; " + toPHP + "}", "current", "failure"},
		"a server block that init leaves alone": {toPHP + "}", toPHP + "} server { listen 81; root DIR/current/public; deny all; " + toPHP + "}", "current", "failure"},
		"a server block for another app":        {toPHP + "}", toPHP + "} server { server_name blog.example; root DIR/next/public; }", "current", "current"},
		"another root":                          {"current/public", "next/public", "next", "failure"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, mainSite+toPHP+"}")
			must(t, os.CopyFS(f.dir+"/next", os.DirFS(f.dir+"/current")))
			p, _ := f.plan(t, "current", Options{})
			f.writeFiles(t, p)
			check := func(want string) (nextStep string) {
				t.Helper()
				sites, err := f.Sites()
				must(t, err)
				got, problems := "current", sites[0].Check(p.Config)
				for _, problem := range problems {
					got = map[bool]string{true: "warning", false: "failure"}[problem.Warning]
					nextStep = problem.NextStep
				}
				if got != want {
					t.Errorf("got %s (%+v), want %s", got, problems, want)
				}
				return nextStep
			}

			conf, err := read(f.Nginx)
			must(t, err)
			f.write(t, "nginx.conf", strings.Replace(conf.Text, c.from, c.to, 1))
			if nextStep := check(c.want); c.folder == "next" {
				wantTexts(t, nextStep, "--php "+f.dir+"/next --apply")
			}
			p, _ = f.plan(t, c.folder, Options{})
			f.writeFiles(t, p)
			check("current")
		})
	}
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
