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

// A backend answers Check as a test says, and counts what reaches it.
type backend struct {
	lock.Catalog // of which the inbox's part is not called

	mu    sync.Mutex
	check func(ctx context.Context) ([]lock.Weakness, error)
	reads int
	wrote []lock.Change
	err   error // of calls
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
		results[i].Standing = batch[i].Next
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

func fit(context.Context) ([]lock.Weakness, error) { return nil, nil }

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
	unfit := fmt.Errorf("no table: %w", lock.ErrUnfit)
	for _, c := range []struct {
		name   string
		check  func(context.Context) ([]lock.Weakness, error)
		accept []string
		err    error
		fit    bool
		state  State
	}{
		{name: "fit", check: fit, fit: true, state: Reachable},
		{name: "out of reach is no error", check: out, state: Unreachable},
		{name: "no answer is no error", check: hangs, state: Unreachable},
		{name: "unfit", check: func(context.Context) ([]lock.Weakness, error) { return nil, unfit }, err: unfit},
		{name: "weak", check: weak("eviction"), err: lock.ErrUnfit},
		{name: "accepted by name", check: weak("eviction"), accept: []string{"eviction"}, fit: true, state: Reachable},
		{name: "one of two accepted", check: weak("eviction", "fsync"), accept: []string{"eviction"}, err: lock.ErrUnfit},
		{name: "could not be asked", fit: true, state: Reachable, check: func(context.Context) ([]lock.Weakness, error) {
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
				if s.Fit() != c.fit || s.State() != c.state {
					t.Errorf("fit %v, state %v", s.Fit(), s.State())
				}
				_, err = s.Read(t.Context(), nil)
				if c.fit != (err == nil) || !c.fit && !errors.Is(err, lock.ErrUnavailable) || (b.reads == 1) != c.fit {
					t.Errorf("read: %v, the backend was asked %d times", err, b.reads)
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
			t.Errorf("U09 one that can't be opened: %v", err)
		}
		s, err := Open(t.Context(), &backend{check: slow}, o)
		if err != nil {
			t.Fatalf("U09 a slow disk ends the start: %v", err)
		}
		s.Close()
	})
}

func TestWeakErrorSaysWhatToDo(t *testing.T) {
	_, err := Open(t.Context(), &backend{check: weak("eviction", "fsync")}, Options{Log: quiet()})
	want := "the store would not keep what it promises; " +
		"eviction: change eviction (or accept it: store.accept_weak: [eviction]); " +
		"fsync: change fsync (or accept it: store.accept_weak: [fsync])"
	if err == nil || err.Error() != want {
		t.Errorf("got  %v\nwant %s", err, want)
	}
}

// A store that comes late is used from when it was found fit, and not before.
func TestComesLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &backend{check: out}
		s, err := Open(t.Context(), b, Options{Log: quiet()})
		if err != nil {
			t.Fatal(err)
		}
		watched := make(chan error, 1)
		watching, stop := context.WithCancel(t.Context())
		go func() { watched <- s.Watch(watching, func(lock.Digest) {}) }()

		time.Sleep(time.Minute)
		if s.Fit() || s.State() != Unreachable {
			t.Error("used while it is out")
		}
		b.become(weak("eviction"))
		time.Sleep(time.Minute)
		if s.Fit() {
			t.Error("used while it is unfit")
		}
		b.become(fit)
		time.Sleep(mostPause)
		synctest.Wait()
		if _, err := s.Read(t.Context(), nil); err != nil || s.State() != Reachable {
			t.Errorf("not used: %v, state %v", err, s.State())
		}
		stop()
		if err := <-watched; !errors.Is(err, context.Canceled) {
			t.Errorf("watch: %v", err)
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
}

// Making tables may take longer than a delivery can wait for the store.
func TestSlowExaminationIsLetFinish(t *testing.T) {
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
		if took := time.Since(began); took != 2*time.Second || s.Fit() {
			t.Errorf("the start waited %v, fit %v", took, s.Fit())
		}
		time.Sleep(firstPause + 20*time.Second)
		synctest.Wait()
		if !s.Fit() {
			t.Error("never found fit")
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
}

// B62: a setting is changed while oncegate runs. Within ten minutes nothing new is
// claimed; what was begun is settled; and when it is put right all goes on.
func TestBecomesUnfit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &backend{check: fit}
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
			if refused := results[0].Err; refused != nil && !errors.Is(refused, lock.ErrUnfit) {
				t.Errorf("refused with %v", refused)
			}
			return results[0].Applied(begin), results[1].Applied(renew)
		}
		changesTo := func(check func(context.Context) ([]lock.Weakness, error), wait time.Duration, wantFit bool) {
			t.Helper()
			b.become(check)
			time.Sleep(wait)
			synctest.Wait()
			one, two := applied()
			if s.Fit() != wantFit || one != wantFit || !two || len(b.wrote) == 2 != wantFit {
				t.Errorf("fit %v; begun %v, renewed %v", s.Fit(), one, two)
			}
			if _, err := s.Read(t.Context(), nil); err != nil {
				t.Errorf("read: %v", err)
			}
		}
		changesTo(fit, lookEvery, true)
		changesTo(weak("eviction"), lookEvery, false)
		changesTo(out, lookAgain, false) // nobody says that it was put right
		changesTo(fit, lookAgain, true)
		changesTo(out, lookEvery, true)
		changesTo(weak("eviction"), lookAgain, false) // another server came
		if _, err := s.Apply(t.Context(), []lock.Change{begin}); err != nil || len(b.wrote) != 1 {
			t.Errorf("a begin alone: %v, %d written", err, len(b.wrote))
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
}

// A store whose disk is full is read and examined as ever.
func TestTakesNoWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &backend{check: fit}
		s, err := Open(t.Context(), b, Options{Log: quiet()})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		for _, c := range []struct {
			write error
			up    bool
		}{{lock.ErrUnavailable, false}, {nil, true}, {lock.ErrUnfit, false}, {nil, true}, {lock.ErrTooLarge, true}} {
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

// What can't be asked is said once, until it changes, and counted all the time.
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
		stated := func(unknown, lines int) {
			t.Helper()
			time.Sleep(3 * lookEvery)
			synctest.Wait()
			if n := strings.Count(log.String(), "could not be asked"); s.Unknown() != unknown || n != lines {
				t.Errorf("%d unknown, said %d times", s.Unknown(), n)
			}
		}
		stated(1, 1)
		b.become(requested("fsync", "persistence"))
		stated(2, 3)
		b.become(fit)
		stated(0, 3)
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
		time.Sleep(firstPause + time.Second) // an examination is under way
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}) // fails if a goroutine is left
}

func TestStateFollowsCalls(t *testing.T) {
	b := &backend{check: fit}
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
		{context.Canceled, Unreachable}, // a caller that went away says nothing
		{nil, Reachable},
		{context.Canceled, Reachable},
	} {
		b.err = c.err
		if _, err := s.Read(t.Context(), nil); !errors.Is(err, c.err) || s.State() != c.want {
			t.Errorf("%v: error %v, state %v", c.err, err, s.State())
		}
	}
}

// A connectingBackend tells of its connections.
type connectingBackend struct {
	*backend
	connected func()
}

func (c *connectingBackend) OnConnect(reported func()) { c.connected = reported }

var (
	begin = lock.Change{Seen: true, Next: lock.Record{Version: lock.NewVersion(), State: lock.StateRunning}}
	renew = lock.Change{Expect: begin.Next.Version, Next: lock.Record{Version: lock.NewVersion(), State: lock.StateRunning}}
)

// returns calls f with a store that was found fit a minute ago.
func returns(t *testing.T, f func(t *testing.T, s *Store, b *connectingBackend)) {
	synctest.Test(t, func(t *testing.T) {
		b := &connectingBackend{backend: &backend{check: fit}}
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

// C11: a store that was fit goes away, and what comes back is not.
func TestReturnsUnfit(t *testing.T) {
	t.Run("C11 the first begin after an outage waits for the examination", func(t *testing.T) {
		returns(t, func(t *testing.T, s *Store, b *connectingBackend) {
			b.err = fmt.Errorf("dial: %w", lock.ErrUnavailable)
			if _, err := s.Apply(t.Context(), []lock.Change{begin}); !errors.Is(err, lock.ErrUnavailable) {
				t.Errorf("while it is out: %v", err)
			}
			b.err, b.wrote = nil, nil
			b.become(func(context.Context) ([]lock.Weakness, error) {
				time.Sleep(time.Second)
				return []lock.Weakness{{Name: "persistence"}}, nil
			})
			results, err := s.Apply(t.Context(), []lock.Change{begin, renew})
			if err != nil || !errors.Is(results[0].Err, lock.ErrUnfit) || !results[1].Applied(renew) || len(b.wrote) != 1 || s.Fit() {
				t.Errorf("%+v, %v; %d written", results, err, len(b.wrote))
			}
			b.become(fit) // within moments it is used again
			time.Sleep(2 * lookSoon)
			if results, err := s.Apply(t.Context(), []lock.Change{begin}); err != nil || !results[0].Applied(begin) {
				t.Errorf("%+v, %v", results, err)
			}
		})
	})
	t.Run("C11 nothing is claimed while it can't be examined after an outage", func(t *testing.T) {
		returns(t, func(t *testing.T, s *Store, b *connectingBackend) {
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
				t.Errorf("what was begun: %+v, %v", results, err)
			}
		})
	})
	t.Run("C11 nor by those who come during the examination", func(t *testing.T) {
		returns(t, func(t *testing.T, s *Store, b *connectingBackend) {
			b.err = fmt.Errorf("dial: %w", lock.ErrUnavailable)
			_, _ = s.Read(t.Context(), nil)
			b.err, b.wrote = nil, nil
			b.become(hangs)
			for range 2 { // the first has begun it, and gone
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				if _, err := s.Apply(ctx, []lock.Change{begin}); !errors.Is(err, lock.ErrUnavailable) || len(b.wrote) != 0 {
					t.Errorf("%v, %d written", err, len(b.wrote))
				}
				cancel()
			}
		})
	})
}

func TestReturnsUnfitToAReader(t *testing.T) {
	t.Run("C11 a read that is answered again is enough of a reason", func(t *testing.T) {
		returns(t, func(t *testing.T, s *Store, b *connectingBackend) {
			b.err = fmt.Errorf("dial: %w", lock.ErrUnavailable)
			_, _ = s.Read(t.Context(), nil)
			b.err = nil
			b.become(weak("eviction"))
			_, _ = s.Read(t.Context(), nil)
			time.Sleep(2 * lookSoon)
			if s.Fit() {
				t.Error("it is not known yet")
			}
		})
	})
}

// The same without an outage that was noticed.
func TestFoundUnfit(t *testing.T) {
	t.Run("C11 a new connection, without any outage", func(t *testing.T) {
		returns(t, func(t *testing.T, s *Store, b *connectingBackend) {
			b.become(weak("eviction"))
			b.connected()
			time.Sleep(2 * lookSoon)
			if s.Fit() {
				t.Error("it is not known yet")
			}
		})
	})
	t.Run("C12 a call that says so", func(t *testing.T) {
		returns(t, func(t *testing.T, s *Store, b *connectingBackend) {
			b.err = fmt.Errorf("no table: %w", lock.ErrUnfit)
			b.become(func(context.Context) ([]lock.Weakness, error) { return nil, fmt.Errorf("no table: %w", lock.ErrUnfit) })
			_, _ = s.Read(t.Context(), nil)
			time.Sleep(2 * lookSoon)
			if s.Fit() {
				t.Error("it is not known yet")
			}
		})
	})
	t.Run("C11 however many connections are made, it is not asked all the time", func(t *testing.T) {
		returns(t, func(t *testing.T, s *Store, b *connectingBackend) {
			var requested atomic.Int64
			b.become(func(context.Context) ([]lock.Weakness, error) { requested.Add(1); return nil, nil })
			for range 1000 {
				b.connected()
				time.Sleep(10 * time.Millisecond)
			}
			if requested.Load() > 12 {
				t.Errorf("asked %d times in ten seconds", requested.Load())
			}
		})
	})
}
