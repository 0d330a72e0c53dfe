package configfile

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"oncegate/config"
	"oncegate/provider"
)

func TestRetryWindow(t *testing.T) {
	for route, want := range map[string]time.Duration{
		"verify: none, key: {json: /id}":                               15 * time.Minute,
		orderSecret + "provider: circleci":                             15 * time.Minute,
		orderSecret + "provider: stripe":                               3 * day,
		"verify: none, key: {form: token}, caller: {header: X-Client}": 3 * day,
	} {
		c, err := loadOrder(t, "", route)
		if err != nil {
			t.Fatalf("%s: %v", route, err)
		}
		if got := c.Routes[0].RetryWindow(); got != want {
			t.Errorf("%s: retry window = %s, want %s", route, got, want)
		}
		if got := c.Routes[0].Retention; got != 35*day {
			t.Errorf("%s: retention = %s, want 35 days", route, got)
		}
	}
}

func TestBrokersAndJobsHaveALongRetryWindow(t *testing.T) {
	c, err := loadOrder(t, "queues: {q: {path: /q, sqs: {url: 'https://sqs/1/q'}}}", orderSecret+"provider: stripe")
	if err != nil {
		t.Fatal(err)
	}
	if got := c.Queues[0].RetryWindow(); got != 3*day {
		t.Errorf("queue: retry window = %s, want 3 days", got)
	}
	if got := new(config.Scope).RetryWindow(); got != 3*day {
		t.Errorf("jobs: retry window = %s, want 3 days", got)
	}
}

func TestProvidersThatNeverRetryAreForwardedByDefault(t *testing.T) {
	for _, route := range []string{
		"provider: ghost", "provider: gitlab", "provider: sentry", "provider: twilio", "provider: twilio-voice",
		"provider: github", "provider: github, mode: inbox",
	} {
		c, err := loadOrder(t, "public_url: https://shop.test", orderSecret+route)
		if err != nil {
			t.Fatalf("%s: %v", route, err)
		}
		if r := c.Routes[0]; r.OnStoreOutage != config.FallbackForward || r.OnOverload != config.FallbackForward {
			t.Errorf("%s: on_store_outage = %s and on_overload = %s, want forward", route, r.OnStoreOutage, r.OnOverload)
		}
	}
}

func TestInheritedRejectIsReportedIfProviderNeverRetries(t *testing.T) {
	got := messagesFor(t, "on_store_outage: reject", orderSecret+"provider: github")
	if !strings.Contains(got, "reject loses events") {
		t.Errorf("got %s, want a warning that reject loses events", got)
	}
}

func TestInboxDoesNotWarnAboutPresetsFallbacks(t *testing.T) {
	presets, err := provider.All()
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range presets {
		forwards := p.Retries.Never || p.OnStoreOutage != "" || p.OnOverload != ""
		if !forwards || p.NeedsAppResponse {
			continue
		}
		c, err := Load(writeConfig(t, presetRoute(p, "    mode: inbox\n")))
		if err != nil {
			t.Fatalf("%s: %v", p.Name, err)
		}
		if got := fmt.Sprint(c.Warnings); strings.Contains(got, "on_store_outage") || strings.Contains(got, "on_overload") {
			t.Errorf("%s: got warnings about settings that the user did not write: %s", p.Name, got)
		}
	}
}
