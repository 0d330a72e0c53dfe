package configfile

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"oncegate/config"
)

func loadInbox(t *testing.T, top, route string) (*config.Config, error) {
	if !strings.Contains(route, "provider") {
		route += ", provider: stripe"
	}
	if !strings.Contains(route, "secrets") {
		route += ", secrets: whsec_5d41402abc4b2a76b9719d911017c592"
	}
	return Load(writeConfig(t, "upstream: http://127.0.0.1:1\npublic_url: https://shop.test\nnamespace: shop\nstate_dir: /tmp\nmode: inbox\n"+
		top+"\nroutes:\n  a: {path: /a, "+route+"}\n"))
}

func TestInboxValidation(t *testing.T) {
	const discord = "provider: discord-events, secrets: d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a"
	const ordered = "order: arrival, lock: {key: {json: /id}}"
	for _, c := range []struct{ top, route, wantErr string }{
		{"", ordered, ""},
		{"", "order: arrival", "requires a lock rule"},
		{"", ordered + ", mode: enforce", "requires mode: inbox"},
		{"", ordered + ", provider: gocardless", "cannot be combined with each"},
		{"store: redis+cluster://cache", ordered, "Redis Cluster"},
		{"store: redis+cluster://cache", "rate: 5", ""},
		{"store: {url: 'redis://cache', accept_risks: [fsync]}", "rate: 5", "add acknowledged"},
		{"store: {url: 'redis://cache', accept_risks: [fsync, acknowledged]}", "rate: 5", ""},
		{"", "provider: twilio", "uses the app's response"},
		{"", "provider: twilio, inbox_response: {body: '<Response/>'}", ""},
		{"", discord, "app_checks_time: false"},
		{"", discord + ", app_checks_time: false", ""},
		{"", "provider: mailgun", "app_checks_time: false"},
		{"", "provider: linear", "app_checks_time: false"},
		{"", "inbox_response: {status: 302}", "between 200 and 299"},
		{"", "inbox_response: {header: {Set-Cookie: a}}", "cookies and connection headers are not allowed"},
		{"", "rate: 0/s", "such as 10/s"},
		{"", "schedule: []", "1 to 64 delays"},
		{"", "schedule: [0s]", "must be between"},
		{"", "give_up_after: {try: 3}", "try"},
	} {
		loaded, err := loadInbox(t, c.top, c.route)
		if (err == nil) != (c.wantErr == "") || !strings.Contains(fmt.Sprint(err), c.wantErr) {
			t.Errorf("%s %s: got error %v, want %q", c.top, c.route, err, c.wantErr)
		}
		if err == nil && !strings.Contains(fmt.Sprint(loaded.Warnings), "unencrypted") {
			t.Errorf("%s: got warnings %v, want one about encryption", c.route, loaded.Warnings)
		}
	}
}

func TestWarnsWhenOverloadBypassesInbox(t *testing.T) {
	for route, warned := range map[string]bool{
		orderSecret + "provider: stripe, on_overload: forward": true,
		orderSecret + "provider: stripe":                       false,
		"provider: github":                                     false, // it never retries, so reject would be worse
	} {
		c, err := loadInbox(t, "", route)
		if err != nil || strings.Contains(fmt.Sprint(c.Warnings), "bypasses the inbox") != warned {
			t.Errorf("%s: got warnings %v and error %v; want a bypass warning: %v", route, value(c).Warnings, err, warned)
		}
	}
}

func TestInboxSettings(t *testing.T) {
	for route, want := range map[string]string{
		"concurrency: 2": "{[10s 30s 2m0s 10m0s 30m0s 1h0m0s] 12m0s 0 72h0m0s 1h0m0s} 0s",
		"rate: 30/m, schedule: 5s, give_up_after: 2h":            "{[5s] 0s 0 2h0m0s 1h0m0s} 2s",
		"schedule: [1s, 3s, 9s, 10s], give_up_after: {tries: 7}": "{[1s 3s 9s 10s] 0s 7 72h0m0s 1h0m0s} 0s",
	} {
		c, err := loadInbox(t, "", route)
		if err != nil {
			t.Fatal(err)
		}
		in := &c.Routes[0].Inbox
		if got := fmt.Sprint(in.Schedule, in.Interval); got != want {
			t.Errorf("%s: got %s, want %s", route, got, want)
		}
	}
}

func TestUnverifiedInboxHasASmallBacklog(t *testing.T) {
	for route, want := range map[string]int64{
		"provider: mollie-classic":                         128 << 20,
		"provider: mollie-classic, backlog: {bytes: 1GiB}": 1 << 30,
		orderSecret + "provider: stripe":                   4 << 30,
	} {
		c, err := loadOrder(t, "", "mode: inbox, "+route)
		if err != nil {
			t.Fatal(err)
		}
		if got := c.Routes[0].Inbox.MaxBytes; got != want {
			t.Errorf("%s: the backlog is limited to %d bytes, want %d", route, got, want)
		}
	}
}

func TestHoldWarnsIfProviderDisablesWebhook(t *testing.T) {
	for route, warned := range map[string]bool{
		"provider: shopify, mode: enforce, on_unknown: hold": true,
		"provider: shopify, mode: inbox, on_unknown: hold":   false,
		"provider: shopify, mode: enforce":                   false,
		"provider: stripe, mode: enforce, on_unknown: hold":  false,
	} {
		c, err := loadInbox(t, "", route)
		if err != nil || strings.Contains(fmt.Sprint(c.Warnings), "disable the webhook") != warned {
			t.Errorf("%s: got warnings %v and error %v; want a warning: %v", route, value(c).Warnings, err, warned)
		}
	}
}

func TestInboxNeedsASignatureThatStaysValid(t *testing.T) {
	const inbox = "mode: inbox, delay: 2m, "
	const token = ", secrets: a-long-enough-secret-token, verify: {token: true, query: t}"
	for route, allowed := range map[string]bool{
		orderStripe:                                              true,
		"provider: paypal-ipn":                                   true,
		"provider: github, verify: none":                         true,
		"provider: github" + token:                               true,
		"provider: stripe" + token:                               false,
		"provider: stripe, verify: none":                         false,
		"verify: none, key: {header: X-Id}":                      false,
		"provider: stripe, verify: none, app_checks_time: false": true,
	} {
		c, err := loadOrder(t, "", inbox+route)
		switch {
		case !allowed && !strings.Contains(fmt.Sprint(err), "app_checks_time: false"):
			t.Errorf("%s: got error %v, want one about app_checks_time", route, err)
		case allowed && err != nil:
			t.Errorf("%s: %v", route, err)
		case allowed && c.Routes[0].Inbox.Delay != 2*time.Minute:
			t.Errorf("%s: the delay is %s, want 2m", route, c.Routes[0].Inbox.Delay)
		}
	}
}

func TestFewLargeRequestsCannotFillMolliesInbox(t *testing.T) {
	c, err := loadOrder(t, "", "mode: inbox, provider: mollie-classic")
	if err != nil {
		t.Fatal(err)
	}
	r := c.Routes[0]
	if requests := r.Inbox.MaxBytes / r.MaxBody; requests < 1000 {
		t.Errorf("%d requests of max_body fill the inbox, want at least 1000", requests)
	}
}

func TestInboxOrder(t *testing.T) {
	const rule = "lock: {key: {json: /id}}"
	for _, c := range []struct {
		top, route string
		want       config.InboxOrder
	}{
		{"", "delay: 2m", config.OrderNone},
		{"", "lock: auto", config.OrderFirstAttempts},
		{"", rule, config.OrderFirstAttempts},
		{"", rule + ", order: arrival", config.OrderArrival},
		{"", rule + ", mode: enforce", config.OrderNone},
		{"", rule + ", provider: gocardless", config.OrderNone},
		{"", "provider: woocommerce", config.OrderArrival},
		{"store: redis://cache", rule, config.OrderFirstAttempts},
		{"store: redis+cluster://cache", rule, config.OrderNone},
	} {
		loaded, err := loadInbox(t, c.top, c.route)
		if err != nil {
			t.Fatal(err)
		}
		if got := loaded.Routes[0].Inbox.Order; got != c.want {
			t.Errorf("%s %s: order = %d, want %d", c.top, c.route, got, c.want)
		}
	}
}

func TestTransactionsAreOrderedOnlyByALockRule(t *testing.T) {
	const route = "provider: stripe, secrets: whsec_5d41402abc4b2a76b9719d911017c592, mode: inbox"
	for rule, want := range map[string]config.InboxOrder{"": config.OrderNone, ", lock: {key: {json: /id}}": config.OrderFirstAttempts} {
		loaded, err := loadWithAgentKey(t, strings.Repeat("k", 32), transactionRoute(route+rule))
		if err != nil {
			t.Fatal(err)
		}
		if got := loaded.Routes[0].Inbox.Order; got != want {
			t.Errorf("%q: order = %d, want %d", rule, got, want)
		}
	}
}

func TestInboxGuidesFirstExampleKeepsEventsInOrder(t *testing.T) {
	example := yamlBlock.FindStringSubmatch(readFile(t, "../../docs/guides/inbox.md"))[1]
	o := writeConfig(t, "upstream: http://127.0.0.1:1\nstate_dir: /srv\n"+example)
	o.Env = append(o.Env, "STRIPE_WEBHOOK_SECRET=whsec_of_these_tests_only")
	c, err := Load(o)
	if err != nil {
		t.Fatal(err)
	}
	if got := c.Routes[0].Inbox.Order; got != config.OrderFirstAttempts {
		t.Errorf("order = %v, want OrderFirstAttempts", got)
	}
}
