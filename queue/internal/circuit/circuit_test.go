package circuit

import (
	"testing"
	"testing/synctest"
	"time"
)

var doubling = Exponential(time.Second, 5*time.Second)

func fail(b *Breaker[int], ids ...int) {
	for _, id := range ids {
		b.Failure(id, false, doubling)
	}
}

func wantDelay(t *testing.T, b *Breaker[int], want time.Duration) {
	t.Helper()
	if got := max(b.UntilProbe(), 0); got != want {
		t.Errorf("next probe in %v, want %v", got, want)
	}
}

func TestOpensAfterDifferentItemsFail(t *testing.T) {
	for _, c := range []struct {
		name string
		ids  []int
		open bool
	}{
		{"too few items", []int{1, 2, 3, 4}, false},
		{"enough items", []int{1, 2, 3, 4, 5}, true},
		{"more than enough items", []int{1, 2, 3, 4, 5, 6}, true},
		{"repeated items", []int{1, 2, 1, 2, 1, 2}, false},
		{"unidentified items", []int{0, 0, 0, 0, 0}, true},
	} {
		var b Breaker[int]
		fail(&b, c.ids...)
		if b.IsOpen() != c.open {
			t.Errorf("%s: open = %v, want %v", c.name, b.IsOpen(), c.open)
		}
	}
}

func TestSuccessResetsFailuresAndDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b Breaker[int]
		fail(&b, 1, 2, 3, 4, 5)
		b.Failure(6, true, doubling)
		b.Success()
		fail(&b, 1, 2, 3, 4)
		if b.IsOpen() {
			t.Error("failures from before the success still count")
		}
		wantDelay(t, &b, 0)
		fail(&b, 5)
		wantDelay(t, &b, time.Second)
	})
}

func TestOnlyFailedProbesExtendTheDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b Breaker[int]
		fail(&b, 1, 2, 3, 4, 5)
		if b.Failure(6, false, doubling) {
			t.Error("an attempt that began before the breaker opened scheduled a probe")
		}
		for _, seconds := range []int{1, 2, 4, 5, 5} {
			wantDelay(t, &b, time.Duration(seconds)*time.Second)
			if !b.Failure(1, true, doubling) {
				t.Error("a failed probe did not schedule the next one")
			}
		}
		b.Failure(1, true, Linear(time.Second, time.Minute))
		wantDelay(t, &b, 6*time.Second)
		b.Failure(1, true, Linear(time.Second, 3*time.Second))
		wantDelay(t, &b, 3*time.Second)
	})
}

func TestProbeAfterMovesOnlyTheNextProbe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b Breaker[int]
		b.ProbeAfter(time.Minute)
		wantDelay(t, &b, 0) // a closed breaker never delays
		fail(&b, 1, 2, 3, 4, 5)
		b.ProbeAfter(0)
		wantDelay(t, &b, 0)
		b.Failure(6, true, doubling)
		wantDelay(t, &b, 2*time.Second)
	})
}
