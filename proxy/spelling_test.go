package proxy_test

import (
	"bufio"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"oncegate/internal/testenv"
)

// A wireApp records requests as they are on the wire, and responds with 204.
type wireApp struct {
	*rawApp
	received chan string
}

func newWireApp(t *testing.T) wireApp {
	received := make(chan string, 16)
	return wireApp{newRawApp(t, func(c *rawConn) {
		var text strings.Builder
		c.in = bufio.NewReader(io.TeeReader(c.Conn, &text))
		if _, ok := c.request(); ok {
			received <- text.String()
			c.write("HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n")
		}
	}), received}
}

// wantLines waits for the next request, checks that it has lines with these prefixes, and returns it.
func (a wireApp) wantLines(t *testing.T, prefixes ...string) string {
	t.Helper()
	select {
	case request := <-a.received:
		for _, prefix := range prefixes {
			if !strings.Contains(request, "\r\n"+prefix) {
				t.Errorf("no line starts with %q in:\n%s", prefix, request)
			}
		}
		return request
	case <-time.After(testenv.WaitLimit):
		t.Fatal("no request arrived")
		return ""
	}
}

var spelledLines = []string{
	"host: h", "content-type: application/json", "user-agent: a", "authorization: b", "COOKIE: c=d", "X-GitHub-Event: push", "x_under: e", "Accept: */*",
}

// sendSpelled posts a signed body with spelledLines and more lines.
func (f *fixture) sendSpelled(target, body string, more ...string) clientResponse {
	f.t.Helper()
	lines := append([]string{"POST " + target + " HTTP/1.1", "x-sig: " + mac(secret, body)}, spelledLines...)
	return f.raw(body, append(lines, more...)...)
}

func TestHeaderNamesKeepTheirSpelling(t *testing.T) {
	t.Parallel()
	const event = `{"id":"evt_1"}`
	const lockedPage = `
pages:
  thanks: {path: /hooks/acme, methods: [POST], lock: {object: order, key: {json: /id}}}
routes:
  stripe: {path: /stripe, provider: stripe, secrets: ` + secret + `, lock: {object: order, key: {json: /id}}}
`
	for name, c := range map[string]struct{ yaml, body, result string }{
		"a page":             {stripeRoute, event, ""},
		"a page with a lock": {lockedPage, event, ""},
		"off":                {acmeRoute(jsonID + "\nmode: off"), event, ""},
		"observe":            {acmeRoute(jsonID + "\nmode: observe"), event, "observed"},
		"enforce":            {acmeRoute(jsonID), event, "fresh"},
		"inbox":              {acmeRoute(jsonID + "\nmode: inbox"), event, "accepted"},
		"turns":              {"routes:\n  acme: {path: /hooks/acme, run: turns}\n", event, "fresh"},
		"without a claim":    {acmeRoute(jsonID + "\non_missing_key: forward"), `{}`, "unclaimed"},
		"a handshake":        {acmeRouteFrom("handshakes: [{name: ping, when: {json: /type, equals: ping}}]", ""), `{"type":"ping"}`, "handshake"},
		"a batch":            {acmeRoute("each: /events\n" + jsonID), `{"events":[{"id":"a"},{"id":"b"}]}`, "fresh"},
		"a split batch":      {acmeRoute("each: /events\nbatch: split\n" + jsonID), `{"events":[{"id":"a"},{"id":"b"}]}`, "fresh"},
		"a batch in inbox":   {acmeRoute("each: /events\nmode: inbox\n" + jsonID), `{"events":[{"id":"a"},{"id":"b"}]}`, "accepted"},
	} {
		t.Run(name, func(t *testing.T) {
			app := newWireApp(t)
			f := startFixture(t, app.url, newMem(), "namespace: shop\n"+c.yaml)
			f.inbox.Start()
			if got := f.sendSpelled("/hooks/acme", c.body); got.status/100 != 2 || got.result != c.result {
				t.Fatalf("got %d %q, want a success and %q", got.status, got.result, c.result)
			}
			app.wantLines(t, append(spelledLines, "x-sig: ")...)
		})
	}
}

func TestFramingAndUpgradeHeadersKeepTheirSpelling(t *testing.T) {
	t.Parallel()
	app := newWireApp(t)
	f := startFixture(t, app.url, newMem(), "namespace: shop\n"+stripeRoute)
	for _, c := range []struct {
		lines []string
		body  string
	}{
		{[]string{"content-length: 1"}, "a"},
		{[]string{"transfer-encoding: chunked", "trailer: X-Sum", "TE: trailers"}, "1\r\na\r\n0\r\nX-Sum: 1\r\n\r\n"},
		{[]string{"connection: Upgrade", "upgrade: websocket", "Sec-WebSocket-Key: a"}, ""},
	} {
		f.dial().write("POST /page HTTP/1.1\r\nHost: h\r\n" + strings.Join(c.lines, "\r\n") + "\r\n\r\n" + c.body)
		app.wantLines(t, c.lines...)
	}
}

func TestClientCannotRespellOncegatesHeaders(t *testing.T) {
	t.Parallel()
	app := newWireApp(t)
	f := startFixture(t, app.url, newMem(), "namespace: shop\ntrusted_proxies: [192.0.2.1/32]\n"+acmeRoute(jsonID))
	for target, own := range map[string][]string{
		"/hooks/acme": {"X-Forwarded-For: 127.0.0.1\r\n", "Oncegate-Event: acme:evt_1\r\n", "Oncegate-Attempt: 1\r\n"},
		"/page":       {"X-Forwarded-For: 127.0.0.1\r\n"},
	} {
		f.sendSpelled(target, `{"id":"evt_1"}`, "oncegate-event: forged", "ONCEGATE-ATTEMPT: forged", "oncegate_event: forged",
			"x-forwarded-for: forged", "x-forwarded-port: forged", "proxy-authorization: forged", "connection: X-HOP", "x-hop: forged")
		if request := app.wantLines(t, own...); strings.Contains(request, "forged") {
			t.Errorf("the app got a header that should have been removed:\n%s", request)
		}
	}
}

func TestTrustedProxyKeepsItsSpelling(t *testing.T) {
	t.Parallel()
	app := newWireApp(t)
	f := startFixture(t, app.url, newMem(), "namespace: shop\ntrusted_proxies: [127.0.0.1/32]\n"+acmeRoute(jsonID))
	lines := []string{"x-forwarded-for: 192.0.2.1", "X-Real-IP: 192.0.2.1"}
	for _, target := range []string{"/hooks/acme", "/page"} {
		f.sendSpelled(target, `{"id":"evt_1"}`, lines...)
		app.wantLines(t, lines...)
	}
}

func TestVerifierReceivesTheSendersSpelling(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"observe", "enforce"} {
		t.Run(mode, func(t *testing.T) {
			verifier := newWireApp(t)
			f := newFixture(t, newApp(t), newMem(), "routes:\n  acme: {path: /hooks/acme, mode: "+mode+", verify: {http: "+verifier.url+"}, key: {json: /id}}\n")
			got := f.sendSpelled("/hooks/acme", `{"id":"evt_1"}`,
				"oncegate-target: forged", "oncegate_host: forged", "PRECOGNITION: forged", "x-http-method-override: POST")
			if got.status != http.StatusOK {
				t.Errorf("got status %d, want 200", got.status)
			}
			request := verifier.wantLines(t, "x-sig: ", "X-GitHub-Event: push", "authorization: b", "user-agent: a",
				"Oncegate-Target: /hooks/acme", "Oncegate-Host: h", "X-Http-Method-Override: POST")
			if strings.Contains(request, "forged") {
				t.Errorf("the verifier got a header that should have been removed:\n%s", request)
			}
		})
	}
}
