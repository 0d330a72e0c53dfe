package configfile

import (
	"fmt"
	"strings"
	"testing"
)

// messagesFor returns the errors or warnings for a configuration with one route.
func messagesFor(t *testing.T, top, route string) string {
	c, err := loadOrder(t, top, route)
	if err != nil {
		return "error: " + err.Error()
	}
	return fmt.Sprint(c.Warnings)
}

func TestKeyThatWouldDropLaterNotificationsIsRejected(t *testing.T) {
	for route, want := range map[string]bool{
		"provider: mollie-classic, run: each, key: {form: id}":                            true,
		"provider: mollie-classic, run: each":                                             true,
		"provider: mollie-classic, key: {digest: body}":                                   true,
		"provider: mollie-classic, key: {query: order_id}":                                true,
		orderSecret + "provider: dropbox, key: {digest: body}":                            true,
		orderSecret + "provider: woocommerce, key: {json: /id}":                           true,
		orderSecret + "provider: woocommerce, key: [{json: /id}, {json: /date_modified}]": false,
		"provider: mollie-classic":                                                        false,
	} {
		got := messagesFor(t, "", route)
		if rejected := strings.HasPrefix(got, "error") && strings.Contains(got, "would be lost"); rejected != want {
			t.Errorf("%s: want rejected = %t, got %s", route, want, got)
		}
	}
}

func TestSettingsWithoutEffectAreReported(t *testing.T) {
	for _, c := range []struct{ top, route, unused string }{
		{"", "provider: mollie-classic, on_unknown: hold", "on_unknown"},
		{"", "provider: mollie-classic, store_requests: full", "store_requests"},
		{"", "provider: mollie-classic, mode: inbox, on_mismatch: reject", "on_mismatch"},
		{"", orderStripe + "max_unknown_attempts: 5", "max_unknown_attempts"},
		{"", orderStripe + "rate: 1/s", "rate"},
		{"", orderStripe + "give_up_after: 1h", "give_up_after"},
		{"", orderStripe + "mode: inbox, unblock_after: 1h", "unblock_after"},
		{"on_unknown: hold", "provider: mollie-classic", ""},
		{"", "provider: mollie-classic, mode: inbox, on_unknown: hold, rate: 1/s", ""},
		{"", orderStripe + "mode: observe, rate: 1/s", ""},
	} {
		got := messagesFor(t, c.top, c.route)
		if strings.Contains(got, c.unused+": has no effect") != (c.unused != "") {
			t.Errorf("%s: want only %q reported, got %s", c.route, c.unused, got)
		}
	}
}

func TestRetriesThatEndWithinAppLimitAreReported(t *testing.T) {
	for route, want := range map[string]bool{
		"provider: lemonsqueezy, app_limit: 400s":              true,
		"provider: lemonsqueezy, app_limit: 160s":              true,
		"provider: intercom":                                   true,
		"provider: bitbucket":                                  true,
		"provider: bitbucket, mode: inbox":                     false,
		"provider: lemonsqueezy":                               false,
		"provider: lemonsqueezy, app_limit: 400s, mode: inbox": false,
		"provider: stripe, app_limit: 400s":                    false,
		"provider: github":                                     false,
	} {
		if got := messagesFor(t, "", orderSecret+route); strings.Contains(got, "stops retrying") != want {
			t.Errorf("%s: want a warning = %t, got %s", route, want, got)
		}
	}
}

func TestInboxIsNotRecommendedIfTheProviderNeedsTheAppsResponse(t *testing.T) {
	got := messagesFor(t, "objects: {o: {wait: 1m}}", orderSecret+orderLock+"provider: slack, app_limit: 400s")
	if !strings.Contains(got, "stops retrying") || strings.Contains(got, "mode: inbox") {
		t.Errorf("want warnings that do not recommend the inbox, got %s", got)
	}
}

func TestInboxIsRecommendedWithItsLimitIfTheProviderSendsBatches(t *testing.T) {
	const want = "use mode: inbox, which large batches bypass"
	if got := messagesFor(t, "", orderSecret+"provider: okta"); !strings.Contains(got, want) {
		t.Errorf("got %s, want %q", got, want)
	}
}

func TestUntestedSignatureWarning(t *testing.T) {
	const secret = ", secrets: 5d41402abc4b2a76b9719d911017c592"
	for route, want := range map[string]bool{
		"provider: tap" + secret:                                        true,
		"provider: tap, mode: observe" + secret:                         true,
		"provider: flutterwave" + secret:                                true, // one alternative is computed
		"provider: tap, mode: off" + secret:                             false,
		"provider: tap, run: turns":                                     false,
		"provider: tap, verify: {hmac: sha256, header: X-Sig}" + secret: false,
		"provider: btcpay" + secret:                                     false, // tested
		"provider: moyasar" + secret:                                    false, // a shared token
	} {
		got := messagesFor(t, "", route)
		if strings.HasPrefix(got, "error") || strings.Contains(got, "not tested against") != want {
			t.Errorf("%s: got %s; want no error, and a warning: %v", route, got, want)
		}
	}
}
