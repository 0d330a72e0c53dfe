package setup

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"oncegate/transport/agentproto"
)

// fakeCommands replaces systemctl with a shell script. The other commands that init runs succeed
// without doing anything.
func (f fixture) fakeCommands(t *testing.T, systemctl string) {
	for name, script := range map[string]string{"systemctl": systemctl, "nginx": "", "php-fpm8.2": "", "chown": ""} {
		f.write(t, "bin/"+name, "#!/bin/sh\n"+script+"\n")
		must(t, os.Chmod(f.dir+"/bin/"+name, 0o755))
	}
	t.Setenv("PATH", f.dir+"/bin:"+hostPath)
}

// init must not send webhooks through oncegate until the agent works. Otherwise the inbox could
// acknowledge a webhook, and never deliver it because init fails and rolls back.
func TestWebhooksAreNotInterceptedUntilTheAgentWorks(t *testing.T) {
	f := newAgentFixture(t, toPHP)
	f.fakeCommands(t, `[ "$*" != "reload nginx" ] || cat DIR/snippets/oncegate.conf >> DIR/loaded`)
	ctx, stopRetrying := context.WithCancel(t.Context())
	defer stopRetrying()
	withoutAgent := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, req *http.Request) {
		if req.URL.Path == agentproto.Path {
			stopRetrying()
		}
	}))
	defer withoutAgent.Close()
	p, _ := f.plan(t, "current", withAgent())
	p.Config.Health = withoutAgent.Listener.Addr().String()
	for _, route := range p.Config.Routes {
		route.Upstream.Address = p.Config.Health
	}

	wantTexts(t, fmt.Sprint(p.Apply(ctx)), " the agent: ", "all changes were rolled back")
	loaded, err := os.ReadFile(f.dir + "/loaded")
	must(t, err)
	if strings.Contains(string(loaded), "proxy_pass") {
		t.Error("nginx sent webhooks to oncegate before the rollback")
	}
}

func TestUndoAfterPHPVersionIsUninstalled(t *testing.T) {
	f := newAgentFixture(t, toPHP)
	f.fakeCommands(t, `case "$*" in *php8.2-fpm*) echo Unit not found; exit 5; esac`)
	o := withAgent()
	o.AppLimit = time.Minute
	p, _ := f.plan(t, "current", o)
	f.writeFiles(t, p)
	_, err := f.Undo(t.Context(), false)
	must(t, err)
}

func TestNewSiteDoesNotInheritTheFilesOfAnUndoneOne(t *testing.T) {
	f := newFixture(t, mainSite+"} server { server_name blog.example; root DIR/blog; }")
	f.fakeCommands(t, "")
	f.write(t, "etc/env", "STRIPE_WEBHOOK_SECRET=whsec_of_the_undone_site\n")
	f.write(t, "blog/.env", "STRIPE_WEBHOOK_SECRET=whsec_of_the_site_that_is_new\n")
	store := f.apply(t, "current", Options{}).Config.Store.Path
	_, err := f.Undo(t.Context(), false)
	must(t, err)
	blog := f.apply(t, "blog", Options{Routes: []string{"stripe=/hook"}})
	if secret := blog.env[stripeVariable]; secret != "whsec_of_the_site_that_is_new" || blog.Config.Store.Path == store {
		t.Errorf("the new site uses %s and %s", secret, blog.Config.Store.Path)
	}
	if again := f.apply(t, "current", Options{}).Config.Store.Path; again != store {
		t.Errorf("the undone site returned with the store %s, want %s", again, store)
	}
}
