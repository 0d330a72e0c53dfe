package main

import (
	"bytes"
	"database/sql"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"

	_ "modernc.org/sqlite" // the store is locked by another

	"oncegate/internal/testenv"
	"oncegate/lock"
)

// Secrets from the configuration and environment, which must never appear in any output.
const (
	canarySecret = "whsec_SECRET_OF_THE_ENVIRONMENT"
	canaryToken  = "TOKEN_OF_THE_FILE_0123456789"
	canaryHeader = "HEADER_OF_THE_COLLECTOR"
)

// serveCanaries starts oncegate with canarySecret, canaryToken and canaryHeader as its
// secrets, so that tests can search its output for them. It exports telemetry to the URL
// collector.
func serveCanaries(t *testing.T, app, collector, more string) *fixture {
	t.Helper()
	f := newFixture(t)
	f.adminURL = fmt.Sprintf("127.0.0.1:%d", testenv.Port(t))
	f.env = append(os.Environ(), "WEBHOOK_SECRET="+canarySecret,
		"OTEL_EXPORTER_OTLP_ENDPOINT="+collector, "OTEL_EXPORTER_OTLP_HEADERS=authorization="+canaryHeader,
		"OTEL_BSP_SCHEDULE_DELAY=100", "OTEL_METRIC_EXPORT_INTERVAL=300")
	writeFile(t, f.file, fmt.Sprintf(`version: 1
listen: %s
health: %s
admin: %s
state_dir: %s
upstream: %s
log_level: debug
redact: [X-Api-Key]
admin_tokens: {viewer: {token: %s, read_only: true}}
%s
routes:
  stripe: {path: /stripe/webhook, provider: stripe, secrets: "${WEBHOOK_SECRET}", tags: {order: {json: /order}}, accept_urls: "/stripe/webhook?token=*"}
  form:
    path: /form
    accept_urls: "/form?token=*"
    secrets: "${WEBHOOK_SECRET}"
    verify: {hmac: sha256, header: Stripe-Signature, format: "t={time},v1={hex}", signed: "{time}.{body}", time: {tolerance: 5m, unit: s}}
    key: [{form: id}]
`, f.url, f.health, f.adminURL, filepath.Dir(f.file), app, canaryToken, testenv.LongStoreTimeout(more)+more))
	f.start(t)
	return f
}

// sinks returns the content of each place where the running oncegate could leak data, such
// as its log, metrics and database, keyed by a description. Stored data and API responses
// include their decoded base64, because JSON encodes bodies that way.
func (f *fixture) sinks(t *testing.T) map[string]string {
	t.Helper()
	out := map[string]string{}
	_, out["the metrics"] = f.probe(t, "/metrics")
	_, ready := f.probe(t, "/readyz")
	out["/readyz"] = ready
	for where, args := range map[string][]string{
		"events list": {"events", "list"}, "status": {"status"},
		"oncegate doctor": {"doctor"}, "oncegate check": {"check"},
	} {
		_, text, errs := runInProcess(t, f.env, append(args, "--config", f.file)...)
		out[where] = text + errs
	}
	for _, key := range []string{"evt_kept", "evt_failed", "evt_form"} {
		for where, args := range map[string][]string{"events show": nil, "events show --body": {"--body"}} {
			for _, form := range [][]string{nil, {"--json"}} {
				_, text, errs := runInProcess(t, f.env, append(append(append([]string{"events", "show", key}, args...), form...), "--config", f.file)...)
				out[where] += withDecodedBase64(text) + errs
			}
		}
		out["GET /v1/history"] += f.adminGet(t, "/v1/history?key="+key)
		out["GET /v1/history?body=true"] += f.adminGet(t, "/v1/history?body=true&key="+key)
	}
	for where, path := range map[string]string{
		"GET /v1/events": "/v1/events", "GET /v1/stats": "/v1/stats", "GET /v1/rejections": "/v1/rejections", "GET /v1/openapi.json": "/v1/openapi.json",
		"an API error": "/v1/events?" + canary("QUERY") + "=1",
	} {
		out[where] = f.adminGet(t, path)
	}
	for file, text := range f.files(t) {
		if strings.Contains(file, "deliveries") {
			out["the delivery log files"] += withDecodedBase64(text)
		}
	}
	// Read the table and not the file, whose free pages may still contain old rows.
	out["the claims table"] = withDecodedBase64(dump(t, filepath.Join(filepath.Dir(f.file), "oncegate.db"), "claims"))
	out["the log"] = f.stdout.String()
	return out
}

// adminGet requests path from the admin API with a read-only token.
func (f *fixture) adminGet(t *testing.T, path string) string {
	t.Helper()
	req, err := http.NewRequest(http.MethodGet, "http://"+f.adminURL+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+canaryToken)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return withDecodedBase64(string(text))
}

// withDecodedBase64 returns text followed by the decoded form of any base64 in it.
func withDecodedBase64(text string) string {
	for _, m := range regexp.MustCompile(`[A-Za-z0-9+/]{12,}=*`).FindAllString(text, -1) {
		if plain, err := base64.StdEncoding.DecodeString(m); err == nil {
			text += "\n" + string(plain)
		}
	}
	return text
}

// files returns the contents of each file in the state folder, except the configuration.
func (f *fixture) files(t *testing.T) map[string]string {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(filepath.Dir(f.file), "*"))
	if err != nil {
		t.Fatal(err)
	}
	out := map[string]string{}
	for _, name := range names {
		if name == f.file {
			continue
		}
		text, err := os.ReadFile(name)
		if err != nil && !os.IsNotExist(err) { // SQLite may have removed its WAL
			t.Fatal(err)
		}
		out[filepath.Base(name)] = string(text)
	}
	return out
}

// A collector records OTLP exports.
type collector struct {
	*httptest.Server
	mu             sync.Mutex // guards the fields below
	spans, metrics strings.Builder
}

func newCollector(t *testing.T) *collector {
	c := &collector{}
	c.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // a partial export is still searched
		c.mu.Lock()
		defer c.mu.Unlock()
		if strings.HasSuffix(r.URL.Path, "/traces") {
			c.spans.Write(body)
		} else {
			c.metrics.Write(body)
		}
	}))
	t.Cleanup(c.Close)
	return c
}

func (c *collector) exported() (spans, metrics string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.spans.String(), c.metrics.String()
}

// A goroutine dump must not reveal the requests in progress.
func TestCrashDumpDoesNotLeak(t *testing.T) {
	t.Parallel()
	app := newSlowApp(t)
	f := serveCanaries(t, app.URL, newCollector(t).URL, "store_requests: full")
	go func() { // this request never completes
		resp, err := http.DefaultClient.Do(canaryRequest(f.url, fmt.Sprintf(`{"id":"evt_1","card":%q}`, canary("BODY")), canary, canarySecret))
		if err == nil {
			resp.Body.Close()
		}
	}()
	<-app.arrived
	f.signal(t, syscall.SIGABRT)
	if f.waitExit(t) == exitOK {
		t.Error("SIGABRT did not crash the process")
	}
	if !strings.Contains(f.errs.String(), "goroutine ") {
		t.Fatalf("no dump: %s", f.errs.String())
	}
	wantNoCanaries(t, "the dump", f.errs.String())
	wantNoCanaries(t, "the log", f.stdout.String())
}

// While the store is unavailable, results wait in the journal file. That file must contain
// no more request or response data than the store would, and must encrypt it if
// encryption_keys is set. The data must leave the file once it reaches the store.
func TestJournalDoesNotLeak(t *testing.T) {
	t.Parallel()
	const key = "\nencryption_keys: [{id: k1, key: MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=}]"
	for name, c := range map[string]struct {
		more    string
		allowed []string
	}{
		"no stored requests":              {"store_requests: none", []string{canary("RESPONSE"), canary("LINK"), canary("TAG")}},
		"stored requests with encryption": {"store_requests: full" + key, []string{canary("TAG")}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testCanariesInJournal(t, c.more, c.allowed)
		})
	}
}

func testCanariesInJournal(t *testing.T, more string, allowed []string) {
	arrived, locked := make(chan bool, 1), make(chan bool)
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		arrived <- true
		select {
		case <-locked:
			canaryApp(w, r)
		case <-t.Context().Done():
		}
	}))
	t.Cleanup(app.Close)
	f := serveCanaries(t, app.URL, newCollector(t).URL, more+"\nstore_timeout: 2s")
	body := fmt.Sprintf(`{"id":"evt_1","order":%q,"card":%q}`, canary("TAG"), canary("BODY"))
	status := sendUntilArrived(t, arrived, func() *http.Request { return canaryRequest(f.url, body, canary, canarySecret) })
	unlock := f.lockStore(t)
	close(locked)
	if got := <-status; got != http.StatusOK {
		t.Fatalf("status %d", got)
	}
	journal := func() string {
		text, err := os.ReadFile(filepath.Join(filepath.Dir(f.file), "settles-0.journal"))
		if err != nil {
			t.Fatal(err)
		}
		return withDecodedBase64(string(text))
	}
	text := journal() // the journal is written before the response is sent
	wantNoCanaries(t, "the journal", text, allowed...)
	for _, word := range allowed {
		if !strings.Contains(text, word) {
			t.Errorf("the journal lacks %s", word)
		}
	}
	unlock()
	testenv.Eventually(t, "the saved entry to leave the journal", func() bool { return !strings.Contains(journal(), "evt_1") })
	if r := f.readClaim(t, "evt_1"); r.State != lock.StateDone {
		t.Errorf("the claim is %s", r.State)
	}
}

// dump returns the raw contents of a SQLite table.
func dump(t *testing.T, file, table string) string {
	t.Helper()
	db, err := sql.Open("sqlite", "file:"+file+"?_pragma=query_only(1)")
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	rows, err := db.Query("SELECT * FROM " + table)
	if err != nil {
		t.Fatal(err)
	}
	defer rows.Close()
	columns, err := rows.Columns()
	if err != nil {
		t.Fatal(err)
	}
	var all bytes.Buffer
	for rows.Next() {
		values := make([]any, len(columns))
		for i := range values {
			values[i] = new(sql.RawBytes)
		}
		if err := rows.Scan(values...); err != nil {
			t.Fatal(err)
		}
		for i := range values {
			all.Write(*values[i].(*sql.RawBytes))
			all.WriteByte('|')
		}
	}
	if err := rows.Err(); err != nil {
		t.Fatal(err)
	}
	return all.String()
}
