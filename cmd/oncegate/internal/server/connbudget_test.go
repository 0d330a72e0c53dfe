package server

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
