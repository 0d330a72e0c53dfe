package proxy_test

import (
	"fmt"
	"net/http"
	"testing"
)

func (a *app) redirect(status int, location string) {
	a.handle(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Location", location)
		w.WriteHeader(status)
		fmt.Fprintf(w, "Redirecting to %s", location)
	})
}

const redirectsSucceed = `key: {json: /id}
success: ["302 /thanks", "303 /orders/received/*", "302 /index.php?route=checkout/success", "302 /"]`

func TestOnlyNamedRedirectsSucceed(t *testing.T) {
	r := newFixture(t, newApp(t), newMem(), acmeRoute(redirectsSucceed))
	for i, c := range []struct {
		status   int
		location string
		succeeds bool
	}{
		{302, "/thanks", true},
		{302, "https://shop.example/thanks/?order=7#top", true},
		{302, "../thanks", true},
		{303, "/orders/received/7/?key=k", true},
		{302, "/index.php?route=checkout/success&language=en", true},
		{302, "https://127.0.0.1", true},
		{302, "https://login.example/", false},
		{200, "/login", true},
		{301, "/thanks", false},
		{302, "/thanks-but-no", false},
		{302, "/login?next=/thanks", false},
		{302, "/thanks/../login", false},
		{302, "thanks", false},
		{302, "", false},
		{303, "/orders/received/%2e%2e/%2e%2e/login", false},
		{302, "/index.php?route=account/login", false},
		{302, "/?page=login", false},
	} {
		t.Run(fmt.Sprint(c.status, " ", c.location), func(t *testing.T) {
			first, second := "failed", "failed"
			if c.succeeds {
				first, second = "fresh", "replay"
			}
			r.app.redirect(c.status, c.location)
			body := fmt.Sprintf(`{"id":%d}`, i)
			r.send(r.acme(body)).want(t, c.status, first)
			got := r.send(r.acme(body))
			got.want(t, c.status, second)
			wantHeader(t, got.header, "Location", c.location)
		})
	}
}

func TestRedirectSucceedsOnARouteThatHolds(t *testing.T) {
	r := newFixture(t, newApp(t), newMem(), acmeRoute(redirectsSucceed+"\non_unknown: hold"))
	r.app.redirect(302, "/thanks")
	r.expect(r.acme(`{"id":1}`), 302, "fresh")
	r.expect(r.acme(`{"id":1}`), 302, "replay")
}

func TestObservedRedirectIsRecorded(t *testing.T) {
	a, s := newApp(t), newMem()
	a.redirect(302, "/thanks")
	observing := newFixture(t, a, s, acmeRoute(redirectsSucceed+"\nmode: observe"))
	observing.expect(observing.acme(`{"id":1}`), 302, "observed")
	eventually(t, func() bool { return len(observing.claims("acme")) == 1 })
	enforcing := newFixture(t, a, s, acmeRoute(redirectsSucceed))
	enforcing.expect(enforcing.acme(`{"id":1}`), 200, "replay")
}

func TestGuessedKeyDoesNotRevealARedirect(t *testing.T) {
	r := newFixture(t, newApp(t), newMem(), `routes: {a: {path: /a, verify: none, key: {json: /id}, success: ["302 /thanks"]}}`)
	const private = "/thanks?key=wc_order_secret"
	r.app.redirect(302, private)
	wantHeader(t, r.expect(r.post("/a", `{"id":1}`), 302, "fresh").header, "Location", private)
	guess := r.expect(r.post("/a", `{"id":1,"guess":true}`), 200, "replay")
	wantHeader(t, guess.header, "Location", "")
	guess.wantBody(t, "")
}
