//go:build integration

package bench

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"oncegate/admin"
	"oncegate/admin/api"
	"oncegate/admin/dashboard"
	"oncegate/admin/session"
	"oncegate/lock"
	"oncegate/telemetry/deliverylog/sqllog"
)

// screen loads a dashboard page, checks that it contains want, and returns the latency.
func screen(t *testing.T, url string, token session.Token, want string) time.Duration {
	req, _ := http.NewRequest(http.MethodGet, url, nil)
	req.AddCookie(&http.Cookie{Name: "oncegate_session", Value: session.New(token, "", 10*time.Minute).Cookie()})
	start := time.Now()
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Error(err)
		return 0
	}
	defer resp.Body.Close()
	if text, err := io.ReadAll(resp.Body); err != nil || !strings.Contains(string(text), want) {
		t.Errorf("%s: %v, %s", url, err, text)
	}
	return time.Since(start)
}

// dashboard measures how much ten open dashboard tabs slow down new events. Each tab
// refreshes every five seconds, and the tabs share no cached results.
//
// All measurements use one oncegate process, whose tables grow over time. To cancel out that
// growth, they follow a warm-up and run with the dashboard closed, open, open and closed.
func (c *comparison) dashboard() {
	g := c.gate("sqlite", "")
	secret, err := api.ReadToken(g.dir)
	if err != nil {
		c.t.Fatal(err)
	}
	c.fresh("SQLite, warm-up", g, nil, 32)
	alone := c.fresh("SQLite, dashboard closed", g, nil, 32)
	watched := c.add(benchmark{name: "fresh, SQLite, ten dashboard tabs", gate: g, workload: func(t *testing.T, d time.Duration) sample {
		var screens sync.WaitGroup
		defer screens.Wait()
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		screens.Go(func() {
			for tick := time.Tick(5 * time.Second / 10); ctx.Err() == nil; {
				screen(t, "http://"+g.admin, session.Token{Secret: secret}, "No events need attention")
				select {
				case <-tick:
				case <-ctx.Done():
				}
			}
		})
		return alone.workload(t, d)
	}})
	c.benchmarks = append(c.benchmarks, watched, alone)
	c.throughput(watched, alone, 0.95, 0)
	first := c.add(benchmark{name: "dashboard home page", gate: g, workload: closedLoop(1, func() (worker, error) {
		return viewer(func() { screen(c.t, "http://"+g.admin, session.Token{Secret: secret}, "No events need attention") }), nil
	})})
	c.cost("ten dashboard tabs, % of one core", 1, 0, func() float64 { return 100 * 2 * first.cpu[0].Seconds() / float64(len(first.delays)) })
}

type viewer func()

func (v viewer) do() error  { v(); return nil }
func (viewer) Close() error { return nil }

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
			token := session.Token{Name: "bench", Secret: secret}
			server := httptest.NewServer(dashboard.New(dashboard.Options{
				Service: serviceWithHeld(t, o, 33), Tokens: func() []session.Token { return []session.Token{token} }, Log: slog.Default(),
			}))
			defer server.Close()
			for _, path := range []string{"/", "/waiting", "/search?status=unknown,held,dead,pending"} {
				var took []time.Duration
				for range 20 {
					took = append(took, screen(t, server.URL+path, token, "33 events"))
				}
				first := took[0].Round(10 * time.Microsecond)
				t.Logf("%s among %d claims: first %v; p50, p99 %s (goal: 100ms)", path, *scale, first, formatQuantiles(took))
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
