package storetest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"oncegate/lock"
	"oncegate/lock/inbox"
)

// This file contains helpers for driver-specific tests of servers, settings and connections.

// Begin returns a change that begins an event, outside the suite's namespace.
func Begin(text string) lock.Change {
	return lock.Change{Seen: true, Next: lock.Record{
		Key: lock.KeyOf("shop", "stripe", text), Text: text, State: lock.StateRunning, Attempt: 1,
		Token: lock.NewToken(), Version: lock.NewVersion(), Lease: time.Minute, MayRunFor: time.Minute,
	}}
}

// Settle returns a change that marks the event begun by c as done, with a 400-byte response.
func Settle(c lock.Change) lock.Change {
	c.Expect = c.Next.Version
	c.Next.Version = lock.NewVersion()
	c.Seen = false
	c.Next.State = lock.StateDone
	c.Next.Cause = lock.CauseResponded
	c.Next.Lease = 0
	c.Next.MayRunFor = 0
	c.Next.Retain = 35 * 24 * time.Hour
	c.Next.Response.Status = 200
	c.Next.Response.Header = make([]byte, 100)
	c.Next.Response.Body = make([]byte, 300)
	return c
}

// MustApply fails the test unless every change in batch is applied.
func MustApply(t testing.TB, s lock.Store, batch ...lock.Change) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	results, err := s.Apply(ctx, batch)
	if err != nil {
		t.Fatal(err)
	}
	for i, r := range results {
		if !r.Applied(batch[i]) {
			t.Fatal("a change was not applied")
		}
	}
}

// Weaknesses returns the space-separated names from s.Check. A "?" follows each name that
// could not be checked.
func Weaknesses(t testing.TB, s lock.Checker) string {
	t.Helper()
	found, err := s.Check(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var all []string
	for _, w := range found {
		if w.Unknown {
			w.Name += "?"
		}
		all = append(all, w.Name)
	}
	return strings.Join(all, " ")
}

// A Server is a database server that a test can stop and start.
type Server interface {
	Start(t testing.TB)
	Kill(t testing.TB)
	Pause(t testing.TB)
	Resume(t testing.TB)
}

// Outage checks that s promptly returns ErrUnavailable while its server is killed or paused,
// and recovers without data loss. s must have been opened with the server stopped.
func Outage(t *testing.T, s lock.Store, server Server) {
	out := func() {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		start := time.Now()
		if _, err := s.Apply(ctx, []lock.Change{Begin("out")}); !errors.Is(err, lock.ErrUnavailable) {
			t.Fatalf("apply: %v", err)
		}
		if _, err := s.Read(ctx, []lock.Key{{}}); !errors.Is(err, lock.ErrUnavailable) {
			t.Fatalf("read: %v", err)
		}
		if waited := time.Since(start); waited > 10*time.Second {
			t.Errorf("two calls with a shared 1s deadline took %v", waited)
		}
	}
	out()
	server.Start(t)
	c := Begin("e")
	MustApply(t, s, c)
	server.Kill(t)
	out()
	server.Start(t)
	MustApply(t, s, Settle(c))
	server.Pause(t)
	out()
	server.Resume(t)
	MustApply(t, s, Begin("after"))
}

// FullServer checks that concurrent calls of s share its connection, and that late fails because it
// has none. Their server must allow one connection in total.
func FullServer(t *testing.T, s, late lock.Store) {
	MustApply(t, s, Begin("first"))
	var callers sync.WaitGroup
	for caller := range 8 {
		callers.Go(func() {
			for i := range 10 {
				c := Begin(fmt.Sprint(caller, "-", i))
				_, writeErr := s.Apply(t.Context(), []lock.Change{c})
				_, readErr := s.Read(t.Context(), []lock.Key{c.Next.Key})
				if err := errors.Join(writeErr, readErr); err != nil {
					t.Errorf("with a connection: %v", err)
					return
				}
			}
		})
	}
	callers.Wait()
	if _, err := late.Apply(t.Context(), []lock.Change{Begin("late")}); !errors.Is(err, lock.ErrUnavailable) {
		t.Errorf("without a connection: got %v, want ErrUnavailable", err)
	}
}

// Gate returns a Gate for s that is closed when the test ends.
func Gate(t testing.TB, s lock.Store, timeout time.Duration) *lock.Gate {
	g := lock.NewGate(s, lock.Options{StoreTimeout: timeout})
	t.Cleanup(func() { _ = g.Close(t.Context()) }) // the store may still be down
	return g
}

// Delivery returns a request for the same event as Begin(text).
func Delivery(text string) *lock.Request {
	return &lock.Request{
		Items:   []lock.Item{{Key: Begin(text).Next.Key, Text: text}},
		Policy:  &lock.Policy{Lease: time.Minute, AppLimit: time.Hour, Retention: time.Hour},
		Request: func() []byte { return []byte(text) },
	}
}

// Unreplicated checks that the inbox never acknowledges an event that exists only on the
// primary, however often the sender retries. s must require replication, and its standbys
// must be down.
func Unreplicated(t *testing.T, s lock.Store) {
	g, req := Gate(t, s, 500*time.Millisecond), Delivery("uncopied")
	rejected := func(o inbox.AcceptOptions) (known bool) {
		d := inbox.New(g).Accept(t.Context(), req, o)
		if d.Verdict != lock.Unavailable {
			t.Errorf("%+v: verdict %d", o, d.Verdict)
		}
		return d.Record.Exists()
	}
	for current := false; !current; {
		rejected(inbox.AcceptOptions{})
		got, err := s.Read(t.Context(), []lock.Key{req.Items[0].Key})
		if err != nil {
			t.Fatal(err)
		}
		current = got[0].Exists()
	}
	// Without options, Accept writes without reading first, so it may time out before it
	// sees the existing record. Check only that it rejects the delivery.
	rejected(inbox.AcceptOptions{})
	for _, o := range []inbox.AcceptOptions{{Queue: lock.Queue{Object: "order:7"}}, {Full: true}} {
		for try := 1; !rejected(o); try++ { // on a busy machine even the read may take too long
			if try == 10 {
				t.Errorf("%+v: the Unavailable decision does not include the stored record", o)
				break
			}
		}
	}
}
