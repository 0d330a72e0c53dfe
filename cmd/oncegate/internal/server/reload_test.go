package server

import (
	"fmt"
	"strings"
	"testing"

	"oncegate/config"
	"oncegate/config/configfile"
	"oncegate/lock"
	"oncegate/telemetry"
)

func TestReloadReportsEveryChangedRoute(t *testing.T) {
	t.Parallel()
	with := func(first, second string) *config.Config {
		const route = "provider: stripe, secrets: whsec_of_these_tests_only"
		file := t.TempDir() + "/oncegate.yaml"
		writeFile(t, file, "upstream: http://127.0.0.1:1\nstate_dir: /x\nroutes:\n"+
			"  a: {path: /a, "+first+route+"}\n  b: {path: /b, "+second+route+"}\n")
		c, err := configfile.Load(configfile.Options{Path: file})
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	got := fmt.Sprint(checkClaimsKept(with("", ""), with("scope: c, ", "scope: d, "), nil))
	if !strings.Contains(got, "under scope c") || !strings.Contains(got, "under scope d") {
		t.Errorf("the error does not mention both routes: %s", got)
	}
}

func TestScopesThatMayChange(t *testing.T) {
	with := func(scope string, handling config.Handling) *config.Config {
		return &config.Config{Routes: []*config.Route{{Name: "shop", Scope: scope, Handling: handling}}}
	}
	waiting := lock.Backlog{Events: 1}
	for _, c := range []struct {
		name     string
		was      config.Handling
		inbox    telemetry.Inbox // of the new scope
		rejected bool
	}{
		{"route was not enforced", config.HandleObserve, telemetry.Inbox{}, false},
		{"new scope has inbox events without a route", config.HandleDirect, telemetry.Inbox{Backlog: waiting}, false},
		{"new scope already has a route", config.HandleDirect, telemetry.Inbox{Backlog: waiting, Routed: true}, true},
	} {
		if err := checkClaimsKept(with("a", c.was), with("b", config.HandleDirect), map[string]telemetry.Inbox{"b": c.inbox}); (err != nil) != c.rejected {
			t.Errorf("%s: error = %v, want an error: %v", c.name, err, c.rejected)
		}
	}
}

func TestReloadMayAddAndRemoveEndpoints(t *testing.T) {
	with := func(names ...string) *config.Config {
		c := &config.Config{}
		for _, name := range names {
			c.Routes = append(c.Routes, &config.Route{Name: name, Scope: name, Handling: config.HandleDirect})
		}
		return c
	}
	for _, next := range []*config.Config{with("a", "b"), with("a", "b", "c"), with("b")} {
		if err := checkClaimsKept(with("a", "b"), next, nil); err != nil {
			t.Error(err)
		}
	}
	if checkClaimsKept(with("a", "b"), with("a", "renamed"), nil) == nil {
		t.Error("a renamed route was allowed to lose its claims")
	}
}
