package proxy_test

import (
	"context"
	"testing"

	"oncegate/lock"
)

const ratherForward = jsonID + "\non_overload: forward\non_store_outage: forward\nwait: 20s"

// closeGate begins a stop, and returns when no attempt begins any more.
func (r *rig) closeGate(ctx context.Context) {
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		_ = r.gate.Close(ctx) // the rig closes it too, and reports
	}()
	r.t.Cleanup(func() { <-closed })
	eventually(r.t, func() bool {
		probe := &lock.Request{Policy: &lock.Policy{}, Follow: true, Items: []lock.Item{{Key: lock.KeyOf("shop", "none", "none")}}}
		return r.gate.Begin(ctx, probe).Verdict == lock.Closing
	})
}

// A route that would rather forward than refuse gets what is new, and no more.
func TestForwardingAtAStop(t *testing.T) {
	const event = `{"id":"evt_1"}`
	t.Run("B67 not what is done, or in doubt", func(t *testing.T) {
		s, a := newMem(), newApp(t)
		other, r := newRig(t, a, s, acmeRoute(ratherForward)), newRig(t, a, s, acmeRoute(ratherForward))
		other.expect(other.acme(`{"id":"done"}`), 200, "fresh")
		a.say(500, "")
		other.expect(other.acme(event), 500, "failed")
		a.say(200, "")
		r.closeGate(t.Context())
		r.expect(r.acme(`{"id":"done"}`), 200, "replay")
		r.expect(r.acme(event), 503, "overload")
		r.expect(r.acme(`{"id":"new"}`), 200, "unclaimed")
		r.hits(3)
	})
	t.Run("B67 not what is cut while it waits", func(t *testing.T) {
		r := newRig(t, newApp(t), newMem(), acmeRoute(ratherForward+"\ndelay: {for: 9s}"))
		answer := r.later(r.acme(event))
		eventually(t, func() bool { return r.gate.InFlight() == 1 })
		over, cancel := context.WithCancel(t.Context())
		cancel()
		r.closeGate(over)
		if a := <-answer; a.status != 503 {
			t.Errorf("%d %q", a.status, a.result)
		}
		r.hits(0)
	})
}
