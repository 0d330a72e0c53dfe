package deadline

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestShared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s Shared
		first := s.After(t.Context(), time.Second)
		time.Sleep(time.Millisecond)
		if s.After(t.Context(), time.Second) != first {
			t.Error("within a thousandth of the timeout there is another context")
		}
		time.Sleep(time.Nanosecond)
		for _, timeout := range []time.Duration{time.Second, time.Minute} {
			start := time.Now()
			if <-s.After(t.Context(), timeout).Done(); time.Since(start) != timeout {
				t.Errorf("%v was over after %v", timeout, time.Since(start))
			}
		}
		ended, end := context.WithCancel(t.Context())
		end()
		if s.After(ended, time.Hour).Err() == nil || s.After(t.Context(), time.Hour).Err() != nil {
			t.Error("a context does not follow the parent that it was asked for")
		}
	})
}
