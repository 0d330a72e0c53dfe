package proxy_test

import (
	"net/http"
	"testing"
	"time"
)

// Unauthenticated requests must leave connections free for signed deliveries.
func TestUnauthenticatedRequestsAreLimited(t *testing.T) {
	t.Parallel()
	const others = `
  seen: {path: /hooks/seen, verify: none, key: {json: /id}, mode: observe}
  open: {path: /hooks/open, verify: none, key: {json: /id}, app_limit: 0s}
  shake: {path: /hooks/shake, verify: {token: true, header: X-Token}, secrets: ` + secret + `, key: {json: /id}, provider: acme}
`
	for _, c := range []struct {
		name, path string
		header     []string
		result     string
	}{
		{"pages", "/page", nil, "overload"},
		{"deliveries that are only observed", "/hooks/seen", nil, "overload"},
		{"deliveries on a route without verification", "/hooks/open", nil, "overload"},
		{"handshakes that come unsigned", "/hooks/shake", []string{"X-Id", "1"}, "overload"},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newFixture(t, newApp(t), newMem(), presetYAML("acme", "handshakes: [{name: h, when: {header: X-Id, present: true}, unsigned: true}]")+acmeRoute(jsonID)+others)
			f.handler.SetMaxUnauthenticated(7)
			arrived, release := f.app.hold(t)
			var pending []<-chan clientResponse
			ask := func(n int) *http.Request {
				return f.post(c.path, `{"id":"evt_`+string(rune('a'+n))+`"}`, c.header...)
			}
			for n := range 7 {
				pending = append(pending, f.sendAsync(ask(n)))
				<-arrived
			}
			f.expect(ask(7), 503, c.result)
			verified := f.sendAsync(f.acme(`{"id":"evt_1"}`))
			<-arrived
			release()
			for _, a := range append(pending, verified) {
				if resp := <-a; resp.status != 200 {
					t.Errorf("got %d %q (%v), want 200", resp.status, resp.result, resp.err)
				}
			}
			f.expect(ask(8), 200, map[string]string{"/page": "", "/hooks/open": "fresh", "/hooks/seen": "observed", "/hooks/shake": "handshake"}[c.path])
		})
	}
}

// If only the app authenticates callers, anyone can create claims. This test checks what
// those claims store, and for how long.
func TestUnauthenticatedClaimRetention(t *testing.T) {
	t.Parallel()
	const brief, long, forEver = time.Hour, 100 * time.Hour, 0
	for name, c := range map[string]struct {
		top, route string
		statuses   []int
		request    bool
		retain     time.Duration
	}{
		"a 500 stays unknown without storing the request":     {"", "", []int{500}, false, forEver},
		"a 401 expires early":                                 {"", "", []int{401}, false, brief},
		"a 401 after an unknown outcome is retained":          {"", "", []int{500, 401}, false, long},
		"a 404 is retained":                                   {"", "", []int{404}, false, long},
		"a 429 is retained":                                   {"", "", []int{429}, false, long},
		"top-level store_requests does not apply":             {"store_requests: full\n", "", []int{500}, false, forEver},
		"top-level hold stores no request":                    {"on_unknown: hold\n", "", []int{500}, false, forEver},
		"route-level hold stores the request":                 {"", ", on_unknown: hold", []int{500}, true, forEver},
		"a denied request is not stored":                      {"", ", on_unknown: hold", []int{401, 302}, false, brief},
		"a denied request is stored after an unknown outcome": {"", ", store_requests: until-done", []int{500, 401}, true, long},
		"a 429 is not a denial":                               {"", ", store_requests: until-done", []int{429}, true, long},
		"the route can keep done requests":                    {"", ", store_requests: full", []int{200}, true, long},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, newApp(t), newMem(), c.top+"retention: 100h\nroutes: {api: {path: /api, provider: idempotency-key, caller: {header: Authorization}"+c.route+"}}")
			for _, status := range c.statuses {
				f.app.reply(status, "")
				f.send(f.post("/api", "{}", "Authorization", "Bearer x", "Idempotency-Key", "k"))
			}
			f.wantHits(len(c.statuses))
			if got := f.claim("api"); (got.Request != nil) != c.request || got.Retain.Round(time.Hour) != c.retain {
				t.Errorf("%s, with %d bytes of the request, for %s", got.State, len(got.Request), got.Retain)
			}
		})
	}
}
