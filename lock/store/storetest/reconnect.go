package storetest

import (
	"net"
	"slices"
	"testing"

	"oncegate/internal/testenv"
	"oncegate/lock"
)

// A ReconnectingStore is a store that can check its server and replace its connections.
type ReconnectingStore interface {
	lock.Store
	lock.Checker
	lock.Reconnector
}

// Reconnect checks that s replaces both its idle and its busy connections, and lets a running call
// finish. s must connect through p.
func Reconnect(t *testing.T, s ReconnectingStore, p *Proxy) {
	MustApply(t, s, Begin("before"))
	p.Hold()
	finished := make(chan error, 1)
	go func() {
		_, err := s.Apply(t.Context(), []lock.Change{Begin("running")})
		finished <- err
	}()
	testenv.Eventually(t, "the call waits for its reply", func() bool { return p.Held() > 0 })
	p.Pass()
	Weaknesses(t, s) // leaves an idle connection
	old := p.sockets()

	s.Reconnect(t.Context())
	MustApply(t, s, Begin("meanwhile"))
	if len(finished) > 0 {
		t.Error("the running call was interrupted before its reply arrived")
	}
	p.Release()
	if err := <-finished; err != nil {
		t.Errorf("the running call failed: %v", err)
	}
	testenv.Eventually(t, "the old connections are closed", func() bool {
		Weaknesses(t, s) // keeps a reused connection from expiring
		return !slices.ContainsFunc(p.sockets(), func(c net.Conn) bool { return slices.Contains(old, c) })
	})
	MustApply(t, s, Begin("after"))
}
