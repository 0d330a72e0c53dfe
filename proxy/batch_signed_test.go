package proxy_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"oncegate/config"
	"oncegate/delivery"
)

func TestDefaultRemovesDoneEventsIfSignatureStaysValid(t *testing.T) {
	t.Parallel()
	for name, removes := range map[string]bool{
		"adyen": true, "gocardless": true, "hubspot": true, "line": true, "quickbooks": true, "sendgrid": false, "xero": false,
	} {
		t.Run(name, func(t *testing.T) {
			s := batchSenders[name]
			f := newPresetFixture(t, newMem(), name, "wait: 2s")
			f.expect(f.signed(s.body("e1", "e2")), 200, "fresh")
			f.expect(f.signed(s.body("e2", "e3")), 200, "fresh")

			got := f.app.last(t)
			if removed := !strings.Contains(got.body, `"e2"`); removed != removes {
				t.Errorf("the app got %q; the done event was removed: %v, want %v", got.body, removed, removes)
			}
			d := &delivery.Delivery{Method: got.method, Target: got.target, Header: got.header, Body: []byte(got.body), Arrived: time.Now()}
			if err := f.route.Verifier.Verify(t.Context(), d); err != nil {
				t.Errorf("the forwarded request fails verification: %v", err)
			}
		})
	}
}

// PandaDoc tells apps to recognize a retry by its delivery ID, so one ID must keep one body.
func TestDefaultKeepsPandaDocsBatchWhole(t *testing.T) {
	t.Parallel()
	f := newPresetFixture(t, newMem(), "pandadoc", "wait: 2s")
	if got := f.route.Batch; got != config.BatchWhole {
		t.Errorf("the batch policy is %v, want %v", got, config.BatchWhole)
	}
}

func TestDefaultKeepsBatchWithoutDoneEvents(t *testing.T) {
	t.Parallel()
	f := newPresetFixture(t, newMem(), "gocardless", "wait: 2s")
	req := f.signed(batchSenders["gocardless"].body("e1", "e1", "e2"))
	want := bodyOf(t, req)
	f.expect(req, 200, "fresh")
	if got := f.app.last(t).body; got != want {
		t.Errorf("the app got %q, want %q", got, want)
	}
}

// The app may check the preset's signature, which oncegate then cannot replace.
func TestDefaultKeepsBatchIfRouteReplacesVerification(t *testing.T) {
	t.Parallel()
	f := newPresetFixture(t, newMem(), "gocardless", "verify: {token: true, header: X-Token}")
	f.expect(f.signed(eventsOf("e1")), 200, "fresh")
	f.expect(f.signed(eventsOf("e1", "e2")), 200, "fresh")
	if got, want := idsIn(t, f.app.last(t).body), []string{"e1", "e2"}; !slices.Equal(got, want) {
		t.Errorf("the app got %v, want %v", got, want)
	}
}

func TestSplitReplacesOnlyValidSignatures(t *testing.T) {
	t.Parallel()
	const secret = "the-second-secret-of-the-route"
	version1 := func(body string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(secret+body))) }
	for name, sign := range map[string]func(string) string{
		"valid":   version1,
		"invalid": func(string) string { return version1("another body") },
	} {
		t.Run(name, func(t *testing.T) {
			route := "public_url: https://shop.example\nroutes:\n  shop: {path: /hook, provider: hubspot, secrets: [%s]}\n"
			f := &presetFixture{fixture: newFixture(t, newApp(t), newMem(), fmt.Sprintf(route, "the-first-secret-of-the-route, "+secret))}
			f.route = f.load("namespace: shop\n" + fmt.Sprintf(route, secret)).Routes[0]
			s := batchSenders["hubspot"]
			f.expect(f.signed(s.body("e1")), 200, "fresh")
			req := f.signed(s.body("e1", "e2"))
			req.Header.Set("X-HubSpot-Signature", sign(s.body("e1", "e2")))
			f.expect(req, 200, "fresh")

			if got, want := f.app.last(t).header.Get("X-HubSpot-Signature"), sign(s.body("e2")); got != want {
				t.Errorf("the older signature is %s, want %s", got, want)
			}
		})
	}
}

func TestSplitDoesNotSignUnsignedItems(t *testing.T) {
	t.Parallel()
	const secret = "a-long-enough-secret"
	f := newFixture(t, newApp(t), newMem(), "routes:\n  shop: {path: /hook, secrets: "+secret+", each: /events, key: {json: /id}, batch: split,\n"+
		"    verify: {hmac: sha256, header: X-Sig, signed: '{json:/events/0/id}'}}\n")
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write([]byte("e1"))
	signature := fmt.Sprintf("%x", mac.Sum(nil))
	send := func(ids ...string) *http.Request { return f.post("/hook", eventsOf(ids...), "X-Sig", signature) }
	f.expect(send("e1"), 200, "fresh")
	f.expect(send("e1", "forged"), 200, "fresh")
	if got := f.app.last(t).header.Get("X-Sig"); got != signature {
		t.Errorf("the signature is %s, want the original %s", got, signature)
	}
}
