package setup

import (
	"strings"
	"testing"
)

func TestBlockThatProxiesToThePHPBlockIsLeftAlone(t *testing.T) {
	const back = "upstream back { server 127.0.0.1:8080; }\nserver { listen 8080; server_name shop.example; root DIR/current/public; " + toPHP + "}"
	for _, target := range []string{"127.0.0.1:8080", "127.0.0.1:6081", "back"} {
		f := newFixture(t, mainSite+"location / { proxy_pass http://"+target+"; } }"+back)
		_, output := f.plan(t, "current", Options{})
		wantTexts(t, output, "proxies to DIR/nginx.conf:3", "+public_url: https://shop.example", "{app_limit DIR/pool.conf ok")
	}
	_, output := newFixture(t, mainSite+"location / { proxy_pass http://127.0.0.1:8000; } }"+back).plan(t, "current", Options{})
	wantTexts(t, output, "its requests bypass oncegate")
}

func TestProxyingBlockWithoutRoot(t *testing.T) {
	const found, missing = "+upstream oncegate", "manual-setup.md"
	for name, c := range map[string]struct{ more, public, apache, want string }{
		"root for static files": {more: "location /css { root DIR/current/public; }", want: found},
		"public URL":            {public: "https://shop.example", want: found},
		"virtual host":          {apache: "<VirtualHost *:8080>\nServerAlias shop.example\nDocumentRoot \"DIR/current/public\"\n</VirtualHost>", want: "mod_php"},
		"no evidence":           {want: missing},
		"another app's root":    {more: "root DIR/other;", public: "https://shop.example", want: missing},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, "server { server_name shop.example; location / { proxy_pass http://127.0.0.1:8080; } "+c.more+" }")
			f.Apache = f.dir + "/apache"
			f.write(t, "apache/sites-enabled/shop.conf", c.apache)
			f.write(t, "other/index.php", "<?php")
			_, output := f.plan(t, "current", Options{Public: c.public})
			wantTexts(t, output, c.want)
			if c.want != missing {
				if again := f.apply(t, "current", Options{Public: c.public}); again.Diff() == "" || f.apply(t, "current", Options{}).Diff() != "" {
					t.Error("only the first run should change files")
				}
			}
		})
	}
}

func TestSitesShareNoPortsSecretsOrClaims(t *testing.T) {
	names, servers := []string{"a", "b", "c", "d"}, ""
	for _, name := range names {
		servers += "server { server_name " + name + ".example; root DIR/" + name + "; }\n"
	}
	f := newFixture(t, servers)
	for _, name := range names {
		f.write(t, name+"/.env", "STRIPE_WEBHOOK_SECRET=whsec_of_the_site_named_"+name)
		f.write(t, name+"/stripe-webhook.php", "php://input")
	}
	used := map[string]bool{}
	for _, name := range names[:3] {
		p := f.apply(t, name, Options{})
		secret := readSecret(p.host.secretFile(stripeVariable))
		c := p.Config
		for _, value := range []string{c.Listen, c.Upstream.Address, c.Health, c.Admin, c.Store.Path, c.Namespace, secret} {
			if used[value] {
				t.Errorf("site %s also uses %s", name, value)
			}
			used[value] = true
		}
	}
	for _, name := range names[:3] {
		if diff := f.apply(t, name, Options{}).Diff(); diff != "" {
			t.Errorf("the second run for site %s changed:\n%s", name, diff)
		}
	}
	if _, output := f.plan(t, "d", Options{Public: "https://b.example"}); !strings.Contains(output, "already set up") {
		t.Errorf("two apps got the same name:\n%s", output)
	}
}

func TestOpenApachePortIsReported(t *testing.T) {
	const body = "\nDocumentRoot DIR/current/public\n</VirtualHost>\n"
	for text, want := range map[string]bool{
		"Listen 8080\n<VirtualHost *>" + body:                       true,
		"Listen 8080\n<VirtualHost *:8080 *:8443>" + body:           true,
		"Listen 8080\nDocumentRoot DIR/current/public":              true,
		"Listen 0.0.0.0:8080\nInclude /srv/sites/*.conf":            true,
		"Listen 127.0.0.1:8080 http\n<VirtualHost *>" + body:        false,
		"Listen [::1]:8080\nListen 81\n<VirtualHost *:8080>" + body: false,
	} {
		f := newAgentFixture(t, toApache)
		f.write(t, vhostFile, text)
		if _, output := f.plan(t, "current", Options{}); strings.Contains(output, "bypasses nginx and oncegate") != want {
			t.Errorf("%q: want a warning = %t", text, want)
		}
	}
}

func TestMissingApacheErrorPageIsReported(t *testing.T) {
	f := newAgentFixture(t, toApache)
	f.write(t, vhostFile, vhostText+"</VirtualHost>")
	f.write(t, "current/public/.htaccess", "ErrorDocument 503 /503.shtml\n")
	_, output := f.plan(t, "current", Options{})
	wantTexts(t, output, "ErrorDocument 503 default")
}
