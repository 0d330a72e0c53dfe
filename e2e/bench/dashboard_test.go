//go:build integration

package bench

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"oncegate/admin"
	"oncegate/admin/dashboard"
	"oncegate/lock"
	"oncegate/telemetry/deliverylog/sqllog"
)

// screen loads a dashboard page, checks that it contains want, and returns the latency.
func screen(t *testing.T, url string, token admin.Token, want string) time.Duration {
	req, _ := http.NewRequest(http.MethodGet, url, nil)
	req.AddCookie(&http.Cookie{Name: "oncegate_session_" + req.URL.Port(), Value: admin.NewSession(token, "", 10*time.Minute).Cookie()})
	start := time.Now()
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Error(err)
		return 0
	}
	defer resp.Body.Close()
	if text, err := io.ReadAll(resp.Body); err != nil || !strings.Contains(string(text), want) {
		t.Errorf("%s: got error %v, want a page with %q in:\n%s", url, err, want, text)
	}
	return time.Since(start)
}

// TestDashboardLatency times dashboard pages with 33 held events among many done ones. The
// test leaves the delivery log empty: these pages only look up single keys in it, so its
// size matters little.
func TestDashboardLatency(t *testing.T) {
	for _, s := range scaled() {
		chosen := func(name string) bool { return strings.HasPrefix(strings.ToLower(s.name), name) }
		if !slices.ContainsFunc(strings.Split(strings.ToLower(*scaleStores), ","), chosen) {
			continue
		}
		t.Run(s.name, func(t *testing.T) {
			o := s.open(t)
			timed(t, o, "first", 10)
			o.fill(t, *scale)
			token := admin.Token{Name: "bench", Secret: secret}
			server := httptest.NewServer(dashboard.New(dashboard.Options{
				Service: serviceWithHeld(t, o, 33), Tokens: func() []admin.Token { return []admin.Token{token} }, Log: slog.Default(),
			}))
			defer server.Close()
			for _, path := range []string{"/", "/waiting", "/events?status=unknown,held,dead,pending"} {
				var took []time.Duration
				for range 20 {
					took = append(took, screen(t, server.URL+path, token, "33 events"))
				}
				first := took[0].Round(10 * time.Microsecond)
				t.Logf("%s among %d claims: first %v; p50, p99 %s", path, *scale, first, formatQuantiles(took))
			}
		})
	}
}

func serviceWithHeld(t *testing.T, o *openedStore, n int) *admin.Service {
	var held []lock.Change
	for i := range n {
		text := fmt.Sprint("evt_held", i)
		held = append(held, lock.Change{Next: lock.Record{Key: lock.KeyOf(namespace, scope, text), Text: text, State: lock.StateUnknown, Version: lock.NewVersion()}})
	}
	if _, err := o.store.Apply(t.Context(), held); err != nil {
		t.Fatal(err)
	}
	kept, err := sqllog.SQLite(filepath.Join(t.TempDir(), "deliveries.db"), sqllog.Options{})
	if err == nil {
		err = kept.Migrate(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { kept.Close() })
	return &admin.Service{Store: o.store, Catalog: o.catalog, DeliveryLog: kept, Namespace: namespace, Scopes: func() []admin.Scope {
		return []admin.Scope{{Name: scope, RetryWindow: time.Hour, OnUnknown: lock.HoldUnknown}}
	}}
}
