package storetest

import (
	"context"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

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

// SilentPool checks that s gives up all its idle connections when one of them does not reply. After an
// outage, new claims wait for a check, which would wait a minute on a silent connection. s must
// connect through p, and allow three concurrent reads.
func SilentPool(t *testing.T, s ReconnectingStore, p *Proxy) {
	const connections = 3
	MustApply(t, s, Begin("before"))
	p.Hold()
	var reads sync.WaitGroup
	for range connections {
		reads.Go(func() {
			if _, err := s.Read(t.Context(), []lock.Key{Begin("before").Next.Key}); err != nil {
				t.Errorf("Read = %v", err)
			}
		})
	}
	testenv.Eventually(t, "each read has a connection", func() bool { return p.Held() >= connections })
	p.Release()
	reads.Wait()
	time.Sleep(time.Second) // by default, pgx pings a connection that has been idle for this long
	p.Silence()

	writing, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	_, _ = s.Apply(writing, []lock.Change{Begin("unanswered")}) // fails, unless the idle connections have expired

	checking, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	if _, err := s.Check(checking); err != nil {
		t.Errorf("Check after a write without a reply = %v, want nil", err)
	}
}
