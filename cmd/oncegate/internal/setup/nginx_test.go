package setup

import (
	"fmt"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"oncegate/config"
	"oncegate/internal/testenv"
	"oncegate/transport/routing"
)

// A page that nginx serves by itself takes no turn, and nothing would say so.
func TestSnippetSendsPages(t *testing.T) {
	text := snippet(&config.Config{
		PublicURL: &url.URL{Scheme: "https"},
		Pages:     []*config.Page{{Path: "/checkout/success"}, {PathMatches: regexp.MustCompile(`^/order-received/(\d+)$`)}},
	})
	for _, want := range []string{`checkout([/=]|%(25)*2f)+success`, `if ($uri ~ "^/order-received/(\\d+)$") { rewrite`} {
		if !strings.Contains(text, want) {
			t.Errorf("%s is missing in:\n%s", want, text)
		}
	}
}

func TestSnippetSendsEverySpelling(t *testing.T) {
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
				t.Errorf("%s is answered by %q, want %s", target, got, want)
			}
		}
	}
}
