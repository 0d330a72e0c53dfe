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

// A cell is one line of the table: a workload, and whose processor time it takes.
type cell struct {
	name         string
	workload     workload
	proxy, store *testenv.Process // nil: there is none
	gate         *gate            // where the proxy is oncegate

	sample    // of all rounds
	rounds    []sample
	cpu       [4]time.Duration // of proxy, store, app and client
	mallocs   int
	disturbed int // rounds in which others had more than a tenth of a core, here or on the host
}

// measure adds a round. What is left for later, such as evidence, is waited for and counts
// as processor time.
func (c *cell) measure(t *testing.T, d time.Duration, app *testenv.Process) {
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

// median is that of a figure over the rounds. Goals are held to it: a shared disk stalls for a
// tenth of a second now and then, which alone would decide a p99. What oncegate does each second
// is in every round; what is rarer shows in the cell's line, which is of all requests.
func (c *cell) median(figure func(*sample) float64) float64 {
	all := make([]float64, len(c.rounds))
	for i := range all {
		all[i] = figure(&c.rounds[i])
	}
	slices.Sort(all)
	return (all[(len(all)-1)/2] + all[len(all)/2]) / 2
}

func (c *cell) rate() float64 { return c.median((*sample).rate) }

func (c *cell) p(q float64) float64 { return c.median(func(s *sample) float64 { return s.p(q) }) }

const cellHeading = `| | requests/s | p50 µs | p99 µs | p99.9 µs | CPU µs: proxy | store | app | client | allocations | disturbed rounds |
|---|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|
`

func (c *cell) String() string {
	n, all := len(c.delays), &c.sample
	text := fmt.Sprintf("| %s | %.0f | %.0f | %.0f | %.0f |", c.name, all.rate(), all.p(0.5), all.p(0.99), all.p(0.999))
	for _, cpu := range c.cpu {
		text += fmt.Sprintf(" %d |", cpu.Microseconds()/int64(n))
	}
	return strings.ReplaceAll(text+fmt.Sprintf(" %d | %d |", c.mallocs/n, c.disturbed), " 0 ", " ")
}

// p is a quantile of the delays, in microseconds.
func (s *sample) p(q float64) float64 { return float64(quantile(s.delays, q)) / 1e3 }

// A processTable says of each process, by its number, how much processor time it has had,
// with those of its children that have ended.
type processTable map[int]process

type process struct {
	parent int
	cpu    time.Duration
}

// processes reads /proc/PID/stat of all; see proc_pid_stat(5).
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
			continue // it has ended
		}
		field := func(i int) int { n, _ := strconv.Atoi(fields[i-3]); return n }
		pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(file)))
		all[pid] = process{field(4), time.Duration(field(14)+field(15)+field(16)+field(17)) * 10 * time.Millisecond}
	}
	return all
}

// stolen is for how long the host of a virtual machine has kept its processors waiting, all
// together; see proc_stat(5).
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

// family is the processor time of a process and all its descendants.
func (all processTable) family(pid int) time.Duration {
	sum := all[pid].cpu
	for child, p := range all {
		if p.parent == pid {
			sum += all.family(child)
		}
	}
	return sum
}
