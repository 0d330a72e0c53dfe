package batcher_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/lock"
	"oncegate/lock/store/batcher"
)

// A panickingStore panics after a round trip that had the event "secret" in it.
type panickingStore struct{ slowStore }

func (s *panickingStore) Apply(ctx context.Context, batch []lock.Change) ([]lock.Result, error) {
	results, err := s.slowStore.Apply(ctx, batch)
	if slices.ContainsFunc(batch, func(c lock.Change) bool { return c.Next.Text == "secret" }) {
		panic("secret")
	}
	return results, err
}

func TestPanicFailsOneCall(t *testing.T) {
	for name, at := range map[string]int{"leading call": 0, "call in a shared round trip": 2} {
		runInFakeTime(t, name, func(t *testing.T, f *fixture) {
			g := batcher.New(&panickingStore{slowStore{Store: f.store, latency: time.Second}}, time.Minute)
			var all sync.WaitGroup
			for i := range 5 {
				all.Go(func() {
					if i != at {
						if _, err := g.Apply(t.Context(), []lock.Change{beginOf(fmt.Sprint(i))}); err != nil {
							t.Errorf("call %d: %v", i, err)
						}
						return
					}
					_, err := g.Apply(t.Context(), []lock.Change{beginOf("secret")})
					p, ok := errors.AsType[*batcher.PanicError](err)
					if !ok {
						t.Errorf("Apply = %v, want a PanicError", err)
						return
					}
					if !errors.Is(err, lock.ErrUnusable) {
						t.Errorf("Apply = %v, want ErrUnusable", err)
					}
					if !strings.Contains(p.Stack, "panickingStore") {
						t.Errorf("the stack does not name panickingStore:\n%s", p.Stack)
					}
					if report := err.Error() + p.Stack; strings.Contains(report, "secret") {
						t.Errorf("the error or its stack contains the secret:\n%s", report)
					}
				})
				synctest.Wait()
			}
			all.Wait()
			if _, err := g.Apply(t.Context(), []lock.Change{beginOf("later")}); err != nil {
				t.Errorf("after the panic: %v", err)
			}
		})
	}
}
