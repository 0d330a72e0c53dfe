package storekit

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestReady(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, tries := NewSetup(), 0
		failure := errors.New("not yet")
		work := func() error {
			time.Sleep(time.Second)
			tries++
			if tries == 1 {
				return failure
			}
			return nil
		}
		if err := s.Do(t.Context(), work); !errors.Is(err, failure) {
			t.Fatal(err)
		}
		var wg sync.WaitGroup
		for range 5 {
			wg.Go(func() {
				if err := s.Do(t.Context(), work); err != nil {
					t.Error(err)
				}
			})
		}
		synctest.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if err := s.Do(ctx, work); !errors.Is(err, context.DeadlineExceeded) {
			t.Error(err)
		}
		wg.Wait()
		if tries != 2 {
			t.Errorf("work ran %d times, want 2", tries)
		}
	})
}
