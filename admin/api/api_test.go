package api

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"oncegate/admin"
	"oncegate/config"
	"oncegate/lock"
	"oncegate/lock/store/memstore"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/deliverylog/sqllog"
)

const (
	adminToken    = "0123456789abcdef0123456789abcdef"
	readOnlyToken = "fedcba9876543210fedcba9876543210"
)

// A fixture is an API server with one done, one unknown and one failed event.
type fixture struct {
	*httptest.Server
	service *admin.Service
	log     *bytes.Buffer
	keys    map[string]lock.Key
	mu      sync.Mutex
	applied []string // the actions that were applied
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	store := memstore.New()
	ev, err := sqllog.SQLite(filepath.Join(t.TempDir(), "deliveries.db"), sqllog.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ev.Close() })
	f := &fixture{log: &bytes.Buffer{}, keys: map[string]lock.Key{}}
	settings := &config.Config{
		Routes:   []*config.Route{{Name: "stripe", Scope: "stripe", Handling: config.HandleDirect}},
		AdminURL: &url.URL{Scheme: "https", Host: "page.example"},
	}
	f.service = &admin.Service{
		Store: store, Catalog: store, DeliveryLog: ev, Namespace: "shop",
		Config: func() *config.Config { return settings },
		Scopes: func() []admin.Scope {
			return []admin.Scope{{Name: "stripe", Retention: time.Hour, RetryWindow: time.Minute}}
		},
		Decided: func(d admin.Decision, _ admin.Outcome) {
			f.mu.Lock()
			defer f.mu.Unlock()
			f.applied = append(f.applied, string(d.Action))
		},
	}
	f.fill(t, store, ev)
	s := New(Options{
		Service: f.service, Hosts: []string{"ops.example"}, Log: slog.New(slog.NewTextHandler(f.log, nil)),
		Tokens: func() []admin.Token {
			return []admin.Token{{Name: "admin", Secret: adminToken}, {Name: "eye", Secret: readOnlyToken, ReadOnly: true}}
		},
		Rejected: func() []deliverylog.RejectionSample {
			return []deliverylog.RejectionSample{{At: time.Now().UTC(), Route: "stripe", Result: "unverified", Status: 401}}
		},
	})
	f.Server = httptest.NewServer(s.http.Handler)
	t.Cleanup(f.Close)
	return f
}

// fill writes one done, one unknown and one failed event to the store and the delivery log.
func (f *fixture) fill(t *testing.T, store lock.Store, ev *sqllog.Store) {
	for text, state := range map[string]lock.State{"evt_done": lock.StateDone, "evt_unknown": lock.StateUnknown, "evt_released": lock.StateReleased} {
		rec := lock.Record{
			Key: lock.KeyOf("shop", "stripe", text), Text: text, State: state, Attempt: 1, Version: lock.NewVersion(), Token: lock.NewToken(),
			Retain: time.Hour, Tags: []string{"order=" + text}, Cause: lock.CauseResponded, Deliveries: 1,
		}
		if state == lock.StateUnknown {
			rec.Retain, rec.Request = 0, lock.Seal([]byte(`{"method":"POST","target":"/"}`+"\nbody"))
		}
		if state == lock.StateDone {
			rec.Response.Status, rec.Response.Header, rec.Response.Body = 200, []byte{1, 0, 0}, lock.Seal([]byte("thanks"))
		}
		if _, err := store.Apply(t.Context(), []lock.Change{{Next: rec, Seen: true}}); err != nil {
			t.Fatal(err)
		}
		f.keys[text] = rec.Key
		err := ev.Write(t.Context(), []deliverylog.Entry{{
			ID: deliverylog.ID([]byte(fmt.Sprintf("%-16.16s", text))), Key: rec.Key, First: time.Now(), Last: time.Now(), Count: 1, Route: "stripe", Provider: "stripe",
			Result: "fresh", Status: 200, Details: deliverylog.Details{
				Text: text, Attempt: 1, Remote: "192.0.2.1", AppStatus: 200,
				Response: &deliverylog.Response{Header: []deliverylog.HeaderLine{{Name: "Content-Type", Value: "text/plain"}}, Size: 6, Stored: 6, Body: []byte("thanks")},
			},
		}, {
			ID: deliverylog.ID([]byte(fmt.Sprintf("seen%-12.12s", text))), Key: lock.KeyOf("shop", "stripe", "seen"), First: time.Now(), Last: time.Now(), Count: 1,
			Route: "watched", Result: "observed", Status: 200, Details: deliverylog.Details{Text: "seen"},
		}})
		if err != nil {
			t.Fatal(err)
		}
	}
}

func (f *fixture) client(t *testing.T) *Client {
	t.Helper()
	u, err := url.Parse(f.URL)
	if err != nil {
		t.Fatal(err)
	}
	return &Client{URL: u, Token: adminToken, HTTP: f.Client()}
}

// request sends a request. header contains alternating names and values.
func (f *fixture) request(t *testing.T, method, path, body string, header ...string) (int, string) {
	t.Helper()
	req, err := http.NewRequest(method, f.URL+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; i < len(header); i += 2 {
		if header[i] == "Host" {
			req.Host = header[i+1]
			continue
		}
		req.Header.Set(header[i], header[i+1])
	}
	resp, err := f.Client().Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(text)
}

func TestAuthorizationAndValidation(t *testing.T) {
	f := newFixture(t)
	good, readOnly := "Bearer "+adminToken, "Bearer "+readOnlyToken
	decision := fmt.Sprintf(`{"action":"mark-done","reason":"r","events":[{"scope":"stripe","digest":"%s","version":"%032d"}]}`, f.keys["evt_unknown"].Digest, 1)
	for _, c := range []struct {
		name, method, path, body string
		want                     int
		header                   []string
	}{
		{"no token", "GET", "/v1/events", "", 401, nil},
		{"a wrong token", "GET", "/v1/events", "", 401, []string{"Authorization", "Bearer " + strings.ToUpper(adminToken)}},
		{"a part of a token", "GET", "/v1/events", "", 401, []string{"Authorization", "Bearer " + adminToken[:31]}},
		{"an empty token", "GET", "/v1/events", "", 401, []string{"Authorization", "Bearer "}},
		{"another scheme", "GET", "/v1/events", "", 401, []string{"Authorization", "Basic " + adminToken}},
		{"an unknown path without a token", "GET", "/v1/nothing", "", 401, nil},
		{"a token", "GET", "/v1/events", "", 200, []string{"Authorization", good}},
		{"localhost", "GET", "/v1/events", "", 200, []string{"Authorization", good, "Host", "localhost:9181"}},
		{"an IPv6 address", "GET", "/v1/events", "", 200, []string{"Authorization", good, "Host", "[::1]:9181"}},
		{"the configured host", "GET", "/v1/events", "", 200, []string{"Authorization", good, "Host", "ops.example"}},
		{"the host of admin_url", "GET", "/v1/events", "", 200, []string{"Authorization", good, "Host", "page.example"}},
		{"DNS rebinding of the dashboard", "GET", "/login", "", 421, []string{"Host", "attacker.example"}},
		{"a read-only token drains an inbox", "POST", "/v1/inbox", `{"name":"stripe","action":"drain","reason":"r"}`, 403, []string{"Authorization", readOnly}},
		{"DNS rebinding", "GET", "/v1/events", "", 421, []string{"Authorization", good, "Host", "attacker.example"}},
		{"a cross-origin request", "GET", "/v1/events", "", 403, []string{"Authorization", good, "Sec-Fetch-Site", "cross-site"}},
		{"a read-only token reads", "GET", "/v1/stats", "", 200, []string{"Authorization", readOnly}},
		{"a read-only token changes an event", "POST", "/v1/decisions", decision, 403, []string{"Authorization", readOnly}},
		{"an unknown parameter", "GET", "/v1/events?colour=red", "", 400, []string{"Authorization", good}},
		{"a parameter twice", "GET", "/v1/events?scope=a&scope=b", "", 400, []string{"Authorization", good}},
		{"a limit that is too high", "GET", "/v1/events?limit=100000", "", 400, []string{"Authorization", good}},
		{"a forged cursor", "GET", "/v1/events?after=e30x", "", 400, []string{"Authorization", good}},
		{"an invalid digest", "GET", "/v1/events/stripe/xyz", "", 400, []string{"Authorization", good}},
		{"an unknown field", "POST", "/v1/decisions", `{"action":"mark-done","colour":1}`, 400, []string{"Authorization", good}},
		{"no reason", "POST", "/v1/decisions", strings.Replace(decision, `"r"`, `" "`, 1), 400, []string{"Authorization", good}},
		{"an unknown path", "GET", "/v1/nothing", "", 404, []string{"Authorization", good}},
		{"an event that is not known", "GET", "/v1/history?key=evt_none", "", 404, []string{"Authorization", good}},
	} {
		t.Run(c.name, func(t *testing.T) {
			status, body := f.request(t, c.method, c.path, c.body, c.header...)
			if status != c.want {
				t.Errorf("got %d %s, want %d", status, body, c.want)
			}
		})
	}
	if strings.Contains(f.log.String(), adminToken[:31]) {
		t.Error("a token is in the log")
	}
	if len(f.applied) != 0 {
		t.Errorf("rejected requests applied these actions: %v", f.applied)
	}
}

// conforms validates JSON text against a schema in openapi.json.
func conforms(t *testing.T, what string, schema json.RawMessage, text string) {
	t.Helper()
	compiler := jsonschema.NewCompiler()
	file, err := jsonschema.UnmarshalJSON(bytes.NewReader(openAPI))
	if err != nil {
		t.Fatal(err)
	}
	var at struct {
		Ref string `json:"$ref"`
	}
	if err := json.Unmarshal(schema, &at); err != nil {
		t.Fatal(err)
	}
	if at.Ref == "" {
		return // any object
	}
	if err := compiler.AddResource("openapi.json", file); err != nil {
		t.Fatal(err)
	}
	compiled, err := compiler.Compile("openapi.json" + at.Ref)
	if err != nil {
		t.Fatal(err)
	}
	value, err := jsonschema.UnmarshalJSON(strings.NewReader(text))
	if err != nil {
		t.Fatalf("%s is not JSON: %v: %s", what, err, text)
	}
	if err := compiled.Validate(value); err != nil {
		t.Errorf("%s does not match its schema: %v\n%s", what, err, text)
	}
}

// A Client must return the same values and errors as the admin.Service behind the API.
func TestClient(t *testing.T) {
	f := newFixture(t)
	c := f.client(t)
	page, err := c.Find(t.Context(), admin.Query{Tag: "order=evt_unknown", Limit: 10})
	if err != nil {
		t.Fatal(err)
	}
	if len(page.Events) != 1 || page.Events[0].Key != "evt_unknown" {
		t.Fatalf("found %+v, want only evt_unknown", page.Events)
	}
	ref := page.Events[0].Ref()
	outcomes, err := c.Decide(t.Context(), admin.Decision{Action: "mark-done", Who: "alice", Reason: "order 4471 is paid", Events: []admin.Ref{ref}})
	if err != nil {
		t.Fatal(err)
	}
	if o := outcomes[0]; o.Code != "" || o.Status != "done" {
		t.Fatalf("outcome = %+v, want done without an error", o)
	}
	outcomes, err = c.Decide(t.Context(), admin.Decision{Action: "mark-done", Reason: "again", Events: []admin.Ref{ref}})
	if err != nil || outcomes[0].Code != "stale" {
		t.Errorf("repeated decision = %+v, %v; want stale", outcomes, err)
	}
	history, err := c.Show(t.Context(), ref.Scope, ref.Digest, false)
	if err != nil {
		t.Fatal(err)
	}
	last := history.Timeline[len(history.Timeline)-1]
	if last.Kind != "decision" {
		t.Errorf(`last.Kind = %q, want "decision"`, last.Kind)
	}
	if last.Who != "admin for alice" {
		t.Errorf(`last.Who = %q, want "admin for alice"`, last.Who)
	}
	if last.Why != "order 4471 is paid" {
		t.Errorf(`last.Why = %q, want "order 4471 is paid"`, last.Why)
	}
	if last.Result != "mark-done" {
		t.Errorf(`last.Result = %q, want "mark-done"`, last.Result)
	}
	if _, err := c.ShowKey(t.Context(), "", "evt_none", false); !errors.Is(err, admin.ErrNotFound) {
		t.Errorf("an unknown event: %v", err)
	}
	outcomes, err = c.Decide(t.Context(), admin.Decision{Action: "forget", Reason: "asked to", Events: []admin.Ref{history.Event.Ref()}})
	if err != nil || outcomes[0].Code != "" {
		t.Fatalf("forget: %+v, %v", outcomes, err)
	}
	history, err = c.Show(t.Context(), ref.Scope, ref.Digest, true)
	if err != nil {
		t.Fatal(err)
	}
	text, _ := json.Marshal(history)
	for _, gone := range []string{"evt_unknown", "192.0.2.1"} {
		if bytes.Contains(text, []byte(gone)) {
			t.Errorf("the forgotten event still contains %s: %s", gone, text)
		}
	}
	if first := history.Timeline[0]; first.Who != "admin for alice" || first.Why != "order 4471 is paid" {
		t.Errorf("the forgotten event's first entry = %+v, want alice's decision", first)
	}
	if page, err := c.Find(t.Context(), admin.Query{Status: "forgotten", Limit: 9}); err != nil || len(page.Events) != 1 {
		t.Errorf("forgotten events = %+v, %v; want one", page.Events, err)
	}
}

func TestClientRetryWithoutForwarding(t *testing.T) {
	c := newFixture(t).client(t)
	histories, err := c.ShowKey(t.Context(), "stripe", "evt_unknown", false)
	if err != nil {
		t.Fatal(err)
	}
	retry := admin.Decision{Action: admin.ActionRetry, Reason: "r", Events: []admin.Ref{histories[0].Event.Ref()}}
	if _, err := c.Decide(t.Context(), retry); !errors.Is(err, admin.ErrNoForwarding) {
		t.Errorf("err = %v, want ErrNoForwarding", err)
	}
}

func TestClientPages(t *testing.T) {
	c := newFixture(t).client(t)
	var all []string
	for q := (admin.Query{Limit: 1}); ; {
		page, err := c.Find(t.Context(), q)
		if err != nil {
			t.Fatal(err)
		}
		for _, claim := range page.Events {
			all = append(all, claim.Key)
		}
		q.After = page.Next
		if q.After == "" {
			break
		}
	}
	if len(all) != 3 {
		t.Errorf("paging returned %v, want 3 events", all)
	}
}

// If the client is pointed at the app by mistake, it must not treat the app's JSON as an
// empty result.
func TestClientDetectsOtherServer(t *testing.T) {
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, `{"received":true}`)
	}))
	defer app.Close()
	at, err := url.Parse(app.URL)
	if err != nil {
		t.Fatal(err)
	}
	c := &Client{URL: at, Token: adminToken, HTTP: http.DefaultClient}
	if page, err := c.Find(t.Context(), admin.Query{Limit: 1}); !errors.Is(err, ErrAPI) {
		t.Errorf("Find = %+v, %v; want ErrAPI", page, err)
	}
	if outcomes, err := c.Decide(t.Context(), admin.Decision{Action: "mark-done", Reason: "r"}); !errors.Is(err, ErrAPI) {
		t.Errorf("Decide = %+v, %v; want ErrAPI", outcomes, err)
	}
}

// Errors explain the problem without repeating the invalid value.
func TestErrorMessages(t *testing.T) {
	f := newFixture(t)
	for path, want := range map[string]string{
		"/v1/events?limit=CANARY7":         "limit is invalid: it must be a whole number",
		"/v1/events?recent=CANARY7":        "recent is invalid: it must be true or false",
		"/v1/events?scope=a&scope=CANARY7": "scope is invalid: it must be given once",
		"/v1/events?CANARY7=1":             "contains an unknown parameter",
		"/v1/events?a=%zz":                 "the query is invalid: it must be percent-encoded",
		"/v1/events/stripe/CANARY7":        "must be an event's digest",
		"/v1/events?scope=stripe&key=":     "key is invalid: it must not be empty",
		"/v1/events?seen_within=0s":        "seen_within is invalid: it must be greater than zero",
		"/v1/events?from=CANARY7":          "from is invalid: it must be a timestamp",
		"/v1/events?route=CANARY7":         "no route has this name (known routes: stripe)",
		"/v1/report?bucket=90m":            "whole number of hours",
		"/v1/history":                      "key is invalid: it is required",
		"/v1/stats?within=CANARY7":         "within is invalid: it must be a duration such as",
	} {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, f.URL+path, nil)
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Authorization", "Bearer "+adminToken)
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		var p Problem
		err = json.NewDecoder(resp.Body).Decode(&p)
		_ = resp.Body.Close()
		if err != nil {
			t.Fatalf("%s: decoding the problem: %v", path, err)
		}
		if p.Code != "malformed" {
			t.Errorf("%s: code = %q, want malformed", path, p.Code)
		}
		if !strings.Contains(p.Detail, want) {
			t.Errorf("%s: detail = %q, want it to contain %q", path, p.Detail, want)
		}
		if strings.Contains(p.Detail, "CANARY7") {
			t.Errorf("%s: the detail quotes the request: %s", path, p.Detail)
		}
	}
}

func TestOwnToken(t *testing.T) {
	dir := t.TempDir()
	var wg sync.WaitGroup
	got := make([]string, 8)
	for i := range got {
		wg.Go(func() {
			var err error
			if got[i], err = OwnToken(dir); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	for _, token := range got {
		if len(token) != 64 || token != got[0] {
			t.Fatalf("concurrent calls returned %q, want one token", got)
		}
	}
	info, err := os.Stat(filepath.Join(dir, TokenFile))
	if err != nil {
		t.Fatal(err)
	}
	if mode := info.Mode().Perm(); mode != 0o600 {
		t.Errorf("the token file has mode %o, want 600", mode)
	}
	if left, _ := filepath.Glob(filepath.Join(dir, "*")); len(left) != 1 {
		t.Errorf("files = %v, want only the token", left)
	}
}
