package storetest

import (
	"fmt"
	"testing"

	"oncegate/internal/testenv"
	"oncegate/lock"
)

// LostReplies checks that a change whose reply is lost is retried and reported as applied.
// The store must not mistake its own write for a conflict. s must connect through p and have
// open connections.
func LostReplies(t *testing.T, s Store, p *Proxy) {
	t.Run("replies are lost", func(t *testing.T) {
		at := &fixture{TB: t, s: s}
		at.read(key("warm"))
		for _, text := range []string{"one", "two", "three", "four", "five"} {
			before := p.Lost()
			p.Lose(1)
			r := at.applied(begin(text))
			if p.Lost() == before {
				t.Fatal("no reply was lost")
			}
			p.Lose(1)
			at.applied(done(r, "x"))
			p.Lose(1)
			if got := at.read(r.Key); got.State != lock.StateDone {
				t.Fatalf("read %s", brief(got))
			}
		}
	})
}

// ReadsDoNotStarveWrites checks that any number of hanging reads leave a connection free for
// renewals and settles. s must connect through p. reads is its limit on concurrent reads.
func ReadsDoNotStarveWrites(t *testing.T, s Store, p *Proxy, reads int) {
	t.Run("hanging reads leave a connection for writes", func(t *testing.T) {
		at := &fixture{TB: t, s: s}
		running := at.applied(begin("running"))
		p.Hold()
		defer p.Release()
		ended := make(chan error)
		const readers = 30
		for range readers {
			go func() {
				_, err := s.Read(t.Context(), []lock.Key{running.Key})
				ended <- err
			}()
		}
		testenv.Eventually(t, fmt.Sprint(reads, " reads are in progress"), func() bool { return p.Held() >= reads })
		p.Pass()
		at.applied(done(at.applied(renewed(running)), "response"))
		p.Release()
		for range readers {
			if err := <-ended; err != nil {
				t.Errorf("read: %v", err)
			}
		}
	})
}
