package engine_test

import (
	"fmt"
	"testing"
	"testing/synctest"

	"oncegate/engine/enginetest"
	"oncegate/telemetry/outcome"
)

func (f *fixture) redirect(status int, location string) {
	f.App.Reply(status, "Redirecting to "+location, "Location", location)
}

const redirectsSucceed = `key: {json: /id}
success: ["302 /thanks", "303 /orders/received/*", "302 /index.php?route=checkout/success", "302 /"]`

func TestOnlyNamedRedirectsSucceed(t *testing.T) {
	for _, c := range []struct {
		status   int
		location string
		succeeds bool
	}{
		{302, "/thanks", true},
		{302, "https://shop.example/thanks/?order=7#top", true},
		{302, "../thanks", true},
		{303, "/orders/received/7/?key=k", true},
		{302, "/index.php?route=checkout/success&language=en", true},
		{302, "https://shop.test", true},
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
		enginetest.Run(t, fmt.Sprint(c.status, " ", c.location), func(t *testing.T) {
			f := newFixture(t, acmeRoute(redirectsSucceed))
			first, second := outcome.Failed, outcome.Failed
			if c.succeeds {
				first, second = outcome.Fresh, outcome.Replay
			}
			f.redirect(c.status, c.location)
			f.expect(event, c.status, first)
			got := f.expect(event, c.status, second)
			wantHeader(t, got.header(), "Location", c.location)
		})
	}
}

func TestRedirectSucceedsOnARouteThatHolds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, acmeRoute(redirectsSucceed+"\non_unknown: hold"))
		f.redirect(302, "/thanks")
		f.expect(`{"id":1}`, 302, outcome.Fresh)
		f.expect(`{"id":1}`, 302, outcome.Replay)
	})
}

func TestRedirectNeedsNoBody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newBodyFixture(t, `success: ["200 OK", "302 /thanks"]`)
		f.redirect(302, "/thanks")
		f.expect(event, 302, outcome.Fresh)
	})
}

func TestGuessedKeyDoesNotRevealARedirect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, `routes: {a: {path: /a, verify: none, key: {json: /id}, success: ["302 /thanks"]}}`)
		const private = "/thanks?key=wc_order_secret"
		f.redirect(302, private)
		wantHeader(t, f.expect(`{"id":1}`, 302, outcome.Fresh).header(), "Location", private)
		guess := f.expect(`{"id":1,"guess":true}`, 200, outcome.Replay)
		wantHeader(t, guess.header(), "Location", "")
		guess.wantStored(t, "")
	})
}
