package main

import (
	"math"
	"testing"
)

func TestFitting(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct {
		memory, inFlight int64
		want             int
		fits             bool
	}{
		{math.MaxInt64, 64 * mib, 10000, true},
		{8192 * mib, 64 * mib, 10000, true},
		{230 * mib, 64 * mib, (230 - 96 - 32) * mib / (connectionRoom + socketRoom), true},
		{128 * mib, 64 * mib, 64, false},
		{16 * mib, 64 * mib, 64, false},
	} {
		if n, fits := fitting(10000, c.memory, c.inFlight); n != c.want || fits != c.fits {
			t.Errorf("%d MiB, %d MiB in flight: %d, %v", c.memory/mib, c.inFlight/mib, n, fits)
		}
	}
}

func TestHeadroom(t *testing.T) {
	for live := uint64(4 << 20); live < 1<<30; live += live / 3 {
		if garbage := live * gcPercent(live) / 100; garbage > max(live, headroom) || garbage < headroom/2 {
			t.Errorf("S02 beside %d MiB there may be %d MiB of garbage", live>>20, garbage>>20)
		}
		percent, grown := gcPercent(live), live+headroom
		if goal := min(grown+grown*percent/100, uint64(limitAt(percent, math.MaxInt64, 0))); goal > max(2*grown, 128<<20) {
			t.Errorf("S02 a heap of %d MiB that has grown to %d is next collected at %d", live>>20, grown>>20, goal>>20)
		}
		if limitAt(percent, 1<<30, overhead()) != 1<<30 {
			t.Errorf("at %d MiB the operator's limit is replaced", live>>20)
		}
	}
}
