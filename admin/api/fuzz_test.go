package api

import (
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"oncegate/admin"
	"oncegate/lock/store/memstore"
	"oncegate/telemetry/deliverylog"
)

// No request may cause an internal error, and every error must be a problem document with a
// code.
func FuzzAPI(f *testing.F) {
	store := memstore.New()
	service := &admin.Service{Store: store, Catalog: store, Namespace: "shop", Scopes: func() []admin.Scope { return nil }}
	s := New(Options{
		Service: service, Log: slog.New(slog.DiscardHandler), Rejected: func() []deliverylog.RejectionSample { return nil },
		Tokens: func() []admin.Token { return []admin.Token{{Name: "admin", Secret: adminToken}} },
	})
	for _, seed := range [][3]string{
		{"events?tag=a%3Db&limit=5&after=eyJGaWx0ZXIiOjB9", "", "localhost"},
		{"events/stripe/" + strings.Repeat("0", 64) + "?body=true", "", "[::1]:9"},
		{"events/..%2F/x", "", "127.0.0.1"},
		{"history?key=a:b&scope=%00", "", "localhost"},
		{"stats?within=9999999d", "", "localhost"},
		{"", `{"action":"mark-done","reason":"r","events":[{"scope":"s","digest":"` + strings.Repeat("0", 64) + `","version":"` + strings.Repeat("0", 32) + `"}]}`, "localhost"},
		{"", `{"action":"forget","reason":"r","force":true,"events":[{}]}`, "localhost"},
		{"", `[`, "evil.example"},
	} {
		f.Add(seed[0], seed[1], seed[2])
	}
	f.Fuzz(func(t *testing.T, path, body, host string) {
		method := http.MethodGet
		if body != "" {
			method, path = http.MethodPost, "decisions"
		}
		r, err := http.NewRequest(method, "http://localhost/v1/"+path, strings.NewReader(body))
		if err != nil {
			return // not a valid URL
		}
		r.Host = host
		r.Header.Set("Authorization", "Bearer "+adminToken)
		w := httptest.NewRecorder()
		s.http.Handler.ServeHTTP(w, r)
		if w.Code >= 300 && w.Code < 400 {
			return // the path was not clean
		}
		var p Problem
		if err := json.Unmarshal(w.Body.Bytes(), &p); w.Code != http.StatusOK && (err != nil || p.Code == "" || p.Code == "failed") {
			t.Errorf("%s %q with %q: %d %s", method, path, body, w.Code, w.Body)
		}
	})
}
