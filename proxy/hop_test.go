package proxy_test

import (
	"io"
	"strconv"
	"strings"
	"testing"

	"oncegate/internal/testenv"
)

func TestHopByHop(t *testing.T) {
	t.Parallel()
	const body = `{"id":"evt_1"}`
	route := "\nroutes:\n  github: {path: /github, provider: github, secrets: " + secret + "}\n"
	ask := func(f *fixture, id string, lines ...string) clientResponse {
		return f.raw(body, append([]string{
			"POST /github HTTP/1.1", "Host: h", jsonLine, "X-Hub-Signature-256: sha256=" + mac(secret, body),
			"X-GitHub-Delivery: " + id, "X-GitHub-Event: push", "X-Forwarded-For: 1.2.3.4",
		}, lines...)...)
	}
	t.Run("Connection cannot remove the signature or the key", func(t *testing.T) { testConnectionCannotRemoveSignatureOrKey(t, route, ask) })
	t.Run("Connection removes ordinary headers but not Oncegate headers", func(t *testing.T) {
		f := newFixture(t, newApp(t), newMem(), route)
		if resp := ask(f, "2", "Connection: Oncegate-Attempt, oncegate-event, Content-Length, Host, X-Forwarded-For, X-None"); resp.status != 200 || resp.result != "fresh" {
			t.Fatalf("got %d %q %s", resp.status, resp.result, resp.body)
		}
		got := f.app.last(t)
		wantHeader(t, got.header, "Oncegate-Attempt", "1")
		wantHeader(t, got.header, "Oncegate-Event", "github:push/%-/2")
		got.wantBody(t, body)
		if got.host != "h" {
			t.Errorf(`Host = %q, want "h"`, got.host)
		}
		if got.header.Get("X-Forwarded-For") != "127.0.0.1" || got.header.Get("X-Github-Event") != "push" {
			t.Errorf("the app got %v", got.header)
		}
	})
	t.Run("a route never upgrades", func(t *testing.T) {
		f := newFixture(t, newApp(t), newMem(), route)
		for i, upgrade := range []string{"h2c", "websocket"} {
			if resp := ask(f, "u"+upgrade, "Connection: Upgrade, HTTP2-Settings", "Upgrade: "+upgrade, "HTTP2-Settings: AAMAAABk"); resp.status != 200 {
				t.Errorf("got %d %v", resp.status, resp.err)
			}
			f.wantHits(i + 1)
			for _, name := range []string{"Upgrade", "Connection", "Http2-Settings"} {
				if v := f.app.last(t).header[name]; v != nil {
					t.Errorf("the app got %s: %s", name, v)
				}
			}
		}
	})
	t.Run("a 101 on a route is unknown, and tunnels nothing", func(t *testing.T) {
		for _, more := range []string{acmeRoute(jsonID), acmeRouteFrom("handshakes: [{name: h, when: {json: /id, present: true}}]", jsonID), acmeRoute(jsonID + "\nmode: observe")} {
			for _, to := range []string{"h2c", "websocket"} {
				raw := newRawApp(t, always("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: "+to+"\r\n\r\n"))
				f := startFixture(t, raw.url, newMem(), "namespace: shop\n"+more)
				resp := f.raw(body, "POST /hooks/acme HTTP/1.1", "Host: h", "X-Sig: "+mac(secret, body), "Connection: Upgrade", "Upgrade: "+to)
				resp.want(t, 502, "unknown")
				if n := raw.count(); n != 1 {
					t.Errorf("%s: the app got %d requests, want 1", to, n)
				}
			}
		}
	})
	t.Run("h2c is removed from pass-through requests", func(t *testing.T) {
		f := newFixture(t, newApp(t), newMem(), route)
		resp := f.raw("", "GET / HTTP/1.1", "Host: h", "Connection: Upgrade, HTTP2-Settings", "Upgrade: h2c", "HTTP2-Settings: AAMAAABk")
		if resp.status != 200 || f.app.last(t).header["Upgrade"] != nil {
			t.Errorf("got %d; the app got %v", resp.status, f.app.last(t).header)
		}
	})
	t.Run("a WebSocket goes through the whole handler", func(t *testing.T) { testWebSocketGoesThroughWholeHandler(t, route) })
}

func testConnectionCannotRemoveSignatureOrKey(t *testing.T, route string, ask func(f *fixture, id string, lines ...string) clientResponse) {
	f := newFixture(t, newApp(t), newMem(), route)
	for _, line := range []string{
		"Connection: close, X-Forwarded-For, Oncegate-Attempt, X-Hub-Signature-256, X-GitHub-Delivery",
		"Connection: x-github-delivery", "Connection: X-HUB-SIGNATURE-256",
		"Connection:\r\nConnection: X-GitHub-Delivery", "Connection: keep-alive,, X-GitHub-Delivery ,",
	} {
		if resp := ask(f, "1", line); resp.status != 400 || resp.result != "malformed" {
			t.Errorf("%q: got %d %q", line, resp.status, resp.result)
		}
	}
	f.wantHits(0)
	if f.records() != 0 {
		t.Error("something was stored")
	}
}

func testWebSocketGoesThroughWholeHandler(t *testing.T, route string) {
	raw := newRawApp(t, func(c *rawConn) {
		c.request()
		c.write("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\nhello")
		io.Copy(c, c.in)
	})
	f := startFixture(t, raw.url, newMem(), "namespace: shop\n"+route)
	c := f.dial()
	c.write("GET /socket HTTP/1.1\r\nHost: h\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Key: a\r\n\r\n")
	c.until(t, "\r\n\r\nhello")
	c.write("ping\xff")
	c.until(t, "ping\xff")
	if n, _ := f.engine.InFlight(); n != 0 {
		t.Errorf("%d deliveries are in flight", n)
	}
	f.handler.Abort()
	if _, err := io.ReadAll(c.in); err != nil && !strings.Contains(err.Error(), "reset") {
		t.Errorf("reading after Abort: %v", err)
	}
	returned, _ := f.front.Handling.Load(c.LocalAddr().String())
	<-returned.(chan struct{})
}

func TestHandshakes(t *testing.T) {
	t.Parallel()
	slack := func(f *fixture, body, key string) clientResponse {
		at := strconv.FormatInt(now().Unix(), 10)
		return f.send(f.post("/slack", body, "X-Slack-Request-Timestamp", at, "X-Slack-Signature", "v0="+mac(key, "v0:"+at+":"+body)))
	}
	onStores(t, func(t *testing.T, open func(*testing.T) store) {
		const challenge = `{"type":"url_verification","challenge":"c1"}`
		t.Run("signed handshakes reach the app every time", func(t *testing.T) {
			f := newFixture(t, newApp(t), open(t), "\nroutes:\n  slack: {path: /slack, provider: slack, secrets: "+secret+"}\n")
			for i := range 2 {
				if resp := slack(f, challenge, secret); resp.status != 200 || resp.result != "handshake" {
					t.Errorf("got %d %q", resp.status, resp.result)
				}
				f.wantHits(i + 1)
			}
			if got := f.app.last(t); got.body != challenge || got.header["Oncegate-Event"] != nil {
				t.Errorf("the app got %v", got)
			}
			if resp := slack(f, challenge, "wrong"); resp.status != 401 {
				t.Errorf("a forged one: %d", resp.status)
			}
			if resp := f.send(f.post("/slack", challenge)); resp.status != 401 || strings.Contains(resp.body, "c1") {
				t.Errorf("an unsigned one: %d %s", resp.status, resp.body)
			}
			if resp := slack(f, `{"type":"url_verification","challenge":"c1","event_id":"Ev1"}`, secret); resp.result != "fresh" {
				t.Errorf("one with an event ID: %q", resp.result)
			}
			f.wantHits(3)
			if n := f.records(); n != 1 {
				t.Errorf("%d claims, want that of the event alone", n)
			}
		})
		t.Run("unsigned handshakes must match their rule exactly", func(t *testing.T) {
			f := newFixture(t, newApp(t), open(t), acmeRouteFrom(`
handshakes:
  - {name: hello, unsigned: true, when: {all: [{json: /type, equals: hello}, {json: /id, present: false}]}}
  - {name: signed, when: {json: /type, equals: signed}}`, jsonID))
			for i, body := range []string{`{"type":"hello"}`, `{"type":"hello","x":1}`} {
				f.expect(f.post("/hooks/acme", body), 200, "handshake")
				f.wantHits(i + 1)
			}
			for _, body := range []string{`{"type":"hello","id":"evt_1"}`, `{"type":"Hello"}`, `{"type":"hello","type":"x"}`, `{}`, `{"type":["hello"]}`, `{"type":"signed"}`, `hello`, ``} {
				f.expect(f.post("/hooks/acme", body), 401, "unverified")
			}
			f.wantHits(2)
			if f.records() != 0 {
				t.Error("something was stored")
			}
		})
	})
	t.Run("a declared GET challenge passes through", testGETChallengePassesThrough)
	t.Run("the app's failure is relayed", testAppsFailureAtHandshakeIsReported)
}

func testGETChallengePassesThrough(t *testing.T) {
	f := newFixture(t, newApp(t), newMem(), acmeRouteFrom("handshakes: [{name: h, methods: GET, unsigned: true, when: {query: hub.mode, equals: subscribe}}]", jsonID))
	for i := range 2 {
		req := f.post("/hooks/acme?hub.mode=subscribe&hub.challenge=x", "")
		req.Method = "GET"
		f.expect(req, 200, "handshake")
		f.wantHits(i + 1)
	}
}

func testAppsFailureAtHandshakeIsReported(t *testing.T) {
	f := newFixture(t, newApp(t), newMem(), acmeRouteFrom("handshakes: [{name: h, when: {json: /hello, present: true}}]", jsonID))
	f.app.reply(418, "no")
	if resp := f.expect(f.acme(`{"hello":1}`), 418, "handshake"); resp.body != "no" {
		t.Errorf("got %q", resp.body)
	}
	f.app.Close()
	testenv.Eventually(t, "the app is reported as unreached", func() bool { // the first tries may use a pooled connection that has just closed
		resp := f.send(f.acme(`{"hello":1}`))
		return resp.status == 502 && resp.result == "unreached"
	})
}
