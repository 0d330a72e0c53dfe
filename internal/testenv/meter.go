package testenv

import (
	"os"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// Meter starts measuring the CPU time of this process and of the servers that it started.
// The returned function reports both per operation. CPU time is more stable than wall time
// on a busy machine.
func Meter(b *testing.B) (report func()) {
	before := cpuByProcess()
	return func() {
		sums := map[string]time.Duration{}
		for pid, used := range cpuByProcess() {
			unit := "server-µs/op"
			if pid == os.Getpid() {
				unit = "cpu-µs/op"
			}
			sums[unit] += used - before[pid]
		}
		for unit, sum := range sums {
			b.ReportMetric(float64(sum.Microseconds())/float64(b.N), unit)
		}
	}
}

func cpuByProcess() map[int]time.Duration {
	used := map[int]time.Duration{}
	for _, pid := range descendants(os.Getpid()) {
		var t unix.Timespec
		if unix.ClockGettime(int32(^pid<<3|2), &t) == nil { // the clock ID that clock_getcpuclockid(3) returns
			used[pid] = time.Duration(t.Nano())
		}
	}
	return used
}
