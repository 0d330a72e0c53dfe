package recovery

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"oncegate/e2e/faults"
	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// batchOf returns a signed delivery that contains several events. If form is set, the JSON
// is wrapped in a form field.
func batchOf(secret string, form bool, ids ...string) harness.Delivery {
	items := make([]string, len(ids))
	for i, id := range ids {
		items[i] = fmt.Sprintf(`{"id":%q,"amount":1000}`, id)
	}
	kind, body := "application/json", `{"events":[`+strings.Join(items, ",")+`]}`
	if form {
		kind, body = "application/x-www-form-urlencoded", url.Values{"acme_events": {"[" + strings.Join(items, ",") + "]"}}.Encode()
	}
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write([]byte(body))
	return harness.Delivery{
		Header: http.Header{"Content-Type": {kind}, "X-Sig": {hex.EncodeToString(mac.Sum(nil))}}, Body: []byte(body),
	}
}

// batchRoute is a format string. Its arguments are the values of secrets, each and batch.
const batchRoute = `
  acme:
    path: /hooks/batch
    secrets: %s
    verify: {hmac: sha256, header: X-Sig, format: "{hex}", signed: "{body}"}
    key: {json: /id}
    each: %s
    batch: %s
`

const acmeSecret = "the-secret-of-acme-for-these-tests"

// TestCrashWindowBatches loses a batch's response and then resends its events in different
// groupings. The app records each event separately, so each must take effect once.
func TestCrashWindowBatches(t *testing.T) {
	t.Parallel()
	shop := harness.NewShop(t, harness.ShopOptions{Overlay: "testdata/crashwindow"})
	wire := faults.NewWire(t, "127.0.0.1", shop.Addr, 1)
	for n, c := range []struct{ name, each, batch string }{
		{"whole", "/events", "whole"}, {"split", "/events", "split"},
		{"a form, whole", "form:acme_events", "whole"}, {"a form, split", "form:acme_events", "split"},
	} {
		t.Run(c.name, func(t *testing.T) {
			gate := binary.Serve(t, harness.Config{Upstream: "http://" + wire.Addr, Top: "app_limit: 6s\n", Routes: fmt.Sprintf(batchRoute, acmeSecret, c.each, c.batch)})
			sender := harness.NewSender()
			defer sender.Close()
			send := func(ids ...string) harness.Response {
				for i := range ids {
					ids[i] = fmt.Sprint("t", n, "_", ids[i])
				}
				return sender.Send(t.Context(), gate.URL+"/hooks/batch", batchOf(acmeSecret, c.each != "/events", ids...))
			}
			before := shop.Payments(t)
			wire.Set(faults.Mode{LoseResponse: 1})
			if resp := send("e1", "e2"); resp.Status != 502 {
				t.Fatalf("lost response: got %v, want 502", resp)
			}
			wire.Set(faults.Mode{})
			end := time.Now().Add(testenv.WaitLimit)
			cut := func(ids ...string) harness.Response {
				resp := send(slices.Clone(ids)...)
				for !resp.OK() && time.Now().Before(end) {
					resp = send(slices.Clone(ids)...)
				}
				return resp
			}
			harness.WantSuccess(t, cut("e3", "e2"), "fresh")
			harness.WantSuccess(t, cut("e1", "e3", "e4", "e1"), "fresh")
			if got := shop.Payments(t) - before; got != 4 {
				t.Errorf("got %d effects, want 4", got)
			}
			many := make([]string, 120)
			for i := range many {
				many[i] = fmt.Sprintf("a-rather-long-identifier-of-event-%04d", i)
			}
			harness.WantSuccess(t, cut(many...), "fresh")
			if got := shop.Payments(t) - before; got != 124 {
				t.Errorf("got %d effects, want 124", got)
			}
			many[0] = "e5"
			harness.WantSuccess(t, cut(many...), "fresh")
			if got := shop.Payments(t) - before; got != 125 {
				t.Errorf("got %d effects, want 125", got)
			}
		})
	}
}
