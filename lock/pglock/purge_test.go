package pglock

import (
	"testing"
	"time"
)

func TestPauseAfterAPass(t *testing.T) {
	for _, c := range []struct {
		pass purge
		want time.Duration
	}{
		{purge{took: time.Millisecond}, 20 * time.Millisecond},
		{purge{took: 100 * time.Millisecond, kept: 10_000}, 100 * time.Second},
		{purge{took: 10 * time.Second, kept: 1_000_000}, 5 * time.Minute},
		{purge{took: time.Minute, kept: 10_000_000}, 20 * time.Minute},
	} {
		if got := c.pass.pause(); got != c.want {
			t.Errorf("%v after a pass of %v that left %d; want %v", got, c.pass.took, c.pass.kept, c.want)
		}
	}
}
