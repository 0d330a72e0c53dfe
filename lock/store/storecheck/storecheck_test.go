package storecheck

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/lock"
)

// A backend is a fake store with a configurable Check that records its calls.
type backend struct {
	lock.Catalog // nil, because Due and Backlogs are not called

	mu    sync.Mutex
	check func(ctx context.Context) ([]lock.Weakness, error)
	reads int
	wrote []lock.Change
	err   error // returned by store calls
	shut  bool
}

func (b *backend) Check(ctx context.Context) ([]lock.Weakness, error) {
	b.mu.Lock()
	check := b.check
	b.mu.Unlock()
	return check(ctx)
}

func (b *backend) become(check func(context.Context) ([]lock.Weakness, error)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.check = check
}

func (b *backend) Read(context.Context, []lock.Key) ([]lock.Record, error) {
	b.reads++
	return nil, b.err
}

func (b *backend) Close() error { b.shut = true; return nil }

func (b *backend) Apply(_ context.Context, batch []lock.Change) ([]lock.Result, error) {
	b.wrote = append(b.wrote, batch...)
	results := make([]lock.Result, len(batch))
	for i := range batch {
		results[i].Current = batch[i].Next
	}
	return results, b.err
}
func (b *backend) List(context.Context, lock.Filter, lock.Cursor, int) ([]lock.Record, error) {
	return nil, b.err
}
func (b *backend) Count(context.Context, string) (lock.Counts, error) { return lock.Counts{}, b.err }
func (b *backend) Purge(context.Context, string, int) (lock.PurgeResult, error) {
	return lock.PurgeResult{}, b.err
}

func usable(context.Context) ([]lock.Weakness, error) { return nil, nil }

func out(context.Context) ([]lock.Weakness, error) {
	return nil, fmt.Errorf("dial: %w", lock.ErrUnavailable)
}

func hangs(ctx context.Context) ([]lock.Weakness, error) {
	<-ctx.Done()
	return nil, fmt.Errorf("%w: %w", lock.ErrUnavailable, ctx.Err())
}

func weak(names ...string) func(context.Context) ([]lock.Weakness, error) {
	return func(context.Context) (found []lock.Weakness, err error) {
		for _, name := range names {
			found = append(found, lock.Weakness{Name: name, Detail: "change " + name})
		}
		return found, nil
	}
}

func quiet() *slog.Logger { return slog.New(slog.DiscardHandler) }

func TestOpen(t *testing.T) {
	unusable := fmt.Errorf("no table: %w", lock.ErrUnusable)
	for _, c := range []struct {
		name   string
		check  func(context.Context) ([]lock.Weakness, error)
		accept []string
		err    error
		usable bool
		state  State
	}{
		{name: "usable", check: usable, usable: true, state: Reachable},
		{name: "an unreachable store is not an error", check: out, state: Unreachable},
		{name: "a hanging store is not an error", check: hangs, state: Unreachable},
		{name: "unusable", check: func(context.Context) ([]lock.Weakness, error) { return nil, unusable }, err: unusable},
		{name: "weak", check: weak("eviction"), err: lock.ErrUnusable},
		{name: "accepted by name", check: weak("eviction"), accept: []string{"eviction"}, usable: true, state: Reachable},
		{name: "one of two accepted", check: weak("eviction", "fsync"), accept: []string{"eviction"}, err: lock.ErrUnusable},
		{name: "a setting cannot be checked", usable: true, state: Reachable, check: func(context.Context) ([]lock.Weakness, error) {
			return []lock.Weakness{{Name: "fsync", Unknown: true}}, nil
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := &backend{check: c.check}
				s, err := Open(t.Context(), b, Options{Accept: c.accept, Log: quiet()})
				if !errors.Is(err, c.err) || (err == nil) != (c.err == nil) {
					t.Fatalf("error %v, want %v", err, c.err)
				}
				if err != nil {
					return
				}
				if s.Usable() != c.usable || s.State() != c.state {
					t.Errorf("unexpected Usable() = %v, State() = %v", s.Usable(), s.State())
				}
				_, err = s.Read(t.Context(), nil)
				var wantErr error
				if !c.usable {
					wantErr = lock.ErrUnavailable
				}
				if !errors.Is(err, wantErr) {
					t.Errorf("Read = %v, want %v", err, wantErr)
				}
				if reached := b.reads == 1; reached != c.usable {
					t.Errorf("Read reached the backend once = %t, want %t", reached, c.usable)
				}
				if err := s.Close(); err != nil || !b.shut {
					t.Errorf("close: %v, backend closed: %v", err, b.shut)
				}
			})
		})
	}
}

func TestLocalStore(t *testing.T) {
	slow := func(ctx context.Context) ([]lock.Weakness, error) {
		time.Sleep(20 * time.Second)
		return nil, ctx.Err()
	}
	o := Options{Local: true, Timeout: time.Second, Log: quiet()}
	synctest.Test(t, func(t *testing.T) {
		if _, err := Open(t.Context(), &backend{check: hangs}, o); !errors.Is(err, lock.ErrUnavailable) {
			t.Errorf("Open of a hanging local store returned %v, want ErrUnavailable", err)
		}
		s, err := Open(t.Context(), &backend{check: slow}, o)
		if err != nil {
			t.Fatalf("Open of a slow local store failed: %v", err)
		}
		s.Close()
	})
}

func TestWeakErrorSaysWhatToDo(t *testing.T) {
	_, err := Open(t.Context(), &backend{check: weak("eviction", "fsync")}, Options{Log: quiet()})
	want := "the store's settings are unsafe; " +
		"eviction: change eviction; fsync: change fsync; " +
		"if the store is safe anyway, add store.accept_risks: [eviction, fsync] or ONCEGATE_STORE_ACCEPT_RISKS=eviction,fsync"
	if err == nil || err.Error() != want {
		t.Errorf("got  %v\nwant %s", err, want)
	}
}

// A store that is down at startup is used only after it passes a check.
func TestStoreDownAtStartup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &backend{check: out}
		s, err := Open(t.Context(), b, Options{Log: quiet()})
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		if s.Usable() || s.State() != Unreachable {
			t.Error("an unreachable store is reported as usable or reachable")
		}
		b.become(weak("eviction"))
		time.Sleep(time.Minute)
		if s.Usable() {
			t.Error("an unsafe store is reported as usable")
		}
		b.become(usable)
		time.Sleep(maxPause)
		synctest.Wait()
		if _, err := s.Read(t.Context(), nil); err != nil || s.State() != Reachable {
			t.Errorf("Read after a successful check returned %v, state %v", err, s.State())
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
}

// The first check may exceed the startup timeout, for example because it creates tables. A
// background check with a longer timeout must then make the store usable.
func TestSlowCheckFinishesInBackground(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := func(ctx context.Context) ([]lock.Weakness, error) {
			select {
			case <-time.After(20 * time.Second):
				return nil, nil
			case <-ctx.Done():
				return nil, fmt.Errorf("%w: %w", lock.ErrUnavailable, ctx.Err())
			}
		}
		began := time.Now()
		s, err := Open(t.Context(), &backend{check: slow}, Options{Timeout: 2 * time.Second, Log: quiet()})
		if err != nil {
			t.Fatal(err)
		}
		if took := time.Since(began); took != 2*time.Second || s.Usable() {
			t.Errorf("Open took %v and Usable() = %v, want 2s and false", took, s.Usable())
		}
		time.Sleep(firstPause + 20*time.Second)
		synctest.Wait()
		if !s.Usable() {
			t.Error("the store never became usable")
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
}

// If a setting becomes unsafe, new claims are rejected within ten minutes while running
// attempts continue. New claims resume once the setting is fixed.
func TestBecomesUnusable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &backend{check: usable}
		s, err := Open(t.Context(), b, Options{Log: quiet()})
		if err != nil {
			t.Fatal(err)
		}
		begin := lock.Change{Seen: true, Next: lock.Record{Version: lock.NewVersion(), State: lock.StateRunning}}
		renew := lock.Change{Expect: begin.Next.Version, Next: lock.Record{Version: lock.NewVersion(), State: lock.StateRunning}}
		applied := func() (bool, bool) {
			t.Helper()
			b.wrote = nil
			results, err := s.Apply(t.Context(), []lock.Change{begin, renew})
			if err != nil {
				t.Fatal(err)
			}
			if rejected := results[0].Err; rejected != nil && !errors.Is(rejected, lock.ErrUnusable) {
				t.Errorf("begin failed with %v, want ErrUnusable", rejected)
			}
			return results[0].Applied(begin), results[1].Applied(renew)
		}
		changesTo := func(check func(context.Context) ([]lock.Weakness, error), wait time.Duration, wantUsable bool) {
			t.Helper()
			b.become(check)
			time.Sleep(wait)
			synctest.Wait()
			one, two := applied()
			if got := s.Usable(); got != wantUsable {
				t.Errorf("Usable() = %v, want %v", got, wantUsable)
			}
			if one != wantUsable {
				t.Errorf("begin applied = %v, want %v", one, wantUsable)
			}
			if !two {
				t.Error("the renewal was not applied")
			}
			if both := len(b.wrote) == 2; both != wantUsable {
				t.Errorf("both changes reached the backend = %t, want %t", both, wantUsable)
			}
			if _, err := s.Read(t.Context(), nil); err != nil {
				t.Errorf("read: %v", err)
			}
		}
		changesTo(usable, checkInterval, true)
		changesTo(weak("eviction"), checkInterval, false)
		changesTo(out, 2*maxPause, false) // an outage does not clear the failed check
		changesTo(usable, 2*maxPause, true)
		changesTo(out, checkInterval, true)
		changesTo(weak("eviction"), 2*maxPause, false) // failover to an unsafe server
		if _, err := s.Apply(t.Context(), []lock.Change{begin}); err != nil || len(b.wrote) != 1 {
			t.Errorf("Apply of only a begin returned %v; the backend has %d writes, want 1", err, len(b.wrote))
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
}

// A store with a full disk is not up, although reads and checks succeed.
func TestFailedWriteMeansNotUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &backend{check: usable}
		s, err := Open(t.Context(), b, Options{Log: quiet()})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		for _, c := range []struct {
			write error
			up    bool
		}{{lock.ErrUnavailable, false}, {nil, true}, {lock.ErrUnusable, false}, {nil, true}, {lock.ErrTooLarge, true}} {
			b.err = c.write
			_, wrote := s.Apply(t.Context(), make([]lock.Change, 1))
			b.err = nil
			_, read := s.Read(t.Context(), nil)
			time.Sleep(time.Minute)
			if read != nil || s.Up() != c.up {
				t.Errorf("write: %v, read: %v, up: %v", wrote, read, s.Up())
			}
		}
	})
}

// Settings that cannot be checked are always counted, but only logged when they change.
func TestUnknown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		requested := func(names ...string) func(context.Context) ([]lock.Weakness, error) {
			return func(context.Context) (found []lock.Weakness, err error) {
				for _, name := range names {
					found = append(found, lock.Weakness{Name: name, Unknown: true})
				}
				return found, nil
			}
		}
		b := &backend{check: requested("fsync", "eviction")}
		s, err := Open(t.Context(), b, Options{Log: slog.New(slog.NewTextHandler(&log, nil)), Accept: []string{"eviction"}})
		if err != nil {
			t.Fatal(err)
		}
		wantLogged := func(lines int) {
			t.Helper()
			time.Sleep(3 * checkInterval)
			synctest.Wait()
			if n := strings.Count(log.String(), "could not check a store setting"); n != lines {
				t.Errorf("got %d log lines, want %d", n, lines)
			}
		}
		wantLogged(1)
		b.become(requested("fsync", "persistence"))
		wantLogged(3)
		b.become(usable)
		wantLogged(3)
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
}

func TestCloseEndsTheBackground(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, err := Open(t.Context(), &backend{check: hangs}, Options{Log: quiet()})
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(firstPause + time.Second) // a check is now running
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}) // fails if a goroutine is left
}

func TestStateFollowsCalls(t *testing.T) {
	b := &backend{check: usable}
	s, err := Open(t.Context(), b, Options{Log: quiet()})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for _, c := range []struct {
		err  error
		want State
	}{
		{lock.ErrUnavailable, Unreachable},
		{context.Canceled, Unreachable}, // cancellation does not change the state
		{nil, Reachable},
		{context.Canceled, Reachable},
	} {
		b.err = c.err
		if _, err := s.Read(t.Context(), nil); !errors.Is(err, c.err) || s.State() != c.want {
			t.Errorf("%v: error %v, state %v", c.err, err, s.State())
		}
	}
}

// A connectingBackend implements lock.ConnectNotifier.
type connectingBackend struct {
	*backend
	connected func()
}

func (c *connectingBackend) OnConnect(reported func()) { c.connected = reported }

var (
	begin = lock.Change{Seen: true, Next: lock.Record{Version: lock.NewVersion(), State: lock.StateRunning}}
	renew = lock.Change{Expect: begin.Next.Version, Next: lock.Record{Version: lock.NewVersion(), State: lock.StateRunning}}
)

// withCheckedStore calls f with a store that passed its check a minute ago.
func withCheckedStore(t *testing.T, f func(t *testing.T, s *Store, b *connectingBackend)) {
	synctest.Test(t, func(t *testing.T) {
		b := &connectingBackend{backend: &backend{check: usable}}
		s, err := Open(t.Context(), b, Options{Log: quiet()})
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		f(t, s, b)
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
}

// A store may have unsafe settings when it returns from an outage, so it must be checked
// again before new events are claimed.
func TestUnusableAfterOutage(t *testing.T) {
	t.Run("the first begin after an outage waits for a check", func(t *testing.T) {
		withCheckedStore(t, func(t *testing.T, s *Store, b *connectingBackend) {
			b.err = fmt.Errorf("dial: %w", lock.ErrUnavailable)
			if _, err := s.Apply(t.Context(), []lock.Change{begin}); !errors.Is(err, lock.ErrUnavailable) {
				t.Errorf("Apply during the outage returned %v, want ErrUnavailable", err)
			}
			b.err, b.wrote = nil, nil
			b.become(func(context.Context) ([]lock.Weakness, error) {
				time.Sleep(time.Second)
				return []lock.Weakness{{Name: "persistence"}}, nil
			})
			results, err := s.Apply(t.Context(), []lock.Change{begin, renew})
			if err != nil {
				t.Fatal(err)
			}
			if !errors.Is(results[0].Err, lock.ErrUnusable) {
				t.Errorf("the begin's error = %v, want ErrUnusable", results[0].Err)
			}
			if !results[1].Applied(renew) {
				t.Errorf("the renewal was not applied: %+v", results[1])
			}
			if len(b.wrote) != 1 {
				t.Errorf("%d changes reached the backend, want 1", len(b.wrote))
			}
			if s.Usable() {
				t.Error("Usable() = true, want false")
			}
			b.become(usable)
			time.Sleep(2 * minCheckInterval)
			if results, err := s.Apply(t.Context(), []lock.Change{begin}); err != nil || !results[0].Applied(begin) {
				t.Errorf("Apply after the repair = %+v, %v; want the begin applied", results, err)
			}
		})
	})
	t.Run("new claims fail while the check hangs", func(t *testing.T) {
		withCheckedStore(t, func(t *testing.T, s *Store, b *connectingBackend) {
			b.err = fmt.Errorf("dial: %w", lock.ErrUnavailable)
			_, _ = s.Read(t.Context(), nil)
			b.err, b.wrote = nil, nil
			b.become(hangs)
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			if _, err := s.Apply(ctx, []lock.Change{begin}); !errors.Is(err, lock.ErrUnavailable) || len(b.wrote) != 0 {
				t.Errorf("%v, %d written", err, len(b.wrote))
			}
			if results, err := s.Apply(t.Context(), []lock.Change{renew}); err != nil || !results[0].Applied(renew) {
				t.Errorf("renewal was not applied: %+v, %v", results, err)
			}
		})
	})
	t.Run("claims that arrive during the check also wait", func(t *testing.T) {
		withCheckedStore(t, func(t *testing.T, s *Store, b *connectingBackend) {
			b.err = fmt.Errorf("dial: %w", lock.ErrUnavailable)
			_, _ = s.Read(t.Context(), nil)
			b.err, b.wrote = nil, nil
			b.become(hangs)
			for range 2 { // the first call starts the check and times out
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				if _, err := s.Apply(ctx, []lock.Change{begin}); !errors.Is(err, lock.ErrUnavailable) || len(b.wrote) != 0 {
					t.Errorf("%v, %d written", err, len(b.wrote))
				}
				cancel()
			}
		})
	})
}

func TestReadAfterOutageTriggersCheck(t *testing.T) {
	t.Run("the first successful read triggers a check", func(t *testing.T) {
		withCheckedStore(t, func(t *testing.T, s *Store, b *connectingBackend) {
			b.err = fmt.Errorf("dial: %w", lock.ErrUnavailable)
			_, _ = s.Read(t.Context(), nil)
			b.err = nil
			b.become(weak("eviction"))
			_, _ = s.Read(t.Context(), nil)
			time.Sleep(2 * minCheckInterval)
			if s.Usable() {
				t.Error("the unsafe store is still reported as usable")
			}
		})
	})
}

// A store's settings can become unsafe without an outage, so other signs, such as a new
// connection, must also trigger a check.
func TestCheckTriggers(t *testing.T) {
	t.Run("a new connection triggers a check", func(t *testing.T) {
		withCheckedStore(t, func(t *testing.T, s *Store, b *connectingBackend) {
			b.become(weak("eviction"))
			b.connected()
			time.Sleep(2 * minCheckInterval)
			if s.Usable() {
				t.Error("the unsafe store is still reported as usable")
			}
		})
	})
	t.Run("ErrUnusable triggers a check", func(t *testing.T) {
		withCheckedStore(t, func(t *testing.T, s *Store, b *connectingBackend) {
			b.err = fmt.Errorf("no table: %w", lock.ErrUnusable)
			b.become(func(context.Context) ([]lock.Weakness, error) {
				return nil, fmt.Errorf("no table: %w", lock.ErrUnusable)
			})
			_, _ = s.Read(t.Context(), nil)
			time.Sleep(2 * minCheckInterval)
			if s.Usable() {
				t.Error("the broken store is still reported as usable")
			}
		})
	})
	t.Run("checks for new connections are rate limited", func(t *testing.T) {
		withCheckedStore(t, func(t *testing.T, s *Store, b *connectingBackend) {
			var requested atomic.Int64
			b.become(func(context.Context) ([]lock.Weakness, error) { requested.Add(1); return nil, nil })
			for range 1000 {
				b.connected()
				time.Sleep(10 * time.Millisecond)
			}
			if requested.Load() > 12 {
				t.Errorf("got %d checks in ten seconds, want at most 12", requested.Load())
			}
		})
	})
}
