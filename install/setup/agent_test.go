package setup

import (
	"cmp"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"oncegate/admin/doctor"
	"oncegate/config"
	"oncegate/internal/nginxconf"
	"oncegate/transport/agentproto"
)

const (
	agentPool = "php/8.2/fpm/pool.d/www.conf"
	poolText  = "[www]\nlisten = 9000\nuser = www-data\n"
	phpINI    = "php/8.2/fpm/php.ini"
	userINI   = "releases/1/public/.user.ini"
	toApache  = "location / { proxy_pass http://127.0.0.1:8080; }"
	vhostFile = "apache2/sites-enabled/shop.conf"
	vhostText = "<VirtualHost *:8080>\nServerName shop.example\nDocumentRoot DIR/current/public\n"
)

// newAgentFixture returns a host with Debian's layout for PHP. server contains the directives of
// the site's nginx block.
func newAgentFixture(t *testing.T, server string) fixture {
	f := newFixture(t, mainSite+server+"}")
	f.PHPDir, f.Apache, f.Pools = f.dir+"/share", f.dir+"/apache2", []string{f.dir + "/" + agentPool}
	f.write(t, "share/agent.php", "<?php")
	f.write(t, agentPool, poolText)
	f.write(t, "apache2/envvars", "export APACHE_RUN_USER=www-data\n")
	f.write(t, "apache2/mods-enabled/php8.2.load", "\n")
	return f
}

func withAgent() Options {
	return Options{Kind: Laravel, Routes: []string{"stripe=/hook"}, Agent: agentproto.Track}
}

func TestAgentChecksPHPSettings(t *testing.T) {
	const accepted, basedir, chained = "agent: track", "append :DIR/share:DIR/etc/prepend.php:DIR/etc/agent.secret", "+include_once '/waf.php';"
	type files = map[string]string
	for name, c := range map[string]struct {
		server string
		files  files
		want   string
	}{
		"no settings":                    {toPHP, nil, accepted},
		"commented settings":             {toPHP, files{phpINI: ";open_basedir = /srv\n;opcache.preload=/a\nauto_prepend_file ="}, accepted},
		"open_basedir in php.ini":        {toPHP, files{phpINI: `open_basedir = "/srv"`}, basedir},
		"open_basedir in the pool":       {toPHP, files{agentPool: poolText + "php_admin_value[open_basedir] = /srv"}, basedir},
		"open_basedir in nginx":          {toPHP + `fastcgi_param PHP_ADMIN_VALUE "a=1\nopen_basedir=$document_root";`, nil, basedir},
		"open_basedir in .user.ini":      {toPHP, files{userINI: "open_basedir=/srv"}, basedir},
		"open_basedir in a subfolder":    {toPHP, files{"releases/1/public/blog/.user.ini": "open_basedir=/srv"}, basedir},
		"open_basedir in a second block": {toPHP + "} server { root DIR/html; fastcgi_param PHP_VALUE open_basedir=/srv; " + toPHP, nil, basedir},
		"open_basedir in Apache":         {toApache, files{vhostFile: vhostText + "php_admin_value open_basedir /srv\n</VirtualHost>"}, basedir},
		"open_basedir with similar name": {toPHP, files{phpINI: "open_basedir = DIR/sha:DIR/et"}, basedir},
		"open_basedir with the agent":    {toPHP, files{phpINI: "open_basedir = DIR/share/:DIR/etc"}, accepted},
		"open_basedir of another pool":   {toPHP, files{agentPool: poolText + "[other]\nphp_value[open_basedir] = /srv"}, accepted},
		"open_basedir of another path":   {toPHP, files{phpINI: "[PATH=/srv]\nopen_basedir = /srv"}, accepted},
		"open_basedir of another host":   {toApache, files{vhostFile: vhostText + "</VirtualHost>\n<VirtualHost *>\nphp_value open_basedir /srv\n</VirtualHost>"}, accepted},
		"prepend file in conf.d":         {toPHP, files{"php/8.2/fpm/conf.d/waf.ini": "auto_prepend_file=/waf.php"}, chained},
		"prepend file in nginx":          {toPHP + "fastcgi_param PHP_VALUE \"\na=1;\nauto_prepend_file=/waf.php;\";", nil, chained},
		"prepend file in .user.ini":      {toPHP, files{phpINI: "auto_prepend_file=/a.php", userINI: "auto_prepend_file='/waf.php'"}, chained},
		"prepend file set by admin":      {toPHP, files{agentPool: poolText + "php_admin_value[auto_prepend_file]=/waf.php", userINI: "auto_prepend_file=/a.php"}, chained},
		"prepend file in .htaccess":      {toApache, files{vhostFile: vhostText + "</VirtualHost>", "releases/1/public/.htaccess": "php_value auto_prepend_file /waf.php"}, chained},
		"prepend file in a subfolder":    {toPHP, files{"releases/1/public/blog/.user.ini": "auto_prepend_file=/waf.php"}, "only part of the site"},
		"prepend file with code":         {toPHP, files{userINI: "auto_prepend_file=a'.exec(b).'c"}, "special characters"},
		"agent loaded by hand":           {toPHP, files{phpINI: "auto_prepend_file=DIR/share/agent.php"}, "already loads the agent"},
		"preload":                        {toPHP, files{phpINI: "opcache.preload=/a.php"}, "sets opcache.preload"},
		"chroot":                         {toPHP, files{agentPool: poolText + "chroot=/srv"}, "sets chroot"},
		"Octane":                         {"location @octane { proxy_pass http://127.0.0.1:8000; }", nil, "proxies to Octane"},
		"unknown pool":                   {"fastcgi_pass 127.0.0.1:1;", nil, "cannot find the site's PHP version"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newAgentFixture(t, c.server)
			for file, text := range c.files {
				f.write(t, file, text)
			}
			_, output := f.plan(t, "current", withAgent())
			wantTexts(t, output, c.want)
		})
	}
}

func TestInitFindsOnlyTheSitesOwnPool(t *testing.T) {
	const (
		socket   = "/run/php/php8.2-fpm.sock"
		absolute = "listen = " + socket
		toSocket = "fastcgi_pass unix:" + socket + ";"
		toPHPVar = "fastcgi_pass $php;"
		mapped   = "map $host $php { default unix:" + socket + "; }"
		replace  = "replace $php in fastcgi_pass"
	)
	for name, c := range map[string]struct {
		http, server, pool string
		advice             string // empty if the pool is the site's
	}{
		"a prefix":                 {"", toSocket, "prefix = /run/php\nlisten = php8.2-fpm.sock", ""},
		"another prefix":           {"", toSocket, "prefix = /run/other\nlisten = php8.2-fpm.sock", "listens on " + socket},
		"a map":                    {mapped, toPHPVar, absolute, ""},
		"a map to an upstream":     {"upstream a { server unix:" + socket + "; } map $host $php { hostnames; default a; *.example a; }", toPHPVar, absolute, ""},
		"a variable for the path":  {"", "set $path " + socket + `; fastcgi_pass "unix:${path}";`, absolute, ""},
		"another site's variable":  {"server { set $php php:9000; }", "set $php unix:" + socket + ";" + toPHPVar, absolute, ""},
		"a pool on another host":   {"", "set $php php:9000;" + toPHPVar, "listen = 9000", "listens on php:9000"},
		"a map that is overridden": {mapped, "set $php php:9000;" + toPHPVar, absolute, replace},
		"a map with two values":    {"map $host $php { default unix:" + socket + "; shop.example php:9000; }", toPHPVar, absolute, replace},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newAgentFixture(t, "")
			f.write(t, "nginx.conf", "http { include conf.d/*.conf;\n"+c.http+mainSite+c.server+"}}")
			f.write(t, agentPool, "[www]\nuser = www-data\n"+c.pool+"\n")
			o := withAgent()
			o.AppLimit = time.Minute
			_, output := f.plan(t, "current", o)
			if c.advice == "" {
				wantTexts(t, output, "agent: track", "+request_terminate_timeout")
				return
			}
			wantTexts(t, output, c.advice)
			if strings.Contains(output, "+request_terminate_timeout") {
				t.Errorf("init changes another app's pool:\n%s", output)
			}
		})
	}
}

func TestAgentIsNotLoadedThroughALinkToAnotherSite(t *testing.T) {
	f := newAgentFixture(t, toPHP)
	f.write(t, "other/public/index.php", "<?php")
	must(t, os.Chmod(f.dir+"/releases/1", 0o777))
	must(t, os.RemoveAll(f.dir+"/current/public"))
	must(t, os.Symlink(f.dir+"/other/public", f.dir+"/current/public"))
	_, output := f.plan(t, "current", withAgent())
	wantTexts(t, output, "cannot use the agent: the link DIR/releases/1/public leads out")
}

func TestAgentMustBeReadable(t *testing.T) {
	for _, path := range []string{"share/agent.php", "share", "etc"} {
		f := newAgentFixture(t, toPHP)
		must(t, os.Mkdir(f.ConfigDir, 0o755))
		must(t, os.Chmod(f.dir+"/"+path, 0o750))
		_, output := f.plan(t, "current", withAgent())
		wantTexts(t, output, "DIR/"+path+"; run `chmod o+")
	}
}

func TestAgentPlanIsRepeatableAndHidesTheKey(t *testing.T) {
	f := newAgentFixture(t, toPHP)
	p, output := f.plan(t, "current", withAgent())
	wantTexts(t, output, "+[PATH=DIR/current/public]", "+[PATH=DIR/releases]", "+LoadCredential=agent.secret:")
	if strings.Contains(output, p.Files[f.keyFile()].Written.Text) {
		t.Error("the output contains the key")
	}
	f.writeFiles(t, p)
	p, output = f.plan(t, "current", Options{Kind: Laravel})
	if p.Config == nil {
		t.Fatalf("the second plan has no configuration:\n%s", output)
	}
	if diff := p.Diff(); diff != "" {
		t.Errorf("the second plan should change nothing, got:\n%s", diff)
	}
	if p.reloadsAgent() {
		t.Errorf("the second plan reloads the agent:\n%s", output)
	}
}

func TestAgentCanBeTurnedOffAfterTheChecksFail(t *testing.T) {
	f := newAgentFixture(t, toPHP)
	p, _ := f.plan(t, "current", withAgent())
	f.writeFiles(t, p)
	f.write(t, phpINI, "opcache.preload=/a.php")
	f.write(t, "etc/oncegate.yaml", p.Files[f.configFile()].Written.Text+"# edited\n")
	_, output := f.plan(t, "current", Options{Kind: Laravel, Agent: agentproto.Off})
	wantTexts(t, output, "+    agent: off")
}

// enforcing returns the options that enforce a Laravel site without choosing the agent's mode.
func enforcing(routes ...string) Options {
	return Options{Kind: Laravel, Mode: config.ModeEnforce, Routes: routes}
}

// wantRoutes checks each route's mode, agent mode and on_unknown.
func wantRoutes(t *testing.T, p *Plan, want string) {
	t.Helper()
	var got []string
	for _, r := range p.Config.Routes {
		got = append(got, fmt.Sprintf("%s %s %s", r.ModeName(), cmp.Or(r.Agent, agentproto.Off), r.OnUnknown))
	}
	if strings.Join(got, ", ") != want {
		t.Errorf("the routes are %q, want %s; the report is %v", got, want, p.Report)
	}
}

const tracked, untracked = "enforce track hold", "enforce off retry"

func TestEnforcingLaravelLoadsTheAgentUnlessToldNotTo(t *testing.T) {
	for _, edit := range []string{"", "# edited\n"} {
		f := newAgentFixture(t, toPHP)
		wantRoutes(t, f.apply(t, "current", Options{Kind: Laravel, Routes: []string{"stripe=/hook"}}), "observe off retry")
		f.write(t, "etc/oncegate.yaml", f.configText(t)+edit)
		p := f.apply(t, "current", enforcing())
		wantRoutes(t, p, tracked)
		wantTexts(t, fmt.Sprint(p.Report, p.Diff(), f.configText(t)), "some curl calls", "+auto_prepend_file", `namespace: "shop.example"`)
		wantRoutes(t, f.apply(t, "current", Options{Kind: Laravel, Agent: agentproto.Transaction}), "inbox transaction hold")
		wantRoutes(t, f.apply(t, "current", Options{Kind: Laravel, Mode: config.ModeObserve}), "observe transaction hold")
		f.apply(t, "current", Options{Kind: Laravel, Agent: agentproto.Off})
		if c := f.apply(t, "current", enforcing()).Config; c.Routes[0].Agent.On() || c.AgentKey == nil {
			t.Errorf("after --agent off, want no agent but its key:\n%s", f.configText(t))
		}
	}
}

// Tracking a route on which the user chose hold would repeat the calls that the agent does not detect.
func TestDefaultAgentKeepsTheUsersChoices(t *testing.T) {
	for edit, want := range map[string]string{"on_unknown: hold": "enforce off hold", "agent: off": untracked, "upstream: http://127.0.0.1:1": untracked} {
		f := newAgentFixture(t, toPHP)
		f.apply(t, "current", Options{Kind: Laravel, Routes: []string{"stripe=/a", "stripe=/b"}})
		f.write(t, "etc/oncegate.yaml", f.configText(t)+"    "+edit+"\n")
		wantRoutes(t, f.apply(t, "current", enforcing()), tracked+", "+want)
	}
}

func TestSiteThatCannotUseTheAgentIsEnforcedWithoutIt(t *testing.T) {
	for _, c := range []struct{ file, text, route, reason string }{
		{phpINI, "opcache.preload=/a.php", "stripe=/hook", "sets opcache.preload"},
		{"current/composer.lock", `{"packages": [{"name": "laravel-doctrine/orm"}]}`, "stripe=/hook", "uses laravel-doctrine/orm"},
		{phpINI, "", "mollie-classic=/hook", "run: latest"},
	} {
		f := newAgentFixture(t, toPHP)
		f.write(t, c.file, c.text)
		p := f.apply(t, "current", enforcing(c.route))
		wantRoutes(t, p, untracked)
		wantTexts(t, fmt.Sprint(p.Report), c.reason)
		if strings.Contains(p.Diff(), "prepend") || p.Report.Errors() > 0 {
			t.Errorf("want no errors and no change to PHP, got %v\n%s", p.Report, p.Diff())
		}
	}
}

func TestTransactionsUseTheInboxInsteadOfALock(t *testing.T) {
	f := newAgentFixture(t, toPHP)
	f.write(t, "current/composer.lock", `{"packages": [{"name": "laravel/cashier"}]}`)
	f.Environ = []string{"TWILIO_TOKEN=5d41402abc4b2a76b9719d911017c592"}
	o := enforcing("twilio-voice=/call", "mollie-classic=/mollie")
	o.Agent = agentproto.Transaction
	wantRoutes(t, f.apply(t, "current", o), "inbox transaction hold, "+tracked+", "+untracked)
	if text := f.configText(t); strings.Contains(text, "lock:") {
		t.Errorf("a lock would let transactions run at the same time:\n%s", text)
	}
}

func TestRouteWithItsOwnNginxRulesRunsWithoutTheAgent(t *testing.T) {
	for rules, want := range map[string]string{
		"location = /pay/hook { allow 192.0.2.1; deny all; }":                              untracked,
		"location =/pay/hook { deny all; }":                                                untracked,
		"location /pa { auth_basic provider; }":                                            untracked,
		"location / { location ^~ /pay { auth_request /who; } }":                           untracked,
		"location ~* /HOOK$ { limit_except GET { deny all; } }":                            untracked,
		"location ~ ^/pay/(?!public) { deny all; }":                                        untracked,
		"location /pay { if ($remote_addr != 192.0.2.1) { return 403; } }":                 untracked,
		"location /pay { fastcgi_pass 127.0.0.1:9001; }":                                   untracked,
		`if ($request_uri ~ "^/pay/") { set $deny $outsider; } if ($deny) { return 403; }`: untracked,
		"auth_basic $realm; } map $uri $realm { default off; ~^/pay staff; ":               untracked,
		"allow 127.0.0.1; deny all; location = /pay/hook { allow all; }":                   untracked,
		"location = /pay/hook { allow all; auth_basic off; }":                              tracked,
		"location / { deny 192.0.2.1; }":                                                   tracked,
		"location = /pay { deny all; }":                                                    tracked,
		"location /pay { location /payroll { deny all; } }":                                tracked,
		`location ~ /\.(?!well-known).* { deny all; }`:                                     tracked,
	} {
		t.Run(rules, func(t *testing.T) {
			t.Parallel()
			wantRoutes(t, newAgentFixture(t, toPHP+rules).apply(t, "current", enforcing("stripe=/pay/hook", "stripe=/other")), want+", "+tracked)
		})
	}
}

func TestRouteWithItsOwnApacheRulesRunsWithoutTheAgent(t *testing.T) {
	const htaccess, included, only = "current/public/.htaccess", "apache2/shop.rules", "\nRequire ip 192.0.2.1\n"
	for _, c := range []struct{ file, rules, want string }{
		{included, `<Location "/pay/hook">` + only + "</Location>", untracked},
		{included, "<Location /*/hook>" + only + "</Location>", untracked},
		{included, "<LocationMatch ^/(pay|admin)/>" + only + "</LocationMatch>", untracked},
		{included, "<Directory DIR/current/public/pay>" + only + "</Directory>", untracked},
		{"apache2/conf-enabled/pay.conf", "<Location /pay>" + only + "</Location>", untracked},
		{htaccess, `<If "%{REQUEST_URI} =~ m#^/pay/#">` + only + "</If>", untracked},
		{htaccess, "SetEnvIf Request_URI ^/pay/ provider\nDeny from env=provider", untracked},
		{htaccess, "RewriteCond %{REMOTE_ADDR} !=192.0.2.1\nRewriteRule ^pay/hook$ - [F]", untracked},
		{"current/public/pay/.htaccess", only, untracked},
		{htaccess, "RewriteCond %{REQUEST_URI} (.+)/$\nRewriteRule ^ %1 [L,R=301]\nRewriteRule .* - [E=A:b]\nRewriteRule ^ index.php [L]", tracked},
		{included, "<Location /admin>" + only + "</Location>\n# <Location /pay>\nInclude shop.rules", tracked},
		{"apache2/sites-enabled/blog.conf", "<VirtualHost *>\n<Location /pay>" + only + "</Location>\n</VirtualHost>", tracked},
	} {
		t.Run(c.rules, func(t *testing.T) {
			t.Parallel()
			f := newAgentFixture(t, toApache)
			f.write(t, vhostFile, vhostText+"IncludeOptional shop.rules\n</VirtualHost>")
			f.write(t, c.file, c.rules)
			wantRoutes(t, f.apply(t, "current", enforcing("stripe=/pay/hook", "stripe=/other")), c.want+", "+tracked)
		})
	}
}

func FuzzPathRules(f *testing.F) {
	f.Add(`location ~* ^/a { deny all; } if ($uri = "/a") { return 403; } map $uri $a { ~a 1; }`)
	f.Add("<Location /a*>\nRewriteRule ^(a - [F]\nErrorDocument 503 /a\nAlias /a")
	f.Fuzz(func(_ *testing.T, text string) {
		block, _ := nginxconf.Parse("site", text)
		apache := apacheSite{file: "site", root: "/nonexistent", texts: map[string]string{"site": text}}
		p := Plan{site: site{http: directive{Block: block}, main: directive{Block: block}, apache: apache}}
		p.checkPathRules(&config.Route{Path: "/a/b"})
		doctor.ApacheErrorPages(apache.texts)
	})
}
