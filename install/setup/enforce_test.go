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
func (r fixture) editMode(t *testing.T, from, to string) {
	r.write(t, "etc/oncegate.yaml", strings.Replace(r.configText(t), "\nmode: "+from, "\nmode: "+to, 1))
}

// wantAgentWarnings checks for which routes status would warn that the agent is not loaded.
func (r fixture) wantAgentWarnings(t *testing.T, want string) {
	t.Helper()
	sites, err := r.Sites()
	must(t, err)
	c, err := config.Load(config.Options{Path: r.configFile()}, config.WithoutSecrets)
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
	r := newAgentFixture(t, toPHP)
	r.apply(t, "current", Options{Kind: Laravel, Routes: []string{"stripe=/a", "stripe=/b"}, Agent: agent})
	return r
}

func TestRouteEnforcedByHandGetsAWarningAndThenTheAgent(t *testing.T) {
	r := newObservedLaravel(t, "")
	r.wantAgentWarnings(t, "")

	r.write(t, "etc/oncegate.yaml", r.configText(t)+"    mode: enforce\n")
	r.wantAgentWarnings(t, "stripe-2")
	p := r.apply(t, "current", Options{Kind: Laravel})
	wantRoutes(t, p, "observe off retry, "+tracked)
	wantTexts(t, p.Diff(), "+auto_prepend_file")
	r.wantAgentWarnings(t, "")

	r.editMode(t, "observe", "enforce")
	r.wantAgentWarnings(t, "stripe")
	p = r.apply(t, "current", Options{Kind: Laravel})
	wantRoutes(t, p, tracked+", "+tracked)
	r.wantAgentWarnings(t, "")
	if p.Mode != config.ModeObserve {
		t.Errorf("the recorded mode became %s", p.Mode)
	}
}

func TestNoAgentWarningIfInitWouldNotLoadIt(t *testing.T) {
	for _, choice := range []string{"agent: off", "on_unknown: hold"} {
		t.Run(choice, func(t *testing.T) {
			r := newObservedLaravel(t, "")
			r.write(t, "etc/oncegate.yaml", r.configText(t)+"    mode: enforce\n    "+choice+"\n")
			r.wantAgentWarnings(t, "")
			if diff := r.apply(t, "current", Options{Kind: Laravel}).Diff(); diff != "" {
				t.Errorf("init changes:\n%s", diff)
			}
		})
	}
	t.Run("--agent off", func(t *testing.T) {
		r := newObservedLaravel(t, agentproto.Off)
		r.editMode(t, "observe", "enforce")
		r.wantAgentWarnings(t, "")
		wantRoutes(t, r.apply(t, "current", Options{Kind: Laravel}), untracked+", "+untracked)
	})
	t.Run("init has tried", func(t *testing.T) {
		r := newObservedLaravel(t, "")
		r.write(t, phpINI, "opcache.preload=/a.php")
		r.editMode(t, "observe", "enforce")
		wantTexts(t, fmt.Sprint(r.apply(t, "current", Options{Kind: Laravel}).Report), "init does not load the agent")
		r.wantAgentWarnings(t, "")
	})
	t.Run("not Laravel", func(t *testing.T) {
		r := newAgentFixture(t, toPHP)
		r.apply(t, "current", Options{})
		r.editMode(t, "observe", "enforce")
		r.wantAgentWarnings(t, "")
	})
}

func TestInitWithoutAModeChangesNoMode(t *testing.T) {
	t.Run("the file is edited back to what init first wrote", func(t *testing.T) {
		r := newFixture(t, mainSite+"}")
		r.apply(t, "current", Options{})
		r.editMode(t, "observe", "enforce")
		r.apply(t, "current", Options{Mode: config.ModeEnforce})
		r.editMode(t, "enforce", "observe")
		wantRoutes(t, r.apply(t, "current", Options{}), "observe off retry")
	})
	t.Run("a route is added to a site that uses transactions", func(t *testing.T) {
		r := newAgentFixture(t, toPHP)
		o := enforcing("stripe=/a")
		o.Agent = agentproto.Transaction
		r.apply(t, "current", o)
		r.write(t, "etc/oncegate.yaml", r.configText(t)+"  new: {path: /new, provider: stripe, secrets: whsec_of_these_tests_only}\n")
		wantRoutes(t, r.apply(t, "current", Options{Kind: Laravel}), "inbox transaction hold, "+tracked)
	})
}

// Each reload can kill the running requests.
func TestEnforcingWithALimitReloadsPHPOnce(t *testing.T) {
	ready := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer ready.Close()
	for _, agent := range []agentproto.Mode{agentproto.Track, agentproto.Off} {
		r := newAgentFixture(t, toPHP)
		r.write(t, "systemctl", "#!/bin/sh\necho $* >> DIR/calls")
		must(t, os.Chmod(r.dir+"/systemctl", 0o755))
		t.Setenv("PATH", r.dir)
		o := enforcing("stripe=/hook")
		o.Agent = agent
		o.AppLimit = time.Minute
		p := r.apply(t, "current", o)
		p.Config.Health = ready.Listener.Addr().String()
		p.Config.Routes = nil // there is no agent to ask

		must(t, p.loadAgent(t.Context()))
		must(t, p.activate(t.Context()))
		calls, err := read(r.dir + "/calls")
		must(t, err)
		if n := strings.Count(calls.Text, "reload php8.2-fpm"); n != 1 {
			t.Errorf("with --agent %s, PHP-FPM was reloaded %d times, want once", agent, n)
		}
	}
}

func TestInitWarnsIfPHPDisplaysErrors(t *testing.T) {
	for value, want := range map[string]bool{"On": true, "Off": false} {
		for server, file := range map[string]string{toPHP: phpINI, toApache: "php/8.2/apache2/php.ini"} {
			r := newAgentFixture(t, server)
			if server == toApache {
				r.write(t, vhostFile, vhostText+"</VirtualHost>")
			}
			r.write(t, file, "display_errors = "+value)
			report := fmt.Sprint(r.apply(t, "current", Options{}).Report)
			if strings.Contains(report, "display_errors is on") != want {
				t.Errorf("with %s in %s, the report is %s", value, file, report)
			}
		}
	}
}
