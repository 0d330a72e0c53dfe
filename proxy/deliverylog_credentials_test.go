package proxy_test

import (
	"encoding/base64"
	"io"
	"net/http"
	"testing"
)

// A debug page shows the request's URL and headers, and what the framework has decoded from them.
func TestAppsOwnCredentialsInErrorPageAreRedacted(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), acmeRoute(jsonID+"\nstore_requests: full"))
	f.app.handle(func(w http.ResponseWriter, r *http.Request) {
		_, password, _ := r.BasicAuth()
		w.WriteHeader(http.StatusInternalServerError)
		_, _ = io.WriteString(w, r.URL.RawQuery+" "+r.FormValue("token")+" "+r.Header.Get("X-Api-Key")+" "+password)
	})
	basic := "Basic " + base64.StdEncoding.EncodeToString([]byte("shop:CANARY-PASSWORD"))
	req := f.acme(`{"id":"evt_1"}`, "X-Api-Key", "CANARY-KEY", "Authorization", basic)
	req.URL.RawQuery = "shop=books.example&token=CANARY%2BQUERY"
	f.send(req)
	for _, e := range f.deliveryLog.find(t, 1) {
		if got, want := string(e.Response.Body), "shop=books.example&token=[redacted] [redacted] [redacted] [redacted]"; got != want {
			t.Errorf("the log has the page %q, want %q", got, want)
		}
	}
}

// Such a route stores its requests early, but only until they are done. The log would keep a page for longer.
func TestErrorPageIsNotLoggedBecauseProviderNeverRetries(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), acmeRouteFrom(neverRetries, jsonID))
	f.app.handle(leakyApp(http.StatusInternalServerError, "a customer's address"))
	f.send(f.acme(`{"id":"evt_1"}`))
	for _, e := range f.deliveryLog.find(t, 1) {
		if len(e.Response.Body) > 0 {
			t.Errorf("the log has the page %q, want none", e.Response.Body)
		}
	}
}
