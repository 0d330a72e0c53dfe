package storedrequest

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"oncegate/config"
	"oncegate/config/configfile"
	"oncegate/delivery"
	"oncegate/keyextract"
)

// A redacted request must not contain the credentials or signature needed to resend it.
func TestRedacted(t *testing.T) {
	signature := strings.Repeat("ab", 32)
	c, err := configfile.Load(configfile.Options{
		Env:   []string{"HOME=" + t.TempDir(), "MAILGUN_WEBHOOK_SECRET=key-0123456789abcdef0123456789abcdef", "ONCEGATE_REDACT=X-Tenant"},
		Flags: configfile.Flags{Upstream: "http://127.0.0.1:1", Routes: []string{"mailgun=/hook"}},
	})
	if err != nil {
		t.Fatal(err)
	}
	stored := Marshal(&delivery.Delivery{
		Method: "POST", Target: "/hook?shop=visible&api_%6Bey=HIDDEN",
		Header: http.Header{
			"Authorization": {"Bearer HIDDEN"}, "Cookie": {"a=HIDDEN"}, "X_tenant": {"HIDDEN"}, "X-Api-Token": {"HIDDEN"},
			"User-Agent": {"visible"}, "Content-Type": {"application/json"},
		},
		Body: fmt.Appendf(nil, `{"signature":{"timestamp":"1500000000","token":%q,"signature":%q},"event-data":{"id":"visible"}}`, strings.Repeat("c", 50), signature),
	})
	d, err := Redacted(c.Routes, stored)
	if err != nil {
		t.Fatal(err)
	}
	shown := fmt.Sprint(d.Target, d.Header, string(d.Body))
	if strings.Contains(shown, "HIDDEN") {
		t.Errorf("the redacted request must not contain HIDDEN:\n%s", shown)
	}
	if strings.Contains(shown, signature) {
		t.Errorf("the redacted request contains the signature: %s", shown)
	}
	if n := strings.Count(shown, "visible"); n != 3 {
		t.Errorf("%d harmless values remain, want 3: %s", n, shown)
	}
	if d, err := Redacted(nil, stored); err == nil {
		t.Errorf("Redacted without routes = %+v, want an error", d)
	}
}

func TestRedactedKeepsHeadersThatTheEventKeyShows(t *testing.T) {
	rules, err := keyextract.Compile(keyextract.Spec{Key: []keyextract.Selector{
		{Header: "x-api-key", As: "sha256"},
		{First: []keyextract.Selector{{Header: "idempotency-key"}, {JSON: "/id"}}},
	}})
	if err != nil {
		t.Fatal(err)
	}
	stored := Marshal(&delivery.Delivery{Method: "POST", Target: "/", Header: http.Header{"Idempotency-Key": {"visible"}, "X-Api-Key": {"HIDDEN"}}})
	d, err := Redacted([]*config.Route{{Rules: rules}}, stored)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := fmt.Sprint(d.Header), "map[Idempotency-Key:[visible] X-Api-Key:[[redacted]]]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// Proxies repeat the request's URL in headers, and browsers send that of the previous page.
func TestRedactedHidesCredentialsInURLsOfHeaders(t *testing.T) {
	rules, err := keyextract.Compile(keyextract.Spec{Key: []keyextract.Selector{{Header: "ce-source"}}})
	if err != nil {
		t.Fatal(err)
	}
	stored := Marshal(&delivery.Delivery{Method: "POST", Target: "/hook?api_key=HIDDEN", Header: http.Header{
		"X-Original-Uri": {"/hook?shop=1&api_key=HIDDEN"},
		"Referer":        {"https://shop.example/reset?token=HIDDEN"},
		"Ce-Source":      {"/orders?key=1"},
	}})
	d, err := Redacted([]*config.Route{{Rules: rules}}, stored)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{
		"X-Original-Uri": "/hook?shop=1&api_key=[redacted]",
		"Referer":        "https://shop.example/reset?token=[redacted]",
		"Ce-Source":      "/orders?key=1",
	} {
		if got := d.Header.Get(name); got != want {
			t.Errorf("%s = %q, want %q", name, got, want)
		}
	}
}
