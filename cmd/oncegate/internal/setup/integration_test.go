//go:build integration

package setup

import (
	"fmt"
	"net/url"
	"os"
	"testing"

	"oncegate/config"
	"oncegate/internal/testenv"
	"oncegate/transport/routing"
)

func TestSnippetMatchesURLVariants(t *testing.T) {
	text := snippet(&config.Config{PublicURL: &url.URL{Scheme: "https"}, Routes: []*config.Route{
		{Path: "/wc-api/wc_stripe"}, {Path: "/wp-json/paypal/v1/incoming"},
		{Path: "/", Pattern: routing.Pattern{Match: []routing.Condition{{Query: "pay_hook"}}}},
	}})
	nginx := testenv.Nginx(t, func(listen, dir string) string {
		return fmt.Sprintf(`upstream oncegate { server unix:%[1]s/s; } server { listen unix:%[1]s/s; return 200 oncegate; }
server { listen %s; %s location / { return 200 app; } }`, dir, listen, text)
	})
	for want, targets := range map[string][]string{
		"oncegate": {
			"/?wc-api=wc_stripe", "/?wc-api=wc%5Fstripe", "/?wc%2Dapi=wc_stripe", "/?+wc-api=wc_stripe", "/?wc-api=wc_<b>str!ipe", "/shopwc-api/wc_stripe",
			"/?rest_route=/paypal/v1/%69ncoming", "/wp-json/paypal/v1/%2569ncoming", "/?rest_route=%2Fpaypal%252Fv1/incoming",
			"/#/wc-api/wc_stripe", "/wp-json/paypal/v1/incoming%0a/../x", "/wp-json/paypal/v1/incoming%0a/%2e%2e/x",
			"/?pay.hook=1", "/?pay[hook=1", "/?a&%20pay+hook=1",
		},
		"app": {"/", "/?wc-ajax=checkout", "/?rest_route=%2Fwp%2Fv2%2Fmedia", "/?s=caf%C3%A9%20100%25&to=%252F..%2Fa%40b%5B%5D", "/a..b"},
	} {
		for _, target := range targets {
			client := testenv.Dial(t, nginx.Addr)
			client.Get(target)
			if _, got := client.ReadResponse(t); got != want {
				t.Errorf("%s reached %q, want %s", target, got, want)
			}
		}
	}
}

func TestOptionalSegments(t *testing.T) {
	r := newFixture(t, mainSite+"}")
	must(t, os.Chmod(r.dir, 0o755)) // artisan is not run as root
	r.write(t, "current/artisan", `[{"method":"POST","uri":"stripe/webhook/{configKey?}"}]`)
	_, output := r.plan(t, "current", Options{Kind: Laravel, Routes: []string{"stripe=/stripe/webhook/connect"}})
	wantTexts(t, output, "{webhook /stripe/webhook/{configKey?} warning", `+    path: "/stripe/webhook"`, `+    path: "/stripe/webhook/connect"`)
}
