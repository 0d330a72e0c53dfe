package proxy_test

import (
	"fmt"
	"net/http"
	"runtime"
	"strings"
	"testing"
	"time"
)

func checkoutRoute(more string) string {
	return "store_timeout: 20s\nstore_requests: full\nroutes:\n  checkout: {path: /checkout, provider: double-submit, " + more + "}\n"
}

func (r *fixture) click(cookie, body string) *http.Request {
	return r.post("/checkout", body, "Content-Type", urlEncodedForm, "Cookie", cookie)
}

// takeOrders makes the app respond with a status, a Location and a cookie after the returned
// channel is closed.
func takeOrders(t *testing.T, a *app, status int) chan<- struct{} {
	open := make(chan struct{})
	a.handle(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Location", fmt.Sprint("/orders/", a.count()))
		w.Header().Set("Set-Cookie", "sid=renewed-session")
		select {
		case <-open:
		case <-t.Context().Done():
		}
		w.WriteHeader(status)
	})
	return open
}

// secondClick sends a duplicate form, and returns once oncegate has made it wait for the
// original. It detects the wait by searching all goroutine stacks, so tests that call it
// must not run in parallel.
func (r *fixture) secondClick(req *http.Request) <-chan clientResponse {
	stacks := make([]byte, 4<<20)
	waiting := func() int {
		return strings.Count(string(stacks[:runtime.Stack(stacks, true)]), "[select]:\noncegate/proxy.(*submission).await(")
	}
	before, response := waiting(), r.sendAsync(req)
	eventually(r.t, func() bool { return waiting() > before })
	return response
}

func wantOrder(t *testing.T, who string, got clientResponse, status int, location string, cookie bool) {
	t.Helper()
	if got.status != status || got.header.Get("Location") != location || (got.header.Get("Set-Cookie") != "") != cookie {
		t.Errorf("%s got %d %v (%v), want %d to %s, cookie: %t", who, got.status, got.header, got.err, status, location, cookie)
	}
}

func TestDoubleSubmit(t *testing.T) {
	a, s, route := newApp(t), newMem(), checkoutRoute("caller: {cookie: sid}, window: 1h, fields: {except: nonce}")
	r, replica := newFixture(t, a, s, route), newFixture(t, a, s, route)
	open := takeOrders(t, a, 302)
	first := r.sendAsync(r.click("sid=anns-session", "card=4242-4242&nonce=1"))
	eventually(t, func() bool { return a.count() == 1 })
	second := r.secondClick(r.click("sid=anns-session; _ga=1", "card=4242-4242&nonce=2"))
	elsewhere := replica.sendAsync(replica.click("sid=anns-session", "card=4242-4242"))
	replica.inFlight(1)
	close(open)
	wantOrder(t, "the first click", <-first, 302, "/orders/1", true)
	wantOrder(t, "the second", <-second, 302, "/orders/1", true)
	wantOrder(t, "one on another replica", <-elsewhere, 302, "/orders/1", false)
	wantOrder(t, "a later one", r.send(r.click("sid=anns-session", "card=4242-4242")), 302, "/orders/1", false)
	c := r.claim("checkout")
	if strings.Contains(c.Text+string(c.ResponseHeader)+r.log.String(), "-session") || c.Request != nil || c.Payload != [32]byte{} {
		t.Errorf("the session, the request or its unkeyed digest was stored: %+v", c)
	}
	wantOrder(t, "another visitor", r.send(r.click("sid=bobs-session", "card=4242-4242")), 302, "/orders/2", true)
	wantOrder(t, "another form", r.send(r.click("sid=anns-session", "card=5555")), 302, "/orders/3", true)
}

func TestDoubleSubmitSharesAFailure(t *testing.T) {
	r := newFixture(t, newApp(t), newMem(), checkoutRoute("caller: {cookie: sid}"))
	open := takeOrders(t, r.app, 500)
	first := r.sendAsync(r.click("sid=ann", "a=1"))
	eventually(t, func() bool { return r.app.count() == 1 })
	second := r.secondClick(r.click("sid=ann", "a=1"))
	close(open)
	wantOrder(t, "the first click", <-first, 500, "/orders/1", true)
	wantOrder(t, "the second", <-second, 500, "/orders/1", true)
	if c := r.claim("checkout"); !c.Expires() {
		t.Errorf("the claim is %s and never expires", c.State)
	}
	wantOrder(t, "a click after the failure", r.send(r.click("sid=ann", "a=1")), 500, "/orders/2", true)
	r.app.reply(504, "")
	r.expect(r.click("sid=ann", "a=1"), 504, "failed")
	if c := r.claim("checkout"); c.Request != nil {
		t.Errorf("the request is kept: %s", c.Request)
	}
}

func TestDoubleSubmitGivesNoSessionForAToken(t *testing.T) {
	r := newFixture(t, newApp(t), newMem(), checkoutRoute("caller: {form: _token}, window: 1h"))
	open := takeOrders(t, r.app, 302)
	first := r.sendAsync(r.click("sid=ann", "_token=anns"))
	eventually(t, func() bool { return r.app.count() == 1 })
	thief := r.secondClick(r.click("sid=bob", "_token=anns"))
	second := r.secondClick(r.click("sid=ann", "_token=anns"))
	close(open)
	wantOrder(t, "the first click", <-first, 302, "/orders/1", true)
	wantOrder(t, "the second", <-second, 302, "/orders/1", true)
	wantOrder(t, "a client that has only the token", <-thief, 302, "/orders/1", false)
	r.expect(r.click("sid=ann", "a=1"), 302, "unclaimed")
	r.expect(r.click("sid=ann", "_token=a&_token=b"), 302, "unclaimed")
	r.expect(r.click("sid=ann", "_token=a&_token=a"), 302, "fresh")
}

// Analytics scripts may change a cookie between two clicks.
func TestDoubleSubmitWithOtherCookies(t *testing.T) {
	for status, runs := range map[int]int{500: 1, 419: 2} {
		r := newFixture(t, newApp(t), newMem(), checkoutRoute("caller: {form: _token}"))
		open := make(chan struct{})
		r.app.handle(func(w http.ResponseWriter, req *http.Request) {
			<-open
			w.WriteHeader(status)
			fmt.Fprint(w, "a page that shows ", req.Header.Get("Cookie"))
		})
		first := r.sendAsync(r.click("sid=ann; _ga=1", "_token=anns"))
		eventually(t, func() bool { return r.app.count() == 1 })
		second := r.secondClick(r.click("sid=ann; _ga=2", "_token=anns"))
		close(open)
		<-first
		if got := <-second; got.status != status || strings.Contains(got.body, "_ga=1") {
			t.Errorf("the second click got %d %q", got.status, got.body)
		}
		r.wantHits(runs)
	}
}

func TestDoubleSubmitAfterNoResponse(t *testing.T) {
	for _, when := range []string{"before the first click", "while it runs"} {
		t.Run("the store fails "+when, func(t *testing.T) {
			s, open := &faultyStore{store: newMem()}, make(chan struct{})
			r := newFixture(t, newApp(t), s, strings.Replace(checkoutRoute("caller: {cookie: sid}"), "20s", "300ms", 1))
			defer s.fail(nil)
			r.app.handle(func(http.ResponseWriter, *http.Request) {
				<-open
				panic(http.ErrAbortHandler)
			})
			if when != "while it runs" {
				s.fail(connRefused)
			}
			first := r.sendAsync(r.click("sid=ann", "a=1"))
			eventually(t, func() bool { return r.app.count() == 1 })
			second := r.secondClick(r.click("sid=ann", "a=1"))
			s.fail(connRefused)
			close(open)
			wantOrder(t, "the first click", <-first, 502, "", false)
			wantOrder(t, "the second", <-second, 502, "", false)
			r.wantHits(1)
		})
	}
}

const webhookBeside = "  stripe: {path: /stripe/webhook, provider: stripe, secrets: " + secret + "}\n"

func TestDoubleSubmitWithCapacityForOneClick(t *testing.T) {
	for route, c := range map[string]struct {
		kib      int
		inFlight int64
	}{
		"caller: {cookie: sid}":                          {4400, 1},
		"caller: {form: _token}":                         {2500, 2},
		"caller: {cookie: sid}, fields: {except: nonce}": {2000, 2},
	} {
		t.Run(route, func(t *testing.T) {
			r, photo := newFixture(t, newApp(t), newMem(), checkoutRoute(route)+webhookBeside), "_token=anns&a="+strings.Repeat("x", c.kib<<10)
			open := takeOrders(t, r.app, 302)
			first := r.sendAsync(r.click("sid=ann", photo))
			eventually(t, func() bool { return r.app.count() == 1 })
			if c.inFlight == 1 {
				r.expect(r.click("sid=bob", photo), 503, "overload")
			}
			second := r.secondClick(r.click("sid=ann", photo))
			r.inFlight(c.inFlight)
			close(open)
			wantOrder(t, "the first click", <-first, 302, "/orders/1", true)
			wantOrder(t, "the second", <-second, 302, "/orders/1", true)
		})
	}
}

func TestDoubleSubmitWithStalledClient(t *testing.T) {
	t.Parallel()
	r := newFixture(t, newApp(t), newMem(), checkoutRoute("caller: {cookie: sid}, fields: {except: nonce}")+webhookBeside)
	close(takeOrders(t, r.app, 302))
	stalled := r.dial()
	defer stalled.Close()
	stalled.write("POST /checkout HTTP/1.1\r\nHost: h\r\nCookie: sid=eve\r\nContent-Length: 100\r\n\r\na")
	eventually(t, func() bool { _, bytes := r.engine.Unread(); return bytes > 0 })
	for _, result := range []string{"fresh", "replay"} {
		r.expect(r.click("sid=ann", "a="+strings.Repeat("x", 4400<<10)), 302, result)
		r.inFlight(1)
	}
	r.wantHits(1)
}

// If there is no capacity to read a form, oncegate cannot tell whether it is a duplicate,
// and must not forward it.
func TestDoubleSubmitWithoutCapacityToReadIt(t *testing.T) {
	t.Parallel()
	r := newFixture(t, newApp(t), newMem(), "max_in_flight_bytes: 8MiB\n"+checkoutRoute("caller: {form: _token}")+webhookBeside)
	r.expect(r.click("sid=ann", "_token=anns&a="+strings.Repeat("x", 3<<20)), 503, "unread")
	r.wantHits(0)
}

func TestDoubleSubmitDoesNotLogPage(t *testing.T) {
	t.Parallel()
	r := newFixture(t, newApp(t), newMem(), checkoutRoute("caller: {cookie: sid}"))
	r.app.reply(200, "Thank you, Ann")
	r.expect(r.click("sid=ann", "a=1"), 200, "fresh")
	if e := r.deliveryLog.find(t, 1)["fresh"]; len(e.Response.Body) > 0 {
		t.Errorf("%+v", e)
	}
}

func TestDoubleSubmitPassesThrough(t *testing.T) {
	t.Parallel()
	r := newFixture(t, newApp(t), newMem(), checkoutRoute("caller: {cookie: sid}, max_body: 1KiB, methods: POST"))
	put := r.click("sid=ann", "a=1")
	put.Method = http.MethodPut
	for _, req := range []*http.Request{
		r.post("/checkout", "{}"), r.click("other=1", "a=1"), r.click("sid=", "a=1"), r.click("sid=ann", strings.Repeat("a", 2000)), put,
	} {
		r.expect(req, 200, "")
	}
	if n := r.records(); n != 0 {
		t.Errorf("%d claims", n)
	}
}

func TestDoubleSubmitSuccess(t *testing.T) {
	t.Parallel()
	for success, again := range map[string]map[int]string{
		"":                      {200: "replay", 302: "replay", 308: "failed", 419: "failed"},
		", success: [303, 409]": {200: "failed", 302: "failed", 303: "replay", 409: "replay"},
	} {
		r := newFixture(t, newApp(t), newMem(), checkoutRoute("caller: {header: X-Key}, window: 1h"+success))
		for status, result := range again {
			r.app.reply(status, "")
			r.send(r.post("/checkout", fmt.Sprint(status), "X-Key", "ann"))
			r.expect(r.post("/checkout", fmt.Sprint(status), "X-Key", "ann"), status, result)
		}
	}
}

func TestDoubleSubmitWindow(t *testing.T) {
	t.Parallel()
	r := newFixture(t, newApp(t), newMem(), checkoutRoute("caller: {cookie: sid}, window: 1s"))
	r.expect(r.click("sid=ann", "a=1"), 200, "fresh")
	eventually(t, func() bool { return r.records() == 0 })
	r.expect(r.click("sid=ann", "a=1"), 200, "fresh")
	if window := r.load("retention: 90d\n" + checkoutRoute("caller: {cookie: sid}")).Routes[0].Retention; window != 30*time.Second {
		t.Errorf("the default window is %s", window)
	}
}

func TestFormRunsAgainAfterALoginRedirect(t *testing.T) {
	for _, policy := range []string{"retry", "hold"} {
		r := newFixture(t, newApp(t), newMem(), checkoutRoute("caller: {cookie: sid}, window: 1h, on_unknown: "+policy))
		for location, want := range map[string]string{
			"https://shop.example/user/confirm-password": "fresh", "/password/confirm": "fresh", "/de/Login": "fresh",
			"/users/sign_in": "fresh", "/wp-login.php?a=b": "fresh", "/email/verify": "fresh", "/gate?next=%2Fcheckout": "fresh",
			"/orders/1/confirm": "replay", "/checkout": "replay", "/products/login-guide": "replay", "/thanks?from=login": "replay",
		} {
			r.app.handle(func(w http.ResponseWriter, req *http.Request) { http.Redirect(w, req, location, http.StatusFound) })
			r.send(r.click("sid=a", "cart="+sha(location)))
			r.app.reply(200, "ordered")
			if s := r.send(r.click("sid=a", "cart="+sha(location))); !sameResult(s.result, want) {
				t.Errorf("%s, after a redirect to %s: got %q, want %q", policy, location, s.result, want)
			}
		}
	}
}
