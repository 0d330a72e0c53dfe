package proxy_test

import (
	"bytes"
	"compress/gzip"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
)

// leakyApp responds with headers that must not be stored.
func leakyApp(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		for name, value := range map[string]string{
			"Content-Type": "text/plain", "Location": "/login?" + r.Header.Get("Authorization"), "Set-Cookie": "CANARY-1", "X-Debug": "CANARY-2",
		} {
			w.Header().Set(name, value)
		}
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}
}

// The delivery log contains a response's replayable headers and, if the route allows it, the
// start of its body.
func TestAppResponsesInDeliveryLog(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("x", 10<<10)
	for _, c := range []struct {
		name, record, stored string
		response             func(http.ResponseWriter, *http.Request)
		size                 int
	}{
		{name: "a 2xx", record: "none", response: leakyApp(200, "thanks"), stored: "thanks", size: 6},
		{name: "a large 2xx", record: "none", response: leakyApp(200, long), stored: long[:4096], size: 10 << 10},
		{name: "a failure", record: "none", response: leakyApp(500, "oops"), size: 4},
		{name: "a failure on a route that stores requests", record: "until-done", response: leakyApp(500, "oops"), stored: "oops", size: 4},
		{name: "a large failure", record: "full", response: leakyApp(404, long), stored: long[:4096], size: 10 << 10},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newFixture(t, newApp(t), newMem(), acmeRoute(jsonID+"\nstore_requests: "+c.record))
			f.app.handle(c.response)
			f.send(f.acme(`{"id":"evt_1"}`, "Authorization", "Bearer CANARY-TOKEN"))
			var e deliverylog.Entry
			for _, e = range f.deliveryLog.find(t, 1) {
			}
			resp := e.Response
			if resp == nil {
				t.Fatal("no response was stored")
			}
			if got := string(resp.Body); got != c.stored {
				t.Errorf("stored body = %q, want %q", got, c.stored)
			}
			if want := len(c.stored); resp.Stored != want {
				t.Errorf("Stored = %v, want %v", resp.Stored, want)
			}
			if resp.Size != c.size {
				t.Errorf("Size = %v, want %v", resp.Size, c.size)
			}
			lines := []deliverylog.HeaderLine{{Name: "Content-Type", Value: "text/plain"}, {Name: "Location", Value: "/login?[redacted]"}}
			if !slices.Equal(resp.Header, lines) {
				t.Errorf("stored the headers %v", resp.Header)
			}
		})
	}
	t.Run("oversized and truncated bodies are not logged", func(t *testing.T) {
		f := newFixture(t, newApp(t), newMem(), acmeRoute(jsonID+"\nstore_requests: full\nmax_stored_response: 1KiB"))
		f.app.handle(leakyApp(200, long))
		f.send(f.acme(`{"id":"evt_1"}`))
		f.app.handle(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Length", "100")
			w.WriteHeader(500)
			_, _ = io.WriteString(w, "part")
			_ = http.NewResponseController(w).Flush()
			panic(http.ErrAbortHandler)
		})
		f.send(f.acme(`{"id":"evt_2"}`))
		for result, e := range f.deliveryLog.find(t, 2) {
			if e.Response == nil || e.Response.Body != nil {
				t.Errorf("%s: kept %+v", result, e.Response)
			}
		}
	})
	t.Run("credentials in the response are redacted", testCredentialsInResponseAreRedacted)
	t.Run("the route's token is redacted in the response and the request", testRouteTokenIsNotStored)
	t.Run("signing secrets in an error are redacted", testSigningSecretsAreRedacted)
	t.Run("the caller's key is redacted", testCallerKeyIsNotStored)
	t.Run("headers are bounded", testHeadersAreBounded)
}

func testCredentialsInResponseAreRedacted(t *testing.T) {
	f := newFixture(t, newApp(t), newMem(), acmeRoute(jsonID+"\nstore_requests: full\nredact: [X-Api-Key]"))
	f.app.handle(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(500)
		page := "session=CANARY-SESSION, token=CANARY-BEARER\n"
		for _, name := range []string{"Authorization", "Cookie", "X-Api-Key"} {
			page += name + ": " + r.Header.Get(name) + "\n"
		}
		// The last secret straddles the 4 KiB limit, so truncating first would leave a part of it.
		page += strings.Repeat("x", 4096-len(page)-len("CANARY")) + "CANARY-KEY"
		_, _ = io.WriteString(w, page)
	})
	f.send(f.acme(`{"id":"evt_1"}`, "Authorization", "Bearer CANARY-BEARER", "Cookie", "a=b; session=CANARY-SESSION", "X-Api-Key", "CANARY-KEY"))
	for _, e := range f.deliveryLog.find(t, 1) {
		if bytes.Contains(e.Response.Body, []byte("CANARY")) || !bytes.Contains(e.Response.Body, []byte("Authorization: [redacted]")) {
			t.Errorf("stored %q", e.Response.Body)
		}
	}
}

func testSigningSecretsAreRedacted(t *testing.T) {
	const other = "CANARY-of-another-route"
	f := newFixture(t, newApp(t), newMem(), `routes:
  live: {path: /live, provider: github, secrets: `+secret+`, store_requests: full}
  test: {path: /test, provider: github, secrets: `+other+`}`)
	f.app.handle(leakyApp(500, "tried "+secret+" and "+other+" in check('"+other[:15]+"...')"))
	const body = `{"number":1}`
	f.send(f.post("/live", body, "X-GitHub-Delivery", "1", "X-Hub-Signature-256", "sha256="+mac(secret, body)))
	const want = "tried [redacted] and [redacted] in check('[redacted]...')"
	for _, e := range f.deliveryLog.find(t, 1) {
		if string(e.Response.Body) != want || e.Response.Summary != want {
			t.Errorf("stored the body %q and the summary %q, want %q", e.Response.Body, e.Response.Summary, want)
		}
	}
}

func testRouteTokenIsNotStored(t *testing.T) {
	f := newFixture(t, newApp(t), newMem(), "routes: {gitlab: {path: /hooks/gitlab, secrets: CANARY-TOKEN, verify: {token: true, header: X-Gitlab-Token}, key: {json: /id}, store_requests: full, app_limit: 0s}}")
	send := func(id string) {
		f.send(f.post("/hooks/gitlab", `{"id":"`+id+`"}`, "X-Gitlab-Token", "CANARY-TOKEN"))
	}
	f.app.handle(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(500)
		_, _ = io.WriteString(w, "X-Gitlab-Token: "+r.Header.Get("X-Gitlab-Token"))
	})
	send("evt_1")
	for _, e := range f.deliveryLog.find(t, 1) {
		if string(e.Response.Body) != "X-Gitlab-Token: [redacted]" {
			t.Errorf("stored %q", e.Response.Body)
		}
	}
	f.app.handle(nil)
	send("evt_2")
	records, err := f.store.Read(t.Context(), []lock.Key{lock.KeyOf("shop", "gitlab", "evt_2")})
	if err != nil {
		t.Fatal(err)
	}
	request, err := lock.Unseal(records[0].Request)
	if err != nil {
		t.Fatal(err)
	}
	if len(request) == 0 {
		t.Error("no request was stored")
	}
	if bytes.Contains(request, []byte("CANARY")) {
		t.Errorf("the stored request contains the secret: %q", request)
	}
}

func testCallerKeyIsNotStored(t *testing.T) {
	f := newFixture(t, newApp(t), newMem(), "routes: {orders: {path: /orders, provider: idempotency-key, caller: {first: [{header: x-api-key}, {header: X-Tenant, as: text}]}, store_requests: full}}")
	f.app.handle(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, "you are "+r.Header.Get("X-Api-Key"))
	})
	f.expect(f.post("/orders", "{}", "X-Api-Key", "CANARY-KEY", "X-Tenant", "shop-1", "Idempotency-Key", "k"), 200, "fresh")
	if text := f.deliveryLog.text(t); strings.Contains(text, "CANARY") {
		t.Errorf("delivery log: %s", text)
	}
	request, err := lock.Unseal(f.claim("orders").Request)
	if err != nil {
		t.Fatal(err)
	}
	if bytes.Contains(request, []byte("CANARY")) {
		t.Errorf("the stored request contains the API key: %q", request)
	}
	if !bytes.Contains(request, []byte("shop-1")) {
		t.Errorf("the stored request lacks the tenant shop-1: %q", request)
	}
}

func testHeadersAreBounded(t *testing.T) {
	f := newFixture(t, newApp(t), newMem(), acmeRoute(jsonID))
	f.app.handle(func(w http.ResponseWriter, _ *http.Request) {
		for range 100 {
			w.Header().Add("Link", strings.Repeat("l", 1000))
		}
	})
	f.send(f.acme(`{"id":"evt_1"}`))
	for _, e := range f.deliveryLog.find(t, 1) {
		if n := len(e.Response.Header); n == 0 || n > 4 {
			t.Errorf("stored %d headers of 1 kB, want 1 to 4", n)
		}
	}
}

func TestLargeErrorPageIsSummarizedAndRelayedWhole(t *testing.T) {
	t.Parallel()
	// The page's error message starts beyond the first max_stored_response bytes, and contains
	// the request's bearer token in HTML-escaped form.
	page := "<style>" + strings.Repeat("x", 50<<10) + "</style><h1>Oops</h1><p>CANARY&amp;TOKEN is invalid</p>" + strings.Repeat("y", 200<<10)
	for record, want := range map[string]string{"until-done": "Oops [redacted] is invalid", "none": ""} {
		f := newFixture(t, newApp(t), newMem(), acmeRoute(jsonID+"\nmax_stored_response: 4KiB\nstore_requests: "+record))
		f.app.handle(leakyApp(500, page))
		if got := f.send(f.acme(`{"id":"evt_1"}`, "Authorization", "Bearer CANARY&TOKEN")); got.body != page {
			t.Errorf("store_requests: %s: the sender got %d bytes, want the page's %d", record, len(got.body), len(page))
		}
		for _, e := range f.deliveryLog.find(t, 1) {
			if e.Response.Summary != want {
				t.Errorf("store_requests: %s: summary = %q, want %q", record, e.Response.Summary, want)
			}
		}
	}
}

func TestCompressedErrorPageIsSummarized(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), acmeRoute(jsonID+"\nstore_requests: full"))
	f.app.handle(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Encoding", "gzip")
		w.WriteHeader(500)
		zipped := gzip.NewWriter(w)
		defer zipped.Close()
		_, _ = io.WriteString(zipped, "<h1>Oops</h1>")
	})
	f.send(f.acme(`{"id":"evt_1"}`))
	for _, e := range f.deliveryLog.find(t, 1) {
		if e.Response.Summary != "Oops" {
			t.Errorf("summary = %q, want Oops", e.Response.Summary)
		}
	}
}
