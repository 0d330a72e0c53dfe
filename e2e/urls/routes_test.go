package urls

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// Every URL variant that Laravel routes to the webhook handler must be either verified and
// claimed, or rejected.
func TestURLVariants(t *testing.T) {
	shop := harness.NewShop(t, harness.ShopOptions{Work: time.Millisecond})

	t.Run("behind nginx", func(t *testing.T) {
		gate := binary.Serve(t, harness.Config{Upstream: shop.URL, Routes: harness.StripeRoute})
		tryURLVariants(t, shop, 1000, shop.Addr, gate.Addr())
	})
	t.Run("straight to php-fpm", func(t *testing.T) {
		fcgi := shop.FastCGI()
		open := binary.Serve(t, harness.Config{Upstream: fcgi, Routes: harness.StripeRouteWith("mode: off")})
		gate := binary.Serve(t, harness.Config{Upstream: fcgi, Routes: harness.StripeRoute})
		tryURLVariants(t, shop, 2000, open.Addr(), gate.Addr())
	})
}

// tryURLVariants checks that no variant of the webhook's URL bypasses oncegate. It sends
// each variant to open, an unprotected address, to see whether it reaches the handler. It
// then sends the variant to guarded, oncegate's address, once unsigned and twice signed.
// first is the number of the first event to use.
func tryURLVariants(t *testing.T, shop *harness.Shop, first int, open, guarded string) {
	for i, form := range harness.URLVariants() {
		t.Run(form, func(t *testing.T) {
			_, leadsThere := reachesHandler(open, "POST", form)
			unsigned, reached := reachesHandler(guarded, "POST", form)
			if reached {
				t.Fatalf("an unsigned delivery bypassed oncegate: %v", unsigned)
			}
			if unsigned.Err != nil || unsigned.Status/100 == 3 {
				t.Errorf("unsigned: %v", unsigned)
			}
			if !leadsThere {
				return
			}
			if unsigned.Status/100 != 4 {
				t.Errorf("an unsigned delivery to a variant of the webhook's URL was not rejected: %v", unsigned)
			}
			event := harness.NewEvent(first + i)
			lines := []string{"POST " + form + " HTTP/1.1", "Host: shop.example", "Content-Type: application/json",
				"Stripe-Signature: " + event.Delivery().Header.Get("Stripe-Signature")}
			one, two := harness.SendRaw(guarded, lines, event.Body), harness.SendRaw(guarded, lines, event.Body)
			if one.OK() && (one.Result() != "fresh" || two.Result() != "replay" || !bytes.Equal(one.Body, two.Body)) {
				t.Errorf("delivered twice: %v, then %v", one, two)
			}
			runs := 0
			for _, run := range shop.Runs(t) {
				if run.Event == event.ID {
					runs++
				}
			}
			if one.OK() && runs != 1 || !one.OK() && runs != 0 {
				t.Errorf("the handler ran %d times; the responses were %v, then %v", runs, one, two)
			}
		})
	}
}

// Other HTTP methods and Laravel's method overrides must not bypass the route.
func TestMethodOverrides(t *testing.T) {
	shop := harness.NewShop(t, harness.ShopOptions{Work: time.Millisecond})
	gate := binary.Serve(t, harness.Config{Upstream: shop.URL, Routes: harness.StripeRoute})

	for _, method := range []string{"GET", "HEAD", "OPTIONS", "PUT", "PATCH", "DELETE", "PROPFIND", "post", "Post"} {
		for _, header := range []string{"X-Nothing: POST", "X-HTTP-Method-Override: POST", "X-HTTP-Method: POST", "X-Method-Override: POST"} {
			t.Run(method+" "+header, func(t *testing.T) {
				resp, reached := reachesHandler(gate.Addr(), method, harness.WebhookPath+"?_method=POST", header)
				if reached {
					t.Fatalf("an unsigned request bypassed oncegate: %v", resp)
				}
				if slices.Contains([]string{"PUT", "PATCH", "DELETE"}, method) && resp.Status != 405 {
					t.Errorf("%v, want 405", resp)
				}
			})
		}
	}
}

// Pass-through requests must keep their exact target, without normalization.
func TestRawTarget(t *testing.T) {
	app := harness.NewApp(t, testenv.Port(t), func(*harness.Request) harness.Reply { return harness.Reply{} })
	gate := binary.Serve(t, harness.Config{Upstream: app.URL, Routes: harness.StripeRoute})

	for _, target := range []string{
		"/a%2Fb/%2e%2e/c", "//x", "/x//y", "/caf%C3%A9", "/a;b=c", "/WEBHOOKS/stripe", "/x/../y", "/x/./y/..", "/?", "/?a=b&&c;d=%zz", "/a?b?c",
		"/a%00b", "/+%20", "/a|b", "/~!$&'()*,;=:@", "/%7Euser", "/index.php/other",
	} {
		t.Run(target, func(t *testing.T) {
			before := len(app.Requests())
			resp := harness.SendRaw(gate.Addr(), []string{"GET " + target + " HTTP/1.1", "Host: shop.example"}, nil)
			if !resp.OK() {
				t.Fatal(resp)
			}
			if got := app.Requests()[before].Target; got != target {
				t.Errorf("the app got %q", got)
			}
		})
	}
}

// Clients must not be able to send Oncegate-* headers to the app.
func TestForgedHeadersAreRemoved(t *testing.T) {
	app := harness.NewApp(t, testenv.Port(t), func(*harness.Request) harness.Reply { return harness.Reply{} })
	gate := binary.Serve(t, harness.Config{Upstream: app.URL, Routes: harness.StripeRoute})
	event := harness.NewEvent(1)
	forged := []string{"Oncegate-Event: stripe:evt_forged", "Oncegate-Attempt: 99", "oncegate-attempt: 98",
		"Oncegate_Event: stripe:evt_forged", "ONCEGATE_ATTEMPT: 97", "Oncegate-Result: fresh"}

	for name, first := range map[string][]string{
		"a delivery":   {"POST " + harness.WebhookPath + " HTTP/1.1", "Host: shop.example", "Content-Type: application/json", "Stripe-Signature: " + event.Delivery().Header.Get("Stripe-Signature")},
		"pass-through": {"POST /elsewhere HTTP/1.1", "Host: shop.example"},
	} {
		t.Run(name, func(t *testing.T) {
			before := len(app.Requests())
			if resp := harness.SendRaw(gate.Addr(), append(first, forged...), event.Body); !resp.OK() {
				t.Fatal(resp)
			}
			var own []string
			for _, line := range app.Requests()[before].Lines {
				if strings.HasPrefix(strings.ToLower(line), "oncegate") {
					own = append(own, line)
				}
			}
			slices.Sort(own)
			var want []string
			if name == "a delivery" {
				want = []string{"Oncegate-Attempt: 1", "Oncegate-Event: stripe:" + event.ID}
			}
			if !slices.Equal(own, want) {
				t.Errorf("the app saw %q, want %q", own, want)
			}
		})
	}
}
