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

	"oncegate/internal/testenv"
)

// A benchmark is one row of the results table: a workload and the processes whose CPU time
// it measures.
type benchmark struct {
	name         string
	workload     workload
	proxy, store *testenv.Process // may be nil
	gate         *gate            // set if the proxy is oncegate

	sample    // all rounds combined
	rounds    []sample
	cpu       [4]time.Duration // of proxy, store, app and client
	mallocs   int
	disturbed int // rounds in which unrelated processes or the hypervisor used over 10% of a core
}

// measure runs the workload for d and records the result as one round. It waits briefly
// before it reads the CPU times, so that they include background work such as writing the
// delivery log.
func (c *benchmark) measure(t *testing.T, d time.Duration, app *testenv.Process) {
	mallocs := func() int {
		if c.gate == nil {
			return 0
		}
		return c.gate.metric(t, "go_memstats_mallocs_total")
	}
	c.mallocs -= mallocs()
	before, stolenBefore, start := processes(t), stolen(t), time.Now()
	s := c.workload(t, d)
	if c.store != nil || c.gate != nil {
		time.Sleep(d / 4)
	}
	after := processes(t)
	c.mallocs += mallocs()
	c.rounds = append(c.rounds, s)
	c.took, c.delays = c.took+s.took, append(c.delays, s.delays...)
	for i, p := range []*testenv.Process{c.proxy, c.store, app} {
		if p != nil {
			c.cpu[i] += after.family(p.Pid()) - before.family(p.Pid())
		}
	}
	self := os.Getpid()
	c.cpu[3] += after[self].cpu - before[self].cpu
	others := after.family(1) - before.family(1) - after.family(self) + before.family(self)
	if others+stolen(t)-stolenBefore > time.Since(start)/10 {
		c.disturbed++
	}
}

// median computes value for each round of the benchmark and returns the median. Performance
// goals are checked against this median, so that a disk stall in one round cannot dominate
// the p99.
func (c *benchmark) median(value func(*sample) float64) float64 {
	all := make([]float64, len(c.rounds))
	for i := range all {
		all[i] = value(&c.rounds[i])
	}
	slices.Sort(all)
	return (all[(len(all)-1)/2] + all[len(all)/2]) / 2
}

func (c *benchmark) rate() float64 { return c.median((*sample).rate) }

func (c *benchmark) p(q float64) float64 { return c.median(func(s *sample) float64 { return s.p(q) }) }

const benchmarkHeading = `| | requests/s | p50 µs | p99 µs | p99.9 µs | CPU µs: proxy | store | app | client | allocations | disturbed rounds |
|---|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|
`

func (c *benchmark) String() string {
	n, all := len(c.delays), &c.sample
	text := fmt.Sprintf("| %s | %.0f | %.0f | %.0f | %.0f |", c.name, all.rate(), all.p(0.5), all.p(0.99), all.p(0.999))
	for _, cpu := range c.cpu {
		text += fmt.Sprintf(" %d |", cpu.Microseconds()/int64(n))
	}
	return strings.ReplaceAll(text+fmt.Sprintf(" %d | %d |", c.mallocs/n, c.disturbed), " 0 ", " ")
}

// p returns a latency quantile in microseconds.
func (s *sample) p(q float64) float64 { return float64(quantile(s.delays, q)) / 1e3 }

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
		all[pid] = process{field(4), time.Duration(field(14)+field(15)+field(16)+field(17)) * 10 * time.Millisecond}
	}
	return all
}

// stolen returns the total CPU time that the hypervisor has withheld from this machine; see
// proc_stat(5).
func stolen(t *testing.T) time.Duration {
	var other, steal int64 // in hundredths of a second
	stat, err := os.ReadFile("/proc/stat")
	if err == nil {
		_, err = fmt.Sscanf(string(stat), "cpu %d %d %d %d %d %d %d %d", &other, &other, &other, &other, &other, &other, &other, &steal)
	}
	if err != nil {
		t.Fatal(err)
	}
	return time.Duration(steal) * 10 * time.Millisecond
}

// family returns the CPU time of a process and its descendants.
func (all processTable) family(pid int) time.Duration {
	sum := all[pid].cpu
	for child, p := range all {
		if p.parent == pid {
			sum += all.family(child)
		}
	}
	return sum
}
