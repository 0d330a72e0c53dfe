package storecheck

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/internal/sleep"
	"oncegate/lock"
)

// A reconnectingBackend counts the times that it has replaced its connections.
type reconnectingBackend struct {
	backend
	connected  func()
	reconnects atomic.Int64
}

func (b *reconnectingBackend) OnConnect(notify func()) { b.connected = notify }

func (b *reconnectingBackend) Reconnect(context.Context) {
	b.reconnects.Add(1)
	b.connected()
}

func TestOnlyARefusedStoreReconnects(t *testing.T) {
	hidden := func(context.Context) ([]lock.Weakness, error) {
		return []lock.Weakness{{Name: "eviction", Unknown: true}}, nil
	}
	noTable := func(context.Context) ([]lock.Weakness, error) { return nil, lock.ErrUnusable }
	for name, c := range map[string]struct {
		check     func(context.Context) ([]lock.Weakness, error)
		perMinute int64
	}{
		"healthy":        {usable, 0},
		"accepted risk":  {weak("fsync"), 0},
		"hidden setting": {hidden, 0},
		"unreachable":    {out, 0},
		"unsafe":         {weak("read_only"), 12},
		"unusable":       {noTable, 12},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := &reconnectingBackend{backend: backend{check: usable}}
				s, err := Open(t.Context(), b, Options{Accept: []string{"fsync"}, Log: quiet()})
				if err != nil {
					t.Fatal(err)
				}
				defer s.Close()
				countForAnHour := func() int64 {
					time.Sleep(2 * checkInterval) // until the checks have a steady rate
					synctest.Wait()
					b.reconnects.Store(0)
					time.Sleep(time.Hour)
					synctest.Wait()
					return b.reconnects.Load()
				}
				b.become(c.check)
				if got, want := countForAnHour(), 60*c.perMinute; got != want {
					t.Errorf("got %d reconnects in an hour, want %d", got, want)
				}
				b.become(usable)
				if got := countForAnHour(); got != 0 {
					t.Errorf("got %d reconnects after the fix, want none", got)
				}
			})
		})
	}
}

// A background check may be the first call to use a connection that has gone silent.
func TestClaimDoesNotWaitForACheckFromBeforeTheOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &backend{check: usable}
		s := openDuringSilentCheck(t, b)
		b.become(usable)
		if err := claim(t, s); err != nil {
			t.Errorf("the first claim after the outage failed: %v", err)
		}
	})
}

func TestClaimsDoNotInterruptTheSlowCheckThatTheyWaitFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &backend{check: usable}
		s := openDuringSilentCheck(t, b)
		b.become(func(ctx context.Context) ([]lock.Weakness, error) {
			if !sleep.For(ctx, 20*time.Second) {
				return hangs(ctx)
			}
			return usable(ctx)
		})
		for start := time.Now(); claim(t, s) != nil; {
			if time.Since(start) > time.Hour {
				t.Fatal("claims still fail after an hour")
			}
		}
	})
}

// openDuringSilentCheck returns a Store whose background check hangs, and whose last call has failed.
func openDuringSilentCheck(t *testing.T, b *backend) *Store {
	s, err := Open(t.Context(), b, Options{Log: quiet()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	b.become(hangs)
	time.Sleep(checkInterval)
	synctest.Wait()
	b.err = lock.ErrUnavailable
	if err := claim(t, s); err == nil {
		t.Fatal("a claim succeeded during the outage")
	}
	b.err = nil
	return s
}

// claim writes a new claim, with the default store timeout.
func claim(t *testing.T, s *Store) error {
	ctx, cancel := context.WithTimeout(t.Context(), lock.DefaultStoreTimeout)
	defer cancel()
	_, err := s.Apply(ctx, []lock.Change{{Seen: true}})
	return err
}
