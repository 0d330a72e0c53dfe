package server

import (
	"math"
	"testing"
)

func TestAffordableConnections(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct {
		memory, inFlight int64
		want             int
		fits             bool
	}{
		{math.MaxInt64, 64 * mib, 10000, true},
		{8192 * mib, 64 * mib, 10000, true},
		{230 * mib, 64 * mib, (230 - 96 - 32) * mib / (connectionMemory + socketMemory), true},
		{128 * mib, 64 * mib, 64, false},
		{16 * mib, 64 * mib, 64, false},
	} {
		if n, fits := affordableConnections(10000, c.memory, c.inFlight); n != c.want || fits != c.fits {
			t.Errorf("%d MiB of memory, %d MiB in flight: got %d connections, fits = %v", c.memory/mib, c.inFlight/mib, n, fits)
		}
	}
}
