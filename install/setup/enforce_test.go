package setup

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"oncegate/admin/health"
	"oncegate/config"
	"oncegate/config/configfile"
	"oncegate/transport/agentproto"
)

// editMode changes the top-level mode by hand.
func (f fixture) editMode(t *testing.T, from, to string) {
	f.write(t, "etc/oncegate.yaml", strings.Replace(f.configText(t), "\nmode: "+from, "\nmode: "+to, 1))
}

// wantAgentWarnings checks for which routes status would warn that the agent is not loaded. Each
// warning must contain the texts, and must not cause a notification.
func (f fixture) wantAgentWarnings(t *testing.T, want string, texts ...string) {
	t.Helper()
	sites, err := f.Sites()
	must(t, err)
	c, err := configfile.Load(configfile.Options{Path: f.configFile()}, configfile.WithoutSecrets)
	must(t, err)
	var routes []string
	for _, problem := range sites[0].Check(c) {
		wantTexts(t, problem.Reason+problem.NextStep, "without the PHP agent", "`oncegate init --site shop.example --apply`")
		wantTexts(t, problem.Reason+problem.NextStep, texts...)
		var report health.Report
		report.Add(problem)
		if report.NeedsAttention || len(report.Notifiable()) > 0 {
			t.Errorf("got %+v, want a warning without a notification", problem)
		}
		routes = append(routes, problem.Route)
	}
	if got := strings.Join(routes, " "); got != want {
		t.Errorf("got warnings for %q, want %q", got, want)
	}
}

func newObservedLaravel(t *testing.T, agent agentproto.Mode) fixture {
	f := newAgentFixture(t, toPHP)
	f.apply(t, "current", Options{Kind: Laravel, Routes: []string{"stripe=/a", "stripe=/b"}, Agent: agent})
	return f
}

func TestRouteEnforcedByHandGetsAWarningAndThenTheAgent(t *testing.T) {
	f := newObservedLaravel(t, "")
	f.wantAgentWarnings(t, "")

	f.write(t, "etc/oncegate.yaml", f.configText(t)+"    mode: enforce\n")
	f.wantAgentWarnings(t, "stripe-2")
	p := f.apply(t, "current", Options{Kind: Laravel})
	wantRoutes(t, p, "observe off retry, "+tracked)
	wantTexts(t, p.Diff(), "+auto_prepend_file")
	f.wantAgentWarnings(t, "")

	f.editMode(t, "observe", "enforce")
	f.wantAgentWarnings(t, "stripe")
	p = f.apply(t, "current", Options{Kind: Laravel})
	wantRoutes(t, p, tracked+", "+tracked)
	f.wantAgentWarnings(t, "")
	if p.Mode != config.ModeObserve {
		t.Errorf("the recorded mode became %s", p.Mode)
	}
}

func TestNoAgentWarningIfInitWouldNotLoadIt(t *testing.T) {
	for _, choice := range []string{"agent: off", "on_unknown: hold"} {
		t.Run(choice, func(t *testing.T) {
			f := newObservedLaravel(t, "")
			f.write(t, "etc/oncegate.yaml", f.configText(t)+"    mode: enforce\n    "+choice+"\n")
			f.wantAgentWarnings(t, "")
			if diff := f.apply(t, "current", Options{Kind: Laravel}).Diff(); diff != "" {
				t.Errorf("init changes:\n%s", diff)
			}
		})
	}
	t.Run("--agent off", func(t *testing.T) {
		f := newObservedLaravel(t, agentproto.Off)
		f.editMode(t, "observe", "enforce")
		f.wantAgentWarnings(t, "")
		wantRoutes(t, f.apply(t, "current", Options{Kind: Laravel}), untracked+", "+untracked)
	})
	t.Run("not Laravel", func(t *testing.T) {
		f := newAgentFixture(t, toPHP)
		f.apply(t, "current", Options{})
		f.editMode(t, "observe", "enforce")
		f.wantAgentWarnings(t, "")
	})
}

const poolWithBasedir = poolText + "php_admin_value[open_basedir] = /srv\n"

func TestAgentThatCannotLoadIsReportedUntilItLoadsOrIsTurnedOff(t *testing.T) {
	for name, c := range map[string]struct {
		edit, laterPool string
		laterAgent      agentproto.Mode
	}{
		"it loads":                         {"", poolText, ""},
		"it loads, with an edited file":    {"# edited\n", poolText, ""},
		"--agent off":                      {"", poolWithBasedir, agentproto.Off},
		"--agent off, with an edited file": {"# edited\n", poolWithBasedir, agentproto.Off},
	} {
		t.Run(name, func(t *testing.T) {
			f := newObservedLaravel(t, "")
			f.write(t, "etc/oncegate.yaml", f.configText(t)+c.edit)
			f.write(t, agentPool, poolWithBasedir)
			for _, mode := range []config.Mode{config.ModeOff, config.ModeObserve} {
				f.apply(t, "current", Options{Kind: Laravel, Mode: mode})
				f.wantAgentWarnings(t, "")
				f.apply(t, "current", enforcing())
				f.wantAgentWarnings(t, "stripe stripe-2", "open_basedir in "+f.Pools[0], "--agent off --apply`")
			}
			f.apply(t, "current", Options{Kind: Laravel})
			f.wantAgentWarnings(t, "stripe stripe-2", "open_basedir")

			f.write(t, agentPool, c.laterPool)
			f.apply(t, "current", Options{Kind: Laravel, Agent: c.laterAgent})
			f.wantAgentWarnings(t, "")
		})
	}
}

func TestAgentThatCannotLoadIsNotReportedForARouteThatWouldNotUseIt(t *testing.T) {
	const stripe = "path: /c, provider: stripe, secrets: whsec_of_these_tests_only"
	for name, settings := range map[string]string{
		"batches":          "path: /c, provider: gocardless, secrets: secret_of_these_tests_only",
		"a preset's body":  "path: /c, provider: multisafepay, secrets: secret_of_these_tests_only",
		"its own body":     stripe + `, success: ["200 OK"]`,
		"run: latest":      "path: /c, provider: mollie-classic",
		"run: turns":       "path: /c, run: turns",
		"its own upstream": stripe + `, upstream: "http://127.0.0.1:1"`,
		"agent: off":       stripe + ", agent: off",
		"on_unknown: hold": stripe + ", on_unknown: hold",
	} {
		t.Run(name, func(t *testing.T) {
			f := newObservedLaravel(t, "")
			f.write(t, "etc/oncegate.yaml", f.configText(t)+"  other: {"+settings+"}\n")
			f.write(t, agentPool, poolWithBasedir)
			f.apply(t, "current", enforcing())
			f.wantAgentWarnings(t, "stripe stripe-2")
		})
	}
}

func TestOctaneGetsNoLastingAgentWarning(t *testing.T) {
	for _, packages := range []string{"", `{"name": "laravel-doctrine/orm"}`} {
		f := newAgentFixture(t, "location @octane { proxy_pass http://127.0.0.1:8000; }")
		f.write(t, "current/composer.lock", `{"packages": [`+packages+`]}`)
		wantRoutes(t, f.apply(t, "current", enforcing("stripe=/a")), untracked)
		f.wantAgentWarnings(t, "")
	}
}

func TestInitWithoutAModeChangesNoMode(t *testing.T) {
	t.Run("the file is edited back to what init first wrote", func(t *testing.T) {
		f := newFixture(t, mainSite+"}")
		f.apply(t, "current", Options{})
		f.editMode(t, "observe", "enforce")
		f.apply(t, "current", Options{Mode: config.ModeEnforce})
		f.editMode(t, "enforce", "observe")
		wantRoutes(t, f.apply(t, "current", Options{}), "observe off retry")
	})
	t.Run("a route is added to a site that uses transactions", func(t *testing.T) {
		f := newAgentFixture(t, toPHP)
		o := enforcing("stripe=/a")
		o.Agent = agentproto.Transaction
		f.apply(t, "current", o)
		f.write(t, "etc/oncegate.yaml", f.configText(t)+"  new: {path: /new, provider: stripe, secrets: whsec_of_these_tests_only}\n")
		wantRoutes(t, f.apply(t, "current", Options{Kind: Laravel}), "inbox transaction hold, "+tracked)
	})
}

// Each reload can kill the running requests.
func TestEnforcingWithALimitReloadsPHPOnce(t *testing.T) {
	ready := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer ready.Close()
	for _, agent := range []agentproto.Mode{agentproto.Track, agentproto.Off} {
		f := newAgentFixture(t, toPHP)
		f.write(t, "systemctl", "#!/bin/sh\necho $* >> DIR/calls")
		must(t, os.Chmod(f.dir+"/systemctl", 0o755))
		t.Setenv("PATH", f.dir)
		o := enforcing("stripe=/hook")
		o.Agent = agent
		o.AppLimit = time.Minute
		p := f.apply(t, "current", o)
		p.Config.Health = ready.Listener.Addr().String()
		p.Config.Routes = nil // there is no agent to ask

		must(t, p.loadAgent(t.Context()))
		must(t, p.activate(t.Context()))
		calls, err := read(f.dir + "/calls")
		must(t, err)
		if n := strings.Count(calls.Text, "reload php8.2-fpm"); n != 1 {
			t.Errorf("with --agent %s, PHP-FPM was reloaded %d times, want once", agent, n)
		}
	}
}

func TestInitWarnsIfPHPDisplaysErrors(t *testing.T) {
	for value, want := range map[string]bool{"On": true, "Off": false} {
		for server, file := range map[string]string{toPHP: phpINI, toApache: "php/8.2/apache2/php.ini"} {
			f := newAgentFixture(t, server)
			if server == toApache {
				f.write(t, vhostFile, vhostText+"</VirtualHost>")
			}
			f.write(t, file, "display_errors = "+value)
			report := fmt.Sprint(f.apply(t, "current", Options{}).Report)
			if strings.Contains(report, "display_errors is on") != want {
				t.Errorf("with %s in %s, the report is %s", value, file, report)
			}
		}
	}
}
