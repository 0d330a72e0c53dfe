package storetest

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"oncegate/lock"
)

var lifetimeCases = []testCase{
	{"records survive reopening the store", func(f *fixture) {
		var want []lock.Record
		for i := range 20 {
			r := f.applied(begin(fmt.Sprint("e", i)))
			if i%2 == 0 {
				r = f.applied(done(r, "x"))
			}
			want = append(want, r)
		}
		first := f.f.Open(f.TB)
		if err := first.Close(); err != nil {
			f.Fatal(err)
		}
		again := f.another()
		for _, r := range want {
			f.same(again.read(r.Key), r)
		}
	}},
	{"a call with a canceled context changes nothing", func(f *fixture) {
		ctx, cancel := context.WithCancel(f.Context())
		cancel()
		if _, err := f.s.Apply(ctx, []lock.Change{begin("e")}); !errors.Is(err, lock.ErrUnavailable) {
			f.Errorf("apply: %v", err)
		}
		if _, err := f.s.Read(ctx, []lock.Key{key("e")}); !errors.Is(err, lock.ErrUnavailable) {
			f.Errorf("read: %v", err)
		}
		f.same(f.read(key("e")), lock.Record{})
	}},
	{"the store keeps working after calls time out", func(f *fixture) {
		var wg sync.WaitGroup
		for i := range 4 {
			wg.Go(func() {
				for j := range 25 {
					f.beginWithTimeout(fmt.Sprint(i, "-", j), time.Duration(j)*30*time.Microsecond)
				}
			})
		}
		wg.Wait()
		for i := range 50 {
			r := f.applied(begin(fmt.Sprint("after", i)))
			f.applied(done(r, "x"))
		}
	}},
	{"Close waits for running calls and rejects later ones", func(f *fixture) {
		s := f.f.Open(f.TB)
		changes := make([]lock.Change, 20)
		results := make([]lock.Result, len(changes))
		var wg sync.WaitGroup
		for i := range changes {
			changes[i] = begin(fmt.Sprint("e", i))
			wg.Go(func() { results[i] = trySend(&fixture{TB: f.TB, s: s}, changes[i]) })
		}
		if err := s.Close(); err != nil {
			f.Fatal(err)
		}
		wg.Wait()
		for i, r := range results {
			current := f.read(changes[i].Next.Key)
			switch {
			case r.Err == nil && current.Version != changes[i].Next.Version:
				f.Fatal("an applied change was lost")
			case r.Err != nil && !errors.Is(r.Err, lock.ErrUnavailable):
				f.Fatalf("call during Close returned %v, want ErrUnavailable", r.Err)
			}
		}
		if r := trySend(&fixture{TB: f.TB, s: s}, begin("late")); !errors.Is(r.Err, lock.ErrUnavailable) {
			f.Fatalf("apply after close: %v", r.Err)
		}
		if _, err := s.Read(f.Context(), []lock.Key{key("late")}); !errors.Is(err, lock.ErrUnavailable) {
			f.Fatalf("read after close: %v", err)
		}
		if err := s.Close(); err != nil {
			f.Fatalf("second close: %v", err)
		}
	}},
}

// beginWithTimeout begins an event with a very short timeout. It checks that the call
// succeeds or returns ErrUnavailable, and that the change can be resent.
func (f *fixture) beginWithTimeout(text string, after time.Duration) {
	ctx, cancel := context.WithTimeout(f.Context(), after)
	defer cancel()
	c := begin(text)
	results, err := f.s.Apply(ctx, []lock.Change{c})
	if err != nil && !errors.Is(err, lock.ErrUnavailable) {
		f.Errorf("Apply returned %v after a timeout, want ErrUnavailable", err)
	}
	if err == nil && results[0].Err == nil && !results[0].Applied(c) {
		f.Errorf("begin of %q was not applied: %s", text, brief(results[0].Current))
	}
	if _, err := f.s.Read(ctx, []lock.Key{c.Next.Key}); err != nil && !errors.Is(err, lock.ErrUnavailable) {
		f.Errorf("Read returned %v after a timeout, want ErrUnavailable", err)
	}
	if r := trySend(f, c); r.Err != nil || !r.Applied(c) {
		f.Errorf("resent change was not applied: %s, %v", brief(r.Current), r.Err)
	}
}
