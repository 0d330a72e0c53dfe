package proxy_test

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
)

// Request and response data must not appear in logs or metrics. The exceptions are event
// keys and, in the delivery log, the stored part of a 2xx response.
func TestNothingLeaks(t *testing.T) {
	const canary = "CANARY"
	body := func(id string) string { return `{"id":` + id + `,"card":"` + canary + `"}` }
	header := func(more ...string) []string {
		return append(more, "Cookie", "s="+canary, "Authorization", "Bearer "+canary, "X-Api-Key", canary, "User-Agent", canary,
			"Traceparent", "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01", "Tracestate", "x="+canary, "Oncegate-Event", canary)
	}
	leak := func(t *testing.T, f *fixture) {
		t.Helper()
		f.inFlight(0)
		for _, secret := range []string{canary, secret} {
			for name, text := range map[string]string{"log": f.log.String(), "scrape": f.scrape(), "delivery log": f.deliveryLog.text(t)} {
				if i := strings.Index(text, secret); i >= 0 {
					t.Errorf("in the %s: %s", name, text[max(0, i-200):min(len(text), i+100)])
				}
			}
		}
	}
	t.Run("on a route", func(t *testing.T) { testOnRoute(t, header, body, leak, canary) })
	for _, response := range []string{
		canary + "\r\n\r\n", "HTTP/1.1 " + canary + "\r\n\r\n", "HTTP/1.1 200 OK\r\n" + canary + "\r\n\r\n", "HTTP/1.1 200 OK\r\nSet-Cookie : " + canary + "\r\n\r\n",
		"HTTP/1.1 200 OK\r\nContent-Length: " + canary + "\r\n\r\n", "HTTP/1.1 200 OK\r\nTransfer-Encoding: " + canary + "\r\n\r\n",
		"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n" + canary + "\r\n", "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nTrailer: A\r\n\r\n0\r\n" + canary + "\r\n\r\n",
		"HTTP/1.1 200 OK\r\nContent-Length: 1\r\nContent-Length: " + canary + "\r\n\r\n", "HTTP/" + canary + " 200 OK\r\n\r\n", "HTTP/1.1 200 OK\r\n " + canary + "\r\n\r\n",
	} {
		t.Run("app response "+strings.ReplaceAll(response, "\r\n", " "), func(t *testing.T) {
			raw := newRawApp(t, func(c *rawConn) { c.request(); c.write(response) })
			f := startFixture(t, raw.url, newMem(), "namespace: shop\n"+acmeRoute(jsonID))
			if resp := f.send(f.acme(body(`"evt_1"`), header()...)); resp.status != 502 && resp.status != 200 {
				t.Errorf("got %d %q", resp.status, resp.result)
			}
			f.send(f.post("/pass/"+canary, body(`"evt_1"`), header()...))
			leak(t, f)
		})
	}
	t.Run("passing through", func(t *testing.T) {
		f := newFixture(t, newApp(t), newMem(), acmeRoute(jsonID))
		f.send(f.post("/reset/"+canary+"?token="+canary, body(`"evt_1"`), header()...))
		f.app.Close()
		f.send(f.post("/reset/"+canary+"?token="+canary, body(`"evt_1"`), header()...))
		leak(t, f)
	})
	t.Run("on an observed route", func(t *testing.T) {
		f := newFixture(t, newApp(t), newMem(), acmeRoute(jsonID+"\nmode: observe"))
		for _, b := range []string{body(`"evt_1"`), body(`{}`), "{" + canary} {
			f.send(f.post("/hooks/acme", b, header("X-Sig", mac(secret, b))...))
			f.send(f.post("/hooks/acme", b, header("X-Sig", canary)...))
		}
		leak(t, f)
	})
}

func testOnRoute(t *testing.T, header func(more ...string) []string, body func(id string) string, leak func(t *testing.T, f *fixture), canary string) {
	s := &faultyStore{store: newMem()}
	f := newFixture(t, newApp(t), s, "max_body: 4KiB\nmax_stored_response: 1KiB\n"+acmeRouteFrom("handshakes: [{name: h, when: {json: /hello, present: true}}]", jsonID+"\non_mismatch: reject\nwait: 50ms"))
	send := func(status int, b string, more ...string) {
		t.Helper()
		if resp := f.send(f.post("/hooks/acme?token="+canary, b, header(more...)...)); resp.status != status {
			t.Errorf("got %d %q, want %d", resp.status, resp.result, status)
		}
	}
	sig := func(b string) []string { return []string{"X-Sig", mac(secret, b)} }
	good := func(status int, b string, more ...string) { t.Helper(); send(status, b, append(more, sig(b)...)...) }
	good(200, body(`"evt_1"`))
	good(200, body(`"evt_1"`))
	good(409, body(`"evt_1"`)+" ")
	good(422, body(`null`))
	good(400, body(`"evt_2"`)+canary)
	good(400, `{"`+canary+`":`)
	good(400, body(`"evt_2"`), "Connection", "X-Sig, "+canary)
	good(413, strings.Repeat(canary, 4096))
	good(200, `{"hello":"`+canary+`"}`)
	send(401, body(`"evt_3"`))
	send(401, body(`"evt_3"`), "X-Sig", canary)
	send(401, body(`"evt_3"`), "X-Sig", mac(canary, ""))
	for _, response := range []http.HandlerFunc{
		func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(500); io.WriteString(w, canary) },
		func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Set-Cookie", canary)
			io.WriteString(w, canary)
		},
	} {
		f.app.handle(response)
		f.send(f.post("/hooks/acme", body(`"evt_4"`), header(sig(body(`"evt_4"`))...)...))
	}
	ctx, leave := context.WithCancel(t.Context())
	arrived, release := f.app.hold(t)
	c := f.sendAsync(f.post("/hooks/acme", body(`"evt_7"`), header(sig(body(`"evt_7"`))...)...).WithContext(ctx))
	<-arrived
	leave()
	<-c
	release()
	put := f.post("/hooks/acme", "x", header()...)
	put.Method = canary
	f.send(put)
	leak(t, f)

	f = newFixture(t, f.app, s, limitedRoute(jsonID, "2s"))
	f.app.handle(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	good(504, body(`"evt_5"`))
	leak(t, f)

	f = newFixture(t, f.app, s, "store_timeout: 200ms"+acmeRoute(jsonID))
	s.fail(connRefused)
	good(503, body(`"evt_6"`))
	s.fail(nil)
	leak(t, f)
}
