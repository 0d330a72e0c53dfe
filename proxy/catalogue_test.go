package proxy_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"oncegate/config"
	"oncegate/delivery"
	"oncegate/provider"
	"oncegate/verify/signing"
)

// catalogueRoutes returns a configuration with two routes for each enforced preset, and the
// names of those presets. With -short, it uses every fifth preset.
func catalogueRoutes(t *testing.T) (text string, names []string) {
	t.Helper()
	presets, err := provider.All()
	if err != nil {
		t.Fatal(err)
	}
	text = "public_url: https://shop.example\nroutes:\n"
	enforced := 0
	for _, p := range presets {
		if p.Mode != "enforce" || p.Run == "latest" {
			continue
		}
		enforced++
		if testing.Short() && enforced%5 != 0 {
			continue
		}
		names = append(names, p.Name)
		rest := fmt.Sprintf("    provider: %s\n", p.Name)
		if secret, err := signing.NewSecret(p.Verify); err == nil {
			rest += fmt.Sprintf("    secrets: %q\n", secret)
		} else if key, err := signing.NewTestKey(p.Verify); err == nil {
			rest += fmt.Sprintf("    test_key: %q\n", key)
		}
		if p.CallerRequired {
			rest += "    caller: {header: Authorization}\n"
		}
		if len(p.Params) > 0 {
			rest += "    params:\n"
		}
		for name, param := range p.Params {
			rest += fmt.Sprintf("      %s: %q\n", name, param.Example)
		}
		for _, route := range []string{p.Name, p.Name + "-failing"} {
			text += fmt.Sprintf("  %s:\n    path: /%s\n%s", route, route, rest)
		}
	}
	if enforced < 60 {
		t.Errorf("got %d enforced presets, want at least 60", enforced)
	}
	return text, names
}

// catalogueDelivery returns the preset's signed sample request. A non-empty body replaces
// the sample's.
func catalogueDelivery(t *testing.T, f *fixture, route *config.Route, body string) *http.Request {
	t.Helper()
	d := route.Preset.Delivery(route.Path)
	d.Target = route.Path
	if strings.Contains(route.Preset.Sample.Target, "?") {
		_, query, _ := strings.Cut(route.Preset.Sample.Target, "?")
		d.Target += "?" + query
	}
	if body != "" {
		d.Body = []byte(body)
	}
	if route.Preset.CallerRequired {
		d.Header.Set("Authorization", "Bearer a")
	}
	if route.Verifier != nil {
		var err error
		if d, err = signing.Complete(route.Verifier, d, time.Now()); err != nil {
			t.Fatal(err)
		}
	}
	return requestOf(t, f, d)
}

func requestOf(t *testing.T, f *fixture, d *delivery.Delivery) *http.Request {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), d.Method, f.front.URL+d.Target, strings.NewReader(string(d.Body)))
	if err != nil {
		t.Fatal(err)
	}
	req.Header = d.Header.Clone()
	return req
}

// Each provider's sample event must take effect once, even if the provider changes the
// payload when it retries. A changed payload must not prevent a retry after a failure.
func TestCatalogue(t *testing.T) {
	t.Parallel()
	text, names := catalogueRoutes(t)
	a := newApp(t)
	f := newFixture(t, a, newMem(), text)
	routes := map[string]*config.Route{}
	for _, route := range f.load("namespace: shop\n" + text).Routes {
		routes[route.Name] = route
	}
	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			f.t = t
			a.take()
			route := routes[name]
			acknowledgement := string(route.Inbox.Response.Body)
			a.reply(200, acknowledgement)
			retry := route.Preset.Sample.Retry
			f.expect(catalogueDelivery(t, f, route, ""), 200, "fresh")
			f.expect(catalogueDelivery(t, f, route, ""), 200, "replay")
			f.expect(catalogueDelivery(t, f, route, retry), 200, "replay")
			f.wantHits(1)

			route = routes[name+"-failing"]
			a.reply(500, "no")
			f.expect(catalogueDelivery(t, f, route, ""), 500, "failed")
			a.reply(200, acknowledgement)
			f.expect(catalogueDelivery(t, f, route, retry), 200, "fresh")
			f.expect(catalogueDelivery(t, f, route, ""), 200, "replay")
			f.wantHits(3)
		})
	}
}
