package deadline

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestShared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		parent, end := context.WithCancel(t.Context())
		s := New(parent, time.Second)
		first := s.Context()
		time.Sleep(10 * time.Millisecond)
		if s.Context() != first {
			t.Error("got a new context after only 1% of the timeout")
		}
		time.Sleep(time.Nanosecond)
		start := time.Now()
		<-s.Context().Done()
		if time.Since(start) != time.Second {
			t.Errorf("the context expired after %v, want 1s", time.Since(start))
		}
		last := s.Context()
		end()
		if last.Err() == nil {
			t.Error("a context outlives its parent")
		}
	})
}
