package engine_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"time"

	"oncegate/config/configfile"
	"oncegate/delivery"
	"oncegate/engine"
	"oncegate/keyextract"
	"oncegate/lock"
	"oncegate/lock/store/memstore"
	"oncegate/telemetry"
	"oncegate/transport/inflight"
)

// This example connects a store, a Gate and an Engine, and delivers one event twice. The app runs
// once, and the duplicate receives the stored response.
func Example() {
	ctx := context.Background()
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Println("the app runs")
		fmt.Fprint(w, "thanks")
	}))
	defer app.Close()

	yaml := `
version: 1
namespace: shop
state_dir: . # only very large bodies are written here
upstream: ` + app.URL + `
routes:
  orders: {path: /orders, verify: none, key: {json: /id}}
`
	cfg, err := configfile.Load(configfile.Options{Path: "oncegate.yaml", Overlay: map[string]string{"oncegate.yaml": yaml}})
	if err != nil {
		panic(err)
	}
	log := slog.New(slog.DiscardHandler)
	tel, err := telemetry.New(ctx, telemetry.Options{Log: log})
	if err != nil {
		panic(err)
	}
	defer tel.Shutdown(ctx)

	// The store keeps the claims, the Gate decides which delivery may run, and the Engine calls the app.
	store := memstore.New()
	gate := lock.NewGate(store, lock.Options{})
	e, err := engine.New(engine.Options{Config: cfg, Gate: gate, Catalog: store, Telemetry: tel, Log: log})
	if err != nil {
		panic(err)
	}
	defer e.Close()
	defer gate.Close(ctx)

	// deliver does what package proxy does after it has read and verified a request.
	deliver := func(body string) engine.Result {
		route := e.Table().All[0]
		d := &delivery.Delivery{
			Method: "POST", Host: "shop.example", Target: "/orders", Arrived: time.Now(),
			Header: http.Header{"Content-Type": {"application/json"}}, Body: []byte(body),
		}
		values, err := route.Rules.Extract(keyextract.Parse(d)) // finds the event key
		if err != nil {
			panic(err)
		}
		slot := new(inflight.Slot) // the delivery's share of the memory limit
		if !e.Limiter().Admit(slot, int64(len(body))) {
			panic(inflight.ErrOverload)
		}
		defer slot.Leave()
		report := route.NewReport(d.Arrived)
		return e.Deliver(ctx, &engine.Request{Route: route, Delivery: d, Authorized: true, Values: values, Slot: slot, Report: &report})
	}

	first := deliver(`{"id": "evt_1"}`)
	defer first.Close()
	fmt.Printf("%s: %d %s\n", first.Kind, first.Response.Status, first.Response.Body)

	// The app does not respond to a duplicate, so its Result has Stored instead of Response.
	second := deliver(`{"id": "evt_1"}`)
	defer second.Close()
	fmt.Printf("%s: %d %s\n", second.Kind, second.Stored.Status, second.Stored.Body)

	// Output:
	// the app runs
	// fresh: 200 thanks
	// replay: 200 thanks
}
