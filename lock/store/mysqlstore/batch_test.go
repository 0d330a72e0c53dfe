//go:build integration

package mysqlstore_test

import (
	"bytes"
	"context"
	"fmt"
	"testing"
	"time"

	"oncegate/lock"
	"oncegate/lock/decision"
	"oncegate/lock/store/batcher"
	"oncegate/lock/store/mysqlstore"
)

// The stored requests in this batch total 18 MB, which exceeds the default
// max_allowed_packet. It must still be possible to claim and settle the events, and to apply
// operators' decisions to them.
func TestLargeBatch(t *testing.T) {
	server := servers.MariaDB(t)
	s := openWithCleanup(t, mysqlstore.Options{URL: server.URL(server.Database(t))})
	g := lock.NewGate(batcher.New(s, 5*time.Minute), lock.Options{StoreTimeout: 5 * time.Minute})
	defer func() {
		if err := g.Close(t.Context()); err != nil {
			t.Error(err)
		}
	}()
	body := bytes.Repeat([]byte("x"), 100<<10)
	request := &lock.Request{
		Policy:  &lock.Policy{Lease: 5 * time.Minute, Retention: time.Hour, OnUnknown: lock.HoldUnknown, KeepRequest: true},
		Request: func() []byte { return body },
	}
	var keys []lock.Key
	for i := range 180 {
		text := fmt.Sprint("evt_", i)
		keys = append(keys, lock.KeyOf("shop", "mail", text))
		request.Items = append(request.Items, lock.Item{Key: keys[i], Text: text})
	}
	d := g.Begin(t.Context(), request)
	if d.Verdict != lock.Run {
		t.Fatalf("verdict %d, %v", d.Verdict, d.Err)
	}
	if r := d.Attempt.Settle(lock.Outcome{State: lock.StateUnknown, Cause: lock.CauseTimeout}); r != lock.SettleSaved {
		t.Fatalf("Settle = %d, want SettleSaved", r)
	}
	records, err := s.Read(t.Context(), keys)
	if err != nil {
		t.Fatal(err)
	}
	decisions := make([]decision.Decision, len(records))
	for i := range records {
		if len(records[i].Request) < len(body) {
			t.Fatalf("only %d bytes of the request were stored", len(records[i].Request))
		}
		decisions[i] = decision.Decision{Verb: decision.Reopen, Key: keys[i], Version: records[i].Version, Who: "ann", Why: "looked", Force: true, Retention: time.Hour}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	for i, reported := range decision.Decide(ctx, s, decisions) {
		if reported.Err != nil {
			t.Fatalf("decision %d: %v", i, reported.Err)
		}
	}
}
