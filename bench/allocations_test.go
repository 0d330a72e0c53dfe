//go:build integration

package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"oncegate/config"
	"oncegate/engine"
	"oncegate/lock"
	"oncegate/lock/batcher"
	"oncegate/proxy"
	"oncegate/telemetry"
	"oncegate/transport/httpserver"
)

// A nullStore accepts every change and stores nothing.
type nullStore struct{ lock.Store }

func (nullStore) Apply(_ context.Context, batch []lock.Change) ([]lock.Result, error) {
	results := make([]lock.Result, len(batch))
	for i := range batch {
		results[i].Current = batch[i].Next
	}
	return results, nil
}

// serveHere runs the proxy in this process with a nullStore and returns its address.
func serveHere(t *testing.T) string {
	file := filepath.Join(t.TempDir(), "oncegate.yaml")
	text := fmt.Sprintf("version: 1\nupstream: http://%s\nstate_dir: %s\nroutes:\n  stripe: {path: /stripe/webhook, provider: stripe, secrets: %s}\n", app(t).addr, t.TempDir(), secret)
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	check(os.WriteFile(file, []byte(text), 0o600))
	c, err := config.Load(config.Options{Path: file})
	check(err)
	log := slog.New(slog.DiscardHandler)
	tel, err := telemetry.New(t.Context(), telemetry.Options{Log: log})
	check(err)
	gate := lock.NewGate(batcher.New(nullStore{}, time.Minute), lock.Options{StoreTimeout: time.Minute, CacheSize: 1 << 20, Observe: tel.Claim})
	e, err := engine.New(engine.Options{Config: c, Gate: gate, Telemetry: tel, Log: log})
	check(err)
	handler := proxy.New(proxy.Options{Engine: e, Log: log})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(err)
	server, served := httpserver.New(l, httpserver.Options{Handler: handler, MaxConnections: 8, Log: log}), make(chan error, 1)
	go func() { served <- server.Serve() }()
	t.Cleanup(func() {
		check(errors.Join(server.Close(), <-served, gate.Close(context.Background())))
		handler.Close()
		check(e.Close())
	})
	return l.Addr().String()
}

// TestAllocations checks that each kind of request makes at most 10% more memory allocations
// than the number in the table below.
func TestAllocations(t *testing.T) {
	addr := serveHere(t)
	const runs = 50
	for _, c := range []struct {
		name     string
		load     func() load
		recorded float64
	}{
		{"pass-through", func() load { return passing(addr) }, 65},
		{"replay", func() load { return replayed(t, addr, "evt_replayed") }, 52},
		{"fresh", func() load { return fresh(addr) }, 159},
	} {
		l, buffer := c.load(), make([]byte, 0, 4*kib)
		client, err := l.dial()
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		all := testing.AllocsPerRun(runs, func() { err = cmp.Or(err, client.do()) })
		got := all - testing.AllocsPerRun(runs, func() { l.next(buffer, 1000) })
		t.Logf("%s: %v allocations", c.name, got)
		if err != nil || got > 1.1*c.recorded {
			t.Errorf("%s: %v allocations, and %v were recorded (error: %v)", c.name, got, c.recorded, err)
		}
	}
}
