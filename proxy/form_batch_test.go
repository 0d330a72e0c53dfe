package proxy_test

import (
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"oncegate/delivery"
	"oncegate/keyextract"
)

// mandrillRoute returns a Mandrill route with a key rule that yields readable event names.
func mandrillRoute(batch string) string {
	return `public_url: https://shop.example
routes:
  mandrill:
    path: /mandrill
    provider: mandrill
    secrets: mandrill-key-0123456789
    each: form:mandrill_events
    key: [{json: /url, optional: true}, {json: /event}, {json: /_id}, {json: /ts}]
    wait: 20s
    batch: ` + batch + "\n"
}

// mandrill returns a signed Mandrill request with the given JSON events.
func (f *fixture) mandrill(text string) *http.Request {
	mac := hmac.New(sha1.New, []byte("mandrill-key-0123456789"))
	mac.Write([]byte("https://shop.example/mandrill" + "mandrill_events" + text))
	return f.post("/mandrill", url.Values{"mandrill_events": {text}}.Encode(),
		"Content-Type", "application/x-www-form-urlencoded", "X-Mandrill-Signature", base64.StdEncoding.EncodeToString(mac.Sum(nil)))
}

// opened returns a Mandrill "open" event.
func opened(id string) string {
	return `{"event":"open","_id":"` + id + `","ts":1384954004,"msg":{"subject":"50 % off & more + \u00fc"}}`
}

// Each item of a batch inside a form field is claimed separately.
func TestFormBatches(t *testing.T) {
	t.Parallel()
	text := func(ids ...string) string {
		items := make([]string, len(ids))
		for i, id := range ids {
			items[i] = opened(id)
		}
		return "[" + strings.Join(items, ", ") + "]"
	}
	onStores(t, func(t *testing.T, open func(*testing.T) store) {
		for _, batch := range []string{"whole", "split"} {
			t.Run(batch, func(t *testing.T) {
				f := newFixture(t, newApp(t), open(t), mandrillRoute(batch))
				f.expect(f.mandrill("[]"), 200, "handshake")
				f.expect(f.mandrill(text("a", "b")), 200, "fresh")
				f.expect(f.mandrill(text("b", "a")), 200, "replay")
				f.expect(f.mandrill(text("b")), 200, "replay")
				req := f.mandrill(text("b", "c"))
				sent := bodyOf(t, req)
				f.expect(req, 200, "fresh")
				got := f.app.last(t)
				want, names, numbers := sent, "mandrill:open/b/#1384954004 mandrill:open/c/#1384954004", "0 1"
				if batch == "split" {
					want, names, numbers = url.Values{"mandrill_events": {text("c")}}.Encode(), "mandrill:open/c/#1384954004", "1"
				}
				got.wantBody(t, want)
				if want := int64(len(want)); got.length != want {
					t.Errorf("Content-Length = %v, want %v", got.length, want)
				}
				n, a, _ := eventHeaders(t, f)
				if n != names {
					t.Errorf("events = %q, want %q", n, names)
				}
				if a != numbers {
					t.Errorf("attempts = %q, want %q", a, numbers)
				}
				forged := f.mandrill(text("d"))
				forged.Header.Set("X-Mandrill-Signature", "AAAA")
				f.expect(forged, 401, "unverified")
				f.wantHits(3)
			})
		}
	})
	t.Run("splitting preserves the remaining items", func(t *testing.T) {
		rules, err := keyextract.Compile(keyextract.Spec{Each: "form:mandrill_events", Key: []keyextract.Selector{{JSON: "/_id"}}})
		if err != nil {
			t.Fatal(err)
		}
		d := &delivery.Delivery{Header: http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}, Body: []byte(url.Values{"mandrill_events": {text("a", "b")}}.Encode())}
		left, err := rules.Only(keyextract.Parse(d), []string{"b"})
		if err != nil {
			t.Fatal(err)
		}
		fields, err := url.ParseQuery(string(left.Body))
		if err != nil || fields.Get("mandrill_events") != text("b") {
			t.Errorf("remaining fields = %q, %v; want only event b", fields, err)
		}
	})
}
