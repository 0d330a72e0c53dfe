package main

import (
	"encoding/base64"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"oncegate/internal/testenv"
	"oncegate/lock/store/storetest"
)

// appCredential marks each credential that only the app checks.
const appCredential = "OF-THE-APP"

// A guardedSite is an app that requires credentials of its own, behind oncegate. The app fails each
// request that contains "fails", with a page that repeats the request.
type guardedSite struct {
	*fixture
	repaired atomic.Bool
	// freeze stops the store from responding.
	freeze func() (thaw func())
	// sentToStore has everything that a store's server has received.
	sentToStore testenv.Buffer
	// A request that contains "waits" is announced on arrived, and continues once proceed is closed.
	arrived, proceed chan struct{}
}

func newGuardedSite(t *testing.T, store string) *guardedSite {
	s := &guardedSite{fixture: newFixture(t), arrived: make(chan struct{}, 1), proceed: make(chan struct{})}
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { s.respond(t, w, r) }))
	t.Cleanup(app.Close)
	s.freeze = func() func() { return s.lockStore(t) }
	if u, err := url.Parse(store); err == nil && u.Host != "" {
		proxy := storetest.NewProxy(t, u.Host)
		proxy.Watch(func(data []byte) { _, _ = s.sentToStore.Write(data) })
		s.freeze = func() func() {
			proxy.Hold()
			return proxy.Release
		}
		u.Host = proxy.Addr
		store = u.String()
	}
	s.configure(t, app.URL, store)
	s.start(t)
	return s
}

func (s *guardedSite) configure(t *testing.T, app, store string) {
	signed := "secrets: " + canarySecret + `, verify: {hmac: sha256, header: Stripe-Signature, format: "t={time},v1={hex}", signed: "{time}.{body}", time: {tolerance: 5m, unit: s}}`
	text := fmt.Sprintf("listen: %s\nhealth: %s\nadmin: 127.0.0.1:%d\nstate_dir: %s\nupstream: %s\nnamespace: shop\napp_limit: 0s\n"+
		"store: {accept_risks: [acknowledged], url: %q}\nstore_timeout: 20s\nroutes:\n", s.url, s.health, testenv.Port(t), filepath.Dir(s.file), app, store)
	for name, settings := range map[string]string{
		"direct":    signed,
		"inbox":     signed + ", mode: inbox",
		"full":      signed + ", store_requests: full",
		"batch":     signed + ", store_requests: full, each: '#', batch: split",
		"unclaimed": signed + ", on_store_outage: forward",
		"unsigned":  "verify: none, store_requests: full",
	} {
		text += fmt.Sprintf("  %[1]s: {path: /%[1]s, accept_urls: '/%[1]s?*', key: {json: /id}, %s}\n", name, settings)
	}
	writeFile(t, s.file, text)
}

func (s *guardedSite) respond(t *testing.T, w http.ResponseWriter, r *http.Request) {
	page, _ := httputil.DumpRequest(r, true)
	if !strings.Contains(string(page), "evt_") {
		return // a probe
	}
	_, password, _ := r.BasicAuth()
	text := string(page) + password
	if got := strings.Count(text, appCredential); got != 5 {
		t.Errorf("the app received %d of its 5 credentials:\n%s", got, page)
	}
	if strings.Contains(text, "waits") && !s.repaired.Load() {
		s.arrived <- struct{}{}
		select {
		case <-s.proceed:
		case <-t.Context().Done():
		}
	}
	if strings.Contains(text, "fails") && !s.repaired.Load() {
		w.WriteHeader(http.StatusInternalServerError)
		_, _ = io.WriteString(w, text)
	}
}

func (s *guardedSite) request(route, body string) *http.Request {
	req := stripeRequest(s.url, body, canarySecret)
	req.URL.Path = "/" + route
	req.URL.RawQuery = "token=" + appCredential + "-1&secret=" + appCredential + "-2"
	req.Header.Set("Cookie", "session="+appCredential+"-3")
	req.Header.Set("X-Api-Key", appCredential+"-4")
	req.SetBasicAuth("shop", appCredential+"-5")
	return req
}

// deliver checks that oncegate responds to a delivery with the given status.
func (s *guardedSite) deliver(t *testing.T, route, body string, want int) {
	resp, err := http.DefaultClient.Do(s.request(route, body))
	if err != nil {
		t.Error(err)
		return
	}
	defer resp.Body.Close()
	if resp.StatusCode != want {
		t.Errorf("%s received %d on the route %s, want %d", body, resp.StatusCode, route, want)
	}
}

// stored returns the contents of the store, the delivery log and the journal, and the process's log.
func (s *guardedSite) stored(t *testing.T) string {
	texts := append(slices.Collect(maps.Values(s.files(t))), s.sentToStore.String(), s.stdout.String())
	unescaped := strings.ReplaceAll(strings.Join(texts, "\n"), `\"`, `"`) // MySQL's driver escapes quotes
	return withDecodedBase64(unescaped)
}

func wantNoAppCredential(t *testing.T, text string) {
	t.Helper()
	basic := base64.StdEncoding.EncodeToString([]byte("shop:" + appCredential))[:20]
	if i := max(strings.Index(text, appCredential), strings.Index(text, basic)); i >= 0 {
		t.Fatalf("a credential is readable: %q", text[max(0, i-80):min(len(text), i+30)])
	}
}

func TestAppCredentialsAreNeverStoredReadable(t *testing.T) {
	t.Parallel()
	for name, store := range testStores {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newGuardedSite(t, store(t))
			bodies := map[string]string{
				"direct": `{"id":"evt_direct_fails"}`,
				"full":   `{"id":"evt_full_fails"}`,
				"batch":  `[{"id":"evt_first"},{"id":"evt_batch_fails"}]`,
			}
			if name == "SQLite" { // a shared store has no key for such a route
				bodies["unsigned"] = `{"id":"evt_unsigned_fails"}`
			}
			s.deliver(t, "batch", `[{"id":"evt_first"}]`, http.StatusOK)
			s.deliver(t, "full", `{"id":"evt_done"}`, http.StatusOK)
			s.deliver(t, "inbox", `{"id":"evt_inbox_fails"}`, http.StatusOK)
			for route, body := range bodies {
				s.deliver(t, route, body, http.StatusInternalServerError)
			}
			for _, text := range []string{`{"id":"evt_done"}`, bodies["direct"], `[{"id":"evt_batch_fails"}]`, "POST /inbox?token=", "POST /full?token="} {
				testenv.Eventually(t, text+" to be stored", func() bool { return strings.Contains(s.stored(t), text) })
			}
			s.stop(t)
			wantNoAppCredential(t, s.stored(t))

			s.failDuringOutage(t)
			s.repaired.Store(true)
			s.start(t)
			for route := range bodies {
				s.retry(t, "evt_"+route+"_fails")
			}
			s.retry(t, "evt_waits_and_fails")
			s.stop(t)
			wantNoAppCredential(t, s.stored(t))
		})
	}
}

// failDuringOutage leaves a failed request and a delivery without a claim in the journal.
func (s *guardedSite) failDuringOutage(t *testing.T) {
	patient, err := os.ReadFile(s.file)
	if err != nil {
		t.Fatal(err)
	}
	writeFile(t, s.file, strings.Replace(string(patient), "store_timeout: 20s", "store_timeout: 2s", 1))
	defer writeFile(t, s.file, string(patient))
	s.start(t)
	const body = `{"id":"evt_waits_and_fails"}`
	status := sendUntilArrived(t, s.arrived, func() *http.Request { return s.request("direct", body) })
	thaw := s.freeze()
	close(s.proceed)
	s.deliver(t, "unclaimed", `{"id":"evt_unclaimed_fails"}`, http.StatusInternalServerError)
	<-status
	raw, err := os.ReadFile(filepath.Join(filepath.Dir(s.file), "settles-0.journal"))
	if err != nil {
		t.Fatal(err)
	}
	journal := withDecodedBase64(string(raw))
	if !strings.Contains(journal, body) || !strings.Contains(journal, "evt_unclaimed_fails") {
		t.Errorf("the journal lacks the failed request or the delivery without a claim: %q", journal)
	}
	wantNoAppCredential(t, journal)
	thaw()
	s.stop(t)
}

func (s *guardedSite) retry(t *testing.T, key string) {
	t.Helper()
	if code, out, errs := runInProcess(t, s.env, "events", "retry", key, "--yes", "--reason", "test", "--config", s.file); code != 0 {
		t.Errorf("the retry of %s exited with %d, want 0: %s%s", key, code, out, errs)
	}
}
