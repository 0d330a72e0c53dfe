package setup

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"oncegate/admin/doctor"
	"oncegate/proxy/probe"
)

// balancer starts a server that answers as the given replicas in turn, and returns its address. The
// ID "" is a server without oncegate.
func balancer(t *testing.T, replicas ...string) string {
	var requests atomic.Int64
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if id := replicas[int(requests.Add(1))%len(replicas)]; id != "" {
			probe.Pong(w, id)
		} else {
			http.NotFound(w, req)
		}
	}))
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

// planBehind returns the plan of a server whose replica is "own". local answers as its nginx, and
// public as the load balancer.
func planBehind(t *testing.T, store, local string, public ...string) *Plan {
	f := newFixture(t, strings.Replace(mainSite, "443 ssl", balancer(t, local), 1)+"}")
	p := f.apply(t, "current", Options{Store: store})
	p.Listen = balancer(t, "own")
	p.Config.Listen = p.Listen
	p.Config.PublicURL = &url.URL{Scheme: "http", Host: balancer(t, public...)}
	return p
}

func TestRolloutIsToldFromABypass(t *testing.T) {
	for name, c := range map[string]struct {
		store, local string
		public       []string
		want         []doctor.Verdict
	}{
		"first of two servers":        {otherStore, "own", []string{"own", ""}, []doctor.Verdict{doctor.Warning}},
		"out of the load balancer":    {otherStore, "own", []string{""}, []doctor.Verdict{doctor.Warning}},
		"last server":                 {otherStore, "own", []string{"own", "other"}, nil},
		"its own nginx is bypassing":  {otherStore, "", []string{"other", ""}, nil},
		"several servers on SQLite":   {"", "own", []string{"own", ""}, []doctor.Verdict{doctor.Error}},
		"one server with a wrong URL": {"", "own", []string{""}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var got []doctor.Verdict
			for _, finding := range planBehind(t, c.store, c.local, c.public...).checkRollout(t.Context()) {
				got = append(got, finding.Verdict)
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("the verdicts are %v, want %v", got, c.want)
			}
		})
	}
}

func TestRouteThatAnotherServerLacksIsNotProbed(t *testing.T) {
	p := planBehind(t, otherStore, "own", "")
	report, _ := p.probeRoutes(t.Context(), map[string][]string{"stripe": {"web2"}})
	if report.Errors() > 0 {
		t.Errorf("got errors: %v", report)
	}
	wantTexts(t, fmt.Sprint(report), "off or missing on web2")
}

func TestThisServersSitesAreNotOtherReplicas(t *testing.T) {
	p := planBehind(t, "", "own", "own", "blog", "other", "")
	p.others = []record{{Listen: balancer(t, "blog")}}
	if got := p.OtherReplicas(t.Context()); !slices.Equal(got, []string{"other"}) {
		t.Errorf("the other replicas are %q, want only other", got)
	}
}
