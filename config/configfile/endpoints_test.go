package configfile

import (
	"fmt"
	"strings"
	"testing"
)

const (
	firstSecret  = "5f1c9a7e0b3d4c68a2e1"
	secondSecret = "80d3b6f2c94e17a5d0c3"
	siteSettings = "upstream: http://127.0.0.1:8000\npublic_url: https://shop.example\nstate_dir: /srv\n"
)

func TestRoutesOnOneURL(t *testing.T) {
	const (
		stripe = "provider: stripe, secrets: whsec_" + firstSecret
		second = "provider: stripe, secrets: whsec_" + secondSecret
		twilio = "provider: twilio, secrets: " + firstSecret
		paypal = "provider: paypal, params: {webhook_id: 9XL90610J3647323C}"
		pubsub = "provider: google-pubsub, params: {audience: 'https://shop.example/hook', service_account: first@shop.iam.gserviceaccount.com}"
		open   = "verify: none, key: {json: /id}"
		login  = "key: {json: /id}, verify: [{basic: true, secrets: 'shop:k3Jd92mXq7Lp'}, {hmac: sha256, header: X-Sig}], secrets: "
		same   = "the same signatures"
	)
	topics := func(names string) string {
		return "provider: amazon-sns, params: {topic_arn: '" + strings.ReplaceAll(names, "@", "arn:aws:sns:us-west-2:123456789012:") + "'}"
	}
	for _, c := range []struct{ name, a, query, b, wantErr string }{
		{"own secrets", stripe, "", second, ""},
		{"own secrets and queries", stripe, "?v=2", second, ""},
		{"one secret", stripe, "?v=2", stripe, same},
		{"one of two secrets", stripe, "", "provider: stripe, secrets: [whsec_" + secondSecret + ", whsec_" + firstSecret + "]", same},
		{"one key in two spellings", "provider: adyen, secrets: " + firstSecret, "", "provider: adyen, secrets: " + strings.ToUpper(firstSecret), same},
		{"one signature in two headers", "provider: github, secrets: " + firstSecret, "", "provider: shopify, secrets: " + firstSecret, same},
		{"signed queries", twilio, "?v=2", twilio, ""},
		{"one signed URL", twilio, "", twilio, same},
		{"signed parameters", paypal, "", strings.Replace(paypal, "9X", "8Y", 1), ""},
		{"one public key", paypal, "?v=2", paypal, same},
		{"own topics", topics("@a"), "?v=2", topics("@b"), ""},
		{"one of two topics", topics("@a @b"), "?v=2", topics("@b"), same},
		{"own accounts", pubsub, "?v=2", strings.Replace(pubsub, "first", "second", 1), ""},
		{"one account", pubsub, "?v=2", pubsub, same},
		{"one password and own secrets", login + firstSecret, "", login + secondSecret, ""},
		{"only one verifies", stripe, "?v=2", open, "must require a signature"},
		{"neither verifies", open, "?v=2", open, ""},
		{"nothing separates them", open, "", open, "different queries"},
		{"a token in the query", stripe, "?t=a", "verify: {token: true, query: t}, key: {json: /id}, secrets: " + secondSecret, "used for verification"},
		{"two apps", stripe, "", second + ", upstream: 'http://other:80'", "same upstream"},
		{"different matching", stripe, "", second + ", path_ignore_case: true", "is also used by route a"},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := Load(writeConfig(t, fmt.Sprintf("%sroutes:\n  a: {path: /hook, %s}\n  b: {path: '/hook%s', %s}\n", siteSettings, c.a, c.query, c.b)))
			if (err == nil) != (c.wantErr == "") || !strings.Contains(fmt.Sprint(err), c.wantErr) {
				t.Errorf("got error %v, want %q", err, c.wantErr)
			}
		})
	}
}

func TestRiskyWaysToAddAnEndpointCauseAWarning(t *testing.T) {
	for settings, want := range map[string]string{
		"accept_urls: '/hook?v=*', secrets: [whsec_" + firstSecret + ", whsec_" + secondSecret + "]": "its own route",
		"match: {query: v, equals: b}, secrets: whsec_" + firstSecret:                                "bypass verification",
	} {
		if got := describeRoutes(t, "hook: {path: /hook, provider: stripe, "+settings+"}"); !strings.Contains(got, want) {
			t.Errorf("%s: want a warning with %q", settings, want)
		}
	}
}
