package proxy_test

import (
	"fmt"
	"net/http"
	"net/url"
	"testing"

	"oncegate/config"
	"oncegate/proxy/probe"
)

func TestProbe(t *testing.T) {
	t.Parallel()
	for mode, result := range map[string]string{"enforce": "fresh", "observe": "observed"} {
		t.Run("oncegate responds itself in mode "+mode, func(t *testing.T) {
			f := newFixture(t, newApp(t), newMem(), acmeRoute(jsonID+"\nmode: "+mode))
			f.expect(f.post("/hooks/acme", "", "Oncegate-Probe", "1"), 422, "probe")
			f.wantHits(0)
			// A request with a body is a delivery, even if it has the probe header.
			f.expect(f.acme(`{"id":"evt_1"}`, "Oncegate-Probe", "1"), 200, result)
		})
	}
}

func TestPrefixBesideItsBarePathIsNotBypassed(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"enforce", "observe", "off"} {
		f := newFixture(t, newApp(t), newMem(), fmt.Sprintf(`routes:
  stripe: {path: /stripe/webhook, provider: stripe, secrets: %s, mode: %s}
  tenants: {path_prefix: /stripe/webhook/, provider: stripe, run: turns}
`, secret, mode))
		origin, _ := url.Parse(f.front.URL)
		for _, route := range f.engine.Table().Config.Routes {
			if route.Handling == config.HandleOff {
				continue
			}
			prober := probe.Prober{Client: http.DefaultClient, Namespace: "shop", Route: route}
			results := prober.Survey(t.Context(), probe.Origin{URL: origin, Public: true})
			if got := results[0].Mode; got != route.Mode() {
				t.Errorf("mode %s: the probe of %s found the mode %q, want %q", mode, route.Name, got, route.Mode())
			}
			for _, result := range results {
				if result.By == probe.Other {
					t.Errorf("mode %s: %s seems to bypass %s (status %d)", mode, result.Target, route.Name, result.Status)
				}
			}
		}
	}
}
