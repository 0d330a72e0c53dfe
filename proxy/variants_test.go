package proxy_test

import (
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"testing"
)

// hookFixture starts a fixture with a route at /hook that uses the given preset.
func hookFixture(t *testing.T, preset, more string) *fixture {
	t.Helper()
	return newFixture(t, newApp(t), newMem(), hookRoute(preset, more))
}

func hookRoute(preset, more string) string {
	return "public_url: https://shop.example\nroutes:\n  a: {path: /hook, provider: " + preset + ", " + more + "}\n"
}

// TestSignatureVariants computes signatures independently, following the providers'
// documentation.
func TestSignatureVariants(t *testing.T) {
	t.Parallel()
	const body = `{"eventId":"e1"}`
	b64, key, at := base64.StdEncoding.EncodeToString, ed25519.NewKeyFromSeed([]byte(sha("seed")[:32])), fmt.Sprint(now().Unix())
	whpk, v1a := "whpk_"+b64(key[32:]), "v1a,"+b64(ed25519.Sign(key, []byte("m1."+at+"."+body)))
	query := "?bodySHA256=" + sha(body)
	twilio := hmac.New(sha1.New, []byte(secret))
	twilio.Write([]byte("https://shop.example/hook" + query))
	for _, c := range []struct {
		name, preset, secret, query string
		header                      []string
	}{
		{"one key", "worldpay-access", secret, "", []string{"Event-Signature", "1/SHA256/" + mac(secret, body)}},
		{"two keys", "worldpay-access", secret, "", []string{"Event-Signature", "1/SHA256/" + mac("old", body) + ",12/SHA256/" + mac(secret, body)}},
		{"a public key", "svix", whpk, "", []string{"Svix-Id", "m1", "Svix-Timestamp", at, "Svix-Signature", v1a}},
		{"a public key, other headers", "svix", whpk, "", []string{"Webhook-Id", "m1", "Webhook-Timestamp", at, "Webhook-Signature", v1a}},
		{"without X-", "shopify", secret, "", []string{"Shopify-Webhook-Id", "w1", "Shopify-Hmac-Sha256", mac64(secret, body)}},
		{"JSON", "twilio-voice", secret, query, []string{"I-Twilio-Idempotency-Token", "t1", "X-Twilio-Signature", b64(twilio.Sum(nil))}},
	} {
		t.Run(c.name+" "+c.preset, func(t *testing.T) {
			f := hookFixture(t, c.preset, "secrets: "+c.secret)
			f.expect(f.post("/hook"+c.query, body), 401, "unverified")
			f.expect(f.post("/hook"+c.query, body+" ", c.header...), 401, "unverified")
			f.expect(f.post("/hook"+c.query, body, c.header...), 200, "fresh")
			f.expect(f.post("/hook"+c.query, body, c.header...), 200, "replay")
			f.wantHits(1)
		})
	}
	t.Run("a public key is not accepted as an HMAC secret", func(t *testing.T) {
		f := hookFixture(t, "svix", "secrets: "+whpk)
		for _, known := range []string{whpk, string(key[32:])} {
			f.expect(f.post("/hook", body, "Svix-Id", "m1", "Svix-Timestamp", at, "Svix-Signature", "v1,"+mac64(known, "m1."+at+"."+body)), 401, "unverified")
		}
	})
}

func TestOptionalTokensAreRequired(t *testing.T) {
	t.Parallel()
	for preset, keyless := range map[string]string{"netlify": `{"id":"1","form_name":"contact"}`, "auth0-logs": `[{"data":{}}]`} {
		t.Run(preset, func(t *testing.T) {
			f := hookFixture(t, preset, "secrets: "+secret)
			route := f.load(hookRoute(preset, "secrets: "+secret)).Routes[0]
			f.expect(f.post("/hook", keyless), 401, "unverified")
			f.expect(catalogueDelivery(t, f, route, ""), 200, "fresh")
			f.expect(catalogueDelivery(t, f, route, ""), 200, "replay")
			f.expect(catalogueDelivery(t, f, route, keyless), 200, "unclaimed")
			f.wantHits(2)
		})
	}
}

func TestPresetOptions(t *testing.T) {
	t.Parallel()
	t.Run("PayPal's simulator is accepted with a warning", func(t *testing.T) {
		const more = "params: {webhook_id: WEBHOOK_ID}"
		if c := hookFixture(t, "paypal", more).load(hookRoute("paypal", more)); !strings.Contains(fmt.Sprint(c.Warnings), "anyone can send signed events") {
			t.Errorf("warnings = %v, want one that anyone can send signed events", c.Warnings)
		}
	})
	t.Run("an Idempotency-Key that is required and missing", func(t *testing.T) {
		f := hookFixture(t, "idempotency-key", "caller: {header: Authorization}, on_missing_key: reject")
		f.expect(f.post("/hook", "{}", "Authorization", "Bearer a"), 400, "unkeyed")
		f.wantHits(0)
	})
}

// Clients choose a new multipart boundary each time they send a form. A retry must still be
// recognized as the same request.
func TestUploadThatIsRetried(t *testing.T) {
	t.Parallel()
	f := hookFixture(t, "idempotency-key", "caller: {header: Authorization}")
	upload := func(boundary, content string) *http.Request {
		body := fmt.Sprintf("--%s\r\nContent-Disposition: form-data; name=\"cv\"; filename=\"a\"\r\n\r\n%s\r\n--%[1]s--\r\n", boundary, content)
		return f.post("/hook", body, "Content-Type", "multipart/form-data; boundary="+boundary, "Authorization", "Bearer a", "Idempotency-Key", "k")
	}
	f.expect(upload("AA", "x"), 200, "fresh")
	f.expect(upload("BB", "x"), 200, "replay")
	f.expect(upload("BB", "y"), 422, "mismatch")
}

func TestTwilioKeypad(t *testing.T) {
	t.Parallel()
	f, account := hookFixture(t, "twilio", "secrets: "+secret), "AC"+strings.Repeat("0", 32)
	signed := hmac.New(sha1.New, []byte(secret))
	fmt.Fprint(signed, "https://shop.example/hookAccountSid", account, "Digits1msgGather End")
	f.expect(f.post("/hook", "AccountSid="+account+"&Digits=1&msg=Gather+End", "Content-Type", urlEncodedForm,
		"X-Twilio-Signature", base64.StdEncoding.EncodeToString(signed.Sum(nil))), 200, "unclaimed")
}
