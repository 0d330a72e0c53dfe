//go:build integration

package bench

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"oncegate/internal/testenv"
)

// A benchmark is a workload and its results.
type benchmark struct {
	name     string
	workload workload
	proxy    *testenv.Process // the process whose CPU time is reported separately, or nil
	store    []*testenv.Process
	linger   time.Duration // the least time to wait for background work after a round
	rounds   []round
}

// A round is the result of running a workload once.
type round struct {
	sample
	proxyCPU, totalCPU time.Duration // the total includes all servers, but not this process
	storeCPU           time.Duration
}

// measure runs the workload for d and records the result as one round. It waits briefly
// before it reads the CPU times, so that the servers can finish their work.
func (b *benchmark) measure(t *testing.T, d time.Duration) {
	before := processes(t)
	r := round{sample: b.workload(t, d)}
	time.Sleep(max(d/10, b.linger))
	after := processes(t)
	self := os.Getpid()
	r.totalCPU = after.family(self) - before.family(self) - (after[self].cpu - before[self].cpu)
	if b.proxy != nil {
		r.proxyCPU = after.family(b.proxy.Pid()) - before.family(b.proxy.Pid())
	}
	for _, p := range b.store {
		r.storeCPU += after.family(p.Pid()) - before.family(p.Pid())
	}
	b.rounds = append(b.rounds, r)
}

// rate returns the number of requests per second.
func (b *benchmark) rate() series {
	return b.collect(func(r round) float64 { return r.rate() })
}

// latency returns the mean latency in milliseconds. A median would be misleading for a mix
// of new events and duplicates, because it would describe only one of the two kinds.
func (b *benchmark) latency() series {
	return b.perRequest(func(r round) (sum time.Duration) {
		for _, delay := range r.delays {
			sum += delay
		}
		return sum
	})
}

func (b *benchmark) proxyCPU() series {
	return b.perRequest(func(r round) time.Duration { return r.proxyCPU })
}

// gateCPU returns the CPU time of oncegate and its store.
func (b *benchmark) gateCPU() series {
	return b.perRequest(func(r round) time.Duration { return r.proxyCPU + r.storeCPU })
}

func (b *benchmark) totalCPU() series {
	return b.perRequest(func(r round) time.Duration { return r.totalCPU })
}

// perRequest converts the total of each round to milliseconds per request.
func (b *benchmark) perRequest(total func(round) time.Duration) series {
	return b.collect(func(r round) float64 { return 1000 * total(r).Seconds() / float64(len(r.delays)) })
}

func (b *benchmark) collect(value func(round) float64) (s series) {
	for _, r := range b.rounds {
		s = append(s, value(r))
	}
	return s
}

// A series has one value for each round. Two series are compared round by round, which
// cancels out slow changes in the speed of the machine.
type series []float64

func (s series) over(other series) series {
	ratios := slices.Clone(s)
	for i := range ratios {
		ratios[i] /= other[i]
	}
	return ratios
}

func (s series) minus(other series) series {
	differences := slices.Clone(s)
	for i := range differences {
		differences[i] -= other[i]
	}
	return differences
}

// quartiles returns the median and the range that contains the middle half of the values.
func (s series) quartiles() (low, median, high float64) {
	sorted, last := slices.Sorted(slices.Values(s)), len(s)-1
	return sorted[last/4], (sorted[last/2] + sorted[(last+1)/2]) / 2, sorted[last-last/4]
}

// format returns the median and half of the interquartile range, such as "0.95 ± 0.02".
func (s series) format(decimals int) string {
	low, median, high := s.quartiles()
	return fmt.Sprintf("%.*f ± %.*f", decimals, median, decimals, (high-low)/2)
}

// A processTable maps each process ID to its CPU time, including that of its exited
// children.
type processTable map[int]process

type process struct {
	parent int
	cpu    time.Duration
}

// processes reads /proc/PID/stat for every process; see proc_pid_stat(5).
func processes(t *testing.T) processTable {
	files, err := filepath.Glob("/proc/[0-9]*/stat")
	if err != nil {
		t.Fatal(err)
	}
	all := processTable{}
	for _, file := range files {
		stat, err := os.ReadFile(file)
		fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
		if err != nil || len(fields) < 15 {
			continue // the process has exited
		}
		field := func(i int) int { n, _ := strconv.Atoi(fields[i-3]); return n }
		pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(file)))
		children := time.Duration(field(16)+field(17)) * 10 * time.Millisecond
		all[pid] = process{parent: field(4), cpu: cpuTime(pid) + children}
	}
	return all
}

// cpuTime returns the CPU time of a process, or 0 if the process has exited. It reads the
// clock that clock_getcpuclockid(3) returns, because /proc rounds to 10 ms.
func cpuTime(pid int) time.Duration {
	var used unix.Timespec
	if err := unix.ClockGettime(int32(^pid<<3|2), &used); err != nil {
		return 0
	}
	return time.Duration(used.Nano())
}

// family returns the CPU time of a process and its descendants.
func (table processTable) family(pid int) time.Duration {
	sum := table[pid].cpu
	for child, p := range table {
		if p.parent == pid {
			sum += table.family(child)
		}
	}
	return sum
}
