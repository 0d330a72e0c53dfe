package proxy_test

import (
	"context"
	"testing"

	"oncegate/internal/testenv"
	"oncegate/lock"
)

const forwardOnFailure = jsonID + "\non_overload: forward\non_store_outage: forward\nwait: 20s"

// closeGate starts closing the Gate, and returns once it rejects new attempts.
func (f *fixture) closeGate(ctx context.Context) {
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		_ = f.gate.Close(ctx) // the fixture's cleanup also closes it
	}()
	f.t.Cleanup(func() { <-closed })
	testenv.Eventually(f.t, "the Gate is closing", func() bool {
		probe := &lock.Request{Policy: &lock.Policy{}, Follow: true, Items: []lock.Item{{Key: lock.KeyOf("shop", "none", "none")}}}
		return f.gate.Begin(ctx, probe).Verdict == lock.Closing
	})
}

// During shutdown, a route with on_overload: forward forwards only new events.
func TestForwardingDuringShutdown(t *testing.T) {
	t.Parallel()
	const event = `{"id":"evt_1"}`
	t.Run("done and unknown events are not forwarded", func(t *testing.T) {
		s, a := newMem(), newApp(t)
		other, f := newFixture(t, a, s, acmeRoute(forwardOnFailure)), newFixture(t, a, s, acmeRoute(forwardOnFailure))
		other.expect(other.acme(`{"id":"done"}`), 200, "fresh")
		a.reply(500, "")
		other.expect(other.acme(event), 500, "failed")
		a.reply(200, "")
		f.closeGate(t.Context())
		f.expect(f.acme(`{"id":"done"}`), 200, "replay")
		f.expect(f.acme(event), 503, "overload")
		f.expect(f.acme(`{"id":"new"}`), 200, "unclaimed")
		f.wantHits(3)
	})
	t.Run("a delivery that is canceled while waiting is not forwarded", func(t *testing.T) {
		s, a := newMem(), newApp(t)
		settings := longTimeouts + "objects: {acme: {wait: 1m}}" + acmeRoute(forwardOnFailure+"\nlock: {key: {const: all}}")
		other, f := newFixture(t, a, s, settings), newFixture(t, a, s, settings)
		arrived, release := a.hold(t)
		first := other.sendAsync(other.acme(`{"id":"first"}`))
		<-arrived
		response := f.sendAsync(f.acme(event))
		f.awaitPolling()
		over, cancel := context.WithCancel(t.Context())
		cancel()
		f.closeGate(over)
		if resp := <-response; resp.status != 503 {
			t.Errorf("got %d %q, want 503", resp.status, resp.result)
		}
		release()
		allOK(t, first)
		f.wantHits(1)
	})
}
