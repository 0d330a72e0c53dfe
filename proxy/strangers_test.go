package proxy_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"
)

// TestStrangersAtTheApp: whoever asks the app for what needs no signature leaves
// connections to deliveries that have one.
func TestStrangersAtTheApp(t *testing.T) {
	const others = `
  seen: {path: /hooks/seen, verify: none, key: {json: /id}, mode: observe}
  open: {path: /hooks/open, verify: none, key: {json: /id}, app_limit: 0s}
  maybe: {path: /hooks/maybe, verify: {token: true, header: X-Token}, secrets: ` + secret + `, key: {json: /id}, mode: when-verified}
  shake: {path: /hooks/shake, verify: {token: true, header: X-Token}, secrets: ` + secret + `, key: {json: /id}, handshakes: [{name: h, when: {header: X-Id, present: true}, unsigned: true}]}
`
	for _, c := range []struct {
		name, path string
		header     []string
		result     string
	}{
		{"pages", "/page", nil, "overload"},
		{"deliveries that are only observed", "/hooks/seen", nil, "overload"},
		{"deliveries that nobody verifies", "/hooks/open", nil, "overload"},
		{"deliveries that need no signature", "/hooks/maybe", nil, "overload"},
		{"handshakes that come unsigned", "/hooks/shake", []string{"X-Id", "1"}, "overload"},
	} {
		t.Run("S09 "+c.name, func(t *testing.T) {
			r := newRig(t, newApp(t), newMem(), acmeRoute(jsonID)+others)
			r.handler.SetConnections(8, nil)
			arrived, release := r.app.hold(t)
			var pending []<-chan clientAnswer
			ask := func(n int) *http.Request {
				return r.post(c.path, `{"id":"evt_`+string(rune('a'+n))+`"}`, c.header...)
			}
			for n := range 7 {
				pending = append(pending, r.later(ask(n)))
				<-arrived
			}
			r.expect(ask(7), 503, c.result)
			verified := r.later(r.acme(`{"id":"evt_1"}`))
			<-arrived
			release()
			for _, a := range append(pending, verified) {
				if a := <-a; a.status != 200 {
					t.Errorf("%d %q %v", a.status, a.result, a.err)
				}
			}
			r.expect(ask(8), 200, map[string]string{"/page": "", "/hooks/open": "fresh", "/hooks/maybe": "unclaimed", "/hooks/seen": "observed", "/hooks/shake": "handshake"}[c.path])
		})
	}
}

// TestStrangersWhoStall: those whose part doesn't come make room for those whose part
// has.
func TestStrangersWhoStall(t *testing.T) {
	const seen = "  seen: {path: /hooks/seen, verify: none, key: {json: /id}, mode: observe}\n"
	r := newRig(t, newApp(t), newMem(), acmeRoute(jsonID)+seen)
	stalled := make(chan *wire, 14)
	r.handler.SetConnections(8, func() bool {
		select {
		case c := <-stalled:
			c.Close()
			return true
		default:
			return false
		}
	})
	for range 7 {
		c := r.dial()
		c.say("POST /upload HTTP/1.1\r\nHost: h\r\nContent-Length: 100\r\n\r\nx")
		stalled <- c
	}
	// The app has none of them: it waits for their bodies.
	eventually(t, func() bool { return r.handler.Strangers() == 7 })
	for n, path := range []string{"/page", "/hooks/seen", "/page"} {
		t.Run("S09 "+path, func(t *testing.T) {
			if a := r.send(r.post(path, fmt.Sprintf(`{"id":"evt_%d"}`, n))); a.status != 200 {
				t.Errorf("%d %q %v", a.status, a.result, a.err)
			}
		})
	}
}

// Where only the app knows its callers, anybody can make claims.
func TestStrangersClaims(t *testing.T) {
	t.Parallel()
	const brief, long, forEver = time.Hour, 100 * time.Hour, 0
	for name, c := range map[string]struct {
		top, route string
		statuses   []int
		request    bool
		retain     time.Duration
	}{
		"a 500 stays in doubt, without its request": {"", "", []int{500}, false, forEver},
		"a 401 is soon forgotten":                   {"", "", []int{401}, false, brief},
		"but not after a doubt":                     {"", "", []int{500, 401}, false, long},
		"a 404 may be a deploy's":                   {"", "", []int{404}, false, long},
		"a 429 says to come again":                  {"", "", []int{429}, false, long},
		"record at the top is for webhooks":         {"record: full\n", "", []int{500}, false, forEver},
		"hold at the top keeps no request":          {"on_unknown: hold\n", "", []int{500}, false, forEver},
		"the route's own does":                      {"", ", on_unknown: hold", []int{500}, true, forEver},
		"but not what the app turns away":           {"", ", on_unknown: hold", []int{401, 302}, false, brief},
		"unless it was in doubt":                    {"", ", record: unsettled", []int{500, 401}, true, long},
		"a 503 turns nobody away":                   {"", ", record: unsettled", []int{503}, true, long},
		"headers are kept where the route says so":  {"", ", record: headers", []int{200}, true, long},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, newApp(t), newMem(), c.top+"retention: 100h\nroutes: {api: {path: /api, provider: idempotency-key, caller: {header: Authorization}"+c.route+"}}")
			for _, status := range c.statuses {
				r.app.say(status, "")
				r.send(r.post("/api", "{}", "Authorization", "Bearer x", "Idempotency-Key", "k"))
			}
			r.hits(len(c.statuses))
			if got := r.claim("api"); (got.Request != nil) != c.request || got.Retain.Round(time.Hour) != c.retain {
				t.Errorf("%s, with %d bytes of the request, for %s", got.State, len(got.Request), got.Retain)
			}
		})
	}
}
