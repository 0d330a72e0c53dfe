package setup

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"oncegate/config"
	"oncegate/transport/agentproto"
)

// editMode changes the top-level mode by hand.
func (f fixture) editMode(t *testing.T, from, to string) {
	f.write(t, "etc/oncegate.yaml", strings.Replace(f.configText(t), "\nmode: "+from, "\nmode: "+to, 1))
}

// wantAgentWarnings checks for which routes status would warn that the agent is not loaded.
func (f fixture) wantAgentWarnings(t *testing.T, want string) {
	t.Helper()
	sites, err := f.Sites()
	must(t, err)
	c, err := config.Load(config.Options{Path: f.configFile()}, config.WithoutSecrets)
	must(t, err)
	var routes []string
	for _, problem := range sites[0].Check(c) {
		wantTexts(t, problem.Reason+problem.NextStep, "without the PHP agent", "`oncegate init --site shop.example --apply`")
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
	t.Run("init has tried", func(t *testing.T) {
		f := newObservedLaravel(t, "")
		f.write(t, phpINI, "opcache.preload=/a.php")
		f.editMode(t, "observe", "enforce")
		wantTexts(t, fmt.Sprint(f.apply(t, "current", Options{Kind: Laravel}).Report), "init does not load the agent")
		f.wantAgentWarnings(t, "")
	})
	t.Run("not Laravel", func(t *testing.T) {
		f := newAgentFixture(t, toPHP)
		f.apply(t, "current", Options{})
		f.editMode(t, "observe", "enforce")
		f.wantAgentWarnings(t, "")
	})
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
