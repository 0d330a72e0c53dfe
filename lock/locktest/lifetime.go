package locktest

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"oncegate/lock"
)

var lifetimeCases = []testCase{
	{"records survive reopening the store", func(p *fixture) {
		var want []lock.Record
		for i := range 20 {
			r := p.applied(begin(fmt.Sprint("e", i)))
			if i%2 == 0 {
				r = p.applied(done(r, "x"))
			}
			want = append(want, r)
		}
		first := p.f.Open(p.TB)
		if err := first.Close(); err != nil {
			p.Fatal(err)
		}
		again := p.another()
		for _, r := range want {
			p.same(again.read(r.Key), r)
		}
	}},
	{"a call with a canceled context changes nothing", func(p *fixture) {
		ctx, cancel := context.WithCancel(p.Context())
		cancel()
		if _, err := p.s.Apply(ctx, []lock.Change{begin("e")}); !errors.Is(err, lock.ErrUnavailable) {
			p.Errorf("apply: %v", err)
		}
		if _, err := p.s.Read(ctx, []lock.Key{key("e")}); !errors.Is(err, lock.ErrUnavailable) {
			p.Errorf("read: %v", err)
		}
		p.same(p.read(key("e")), lock.Record{})
	}},
	{"the store keeps working after calls time out", func(p *fixture) {
		var wg sync.WaitGroup
		for i := range 4 {
			wg.Go(func() {
				for j := range 25 {
					p.beginWithTimeout(fmt.Sprint(i, "-", j), time.Duration(j)*30*time.Microsecond)
				}
			})
		}
		wg.Wait()
		for i := range 50 {
			r := p.applied(begin(fmt.Sprint("after", i)))
			p.applied(done(r, "x"))
		}
	}},
	{"Close waits for running calls and rejects later ones", func(p *fixture) {
		s := p.f.Open(p.TB)
		changes := make([]lock.Change, 20)
		results := make([]lock.Result, len(changes))
		var wg sync.WaitGroup
		for i := range changes {
			changes[i] = begin(fmt.Sprint("e", i))
			wg.Go(func() { results[i] = trySend(&fixture{TB: p.TB, s: s}, changes[i]) })
		}
		if err := s.Close(); err != nil {
			p.Fatal(err)
		}
		wg.Wait()
		for i, r := range results {
			current := p.read(changes[i].Next.Key)
			switch {
			case r.Err == nil && current.Version != changes[i].Next.Version:
				p.Fatal("an applied change was lost")
			case r.Err != nil && !errors.Is(r.Err, lock.ErrUnavailable):
				p.Fatalf("call during Close returned %v, want ErrUnavailable", r.Err)
			}
		}
		if r := trySend(&fixture{TB: p.TB, s: s}, begin("late")); !errors.Is(r.Err, lock.ErrUnavailable) {
			p.Fatalf("apply after close: %v", r.Err)
		}
		if _, err := s.Read(p.Context(), []lock.Key{key("late")}); !errors.Is(err, lock.ErrUnavailable) {
			p.Fatalf("read after close: %v", err)
		}
		if err := s.Close(); err != nil {
			p.Fatalf("second close: %v", err)
		}
	}},
}

// beginWithTimeout begins an event with a very short timeout. It checks that the call
// succeeds or returns ErrUnavailable, and that the change can be resent.
func (p *fixture) beginWithTimeout(text string, after time.Duration) {
	ctx, cancel := context.WithTimeout(p.Context(), after)
	defer cancel()
	c := begin(text)
	results, err := p.s.Apply(ctx, []lock.Change{c})
	if err != nil && !errors.Is(err, lock.ErrUnavailable) {
		p.Errorf("Apply returned %v after a timeout, want ErrUnavailable", err)
	}
	if err == nil && results[0].Err == nil && !results[0].Applied(c) {
		p.Errorf("begin of %q was not applied: %s", text, brief(results[0].Current))
	}
	if _, err := p.s.Read(ctx, []lock.Key{c.Next.Key}); err != nil && !errors.Is(err, lock.ErrUnavailable) {
		p.Errorf("Read returned %v after a timeout, want ErrUnavailable", err)
	}
	if r := trySend(p, c); r.Err != nil || !r.Applied(c) {
		p.Errorf("resent change was not applied: %s, %v", brief(r.Current), r.Err)
	}
}
