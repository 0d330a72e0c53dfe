//go:build integration

package bench

import (
	"bufio"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// metric returns the value of one series, or the sum of all series if given only a metric
// name.
func (g *gate) metric(t *testing.T, series string) int {
	t.Helper()
	resp, err := http.Get(g.Health + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	lines := bufio.NewScanner(resp.Body)
	lines.Buffer(nil, 1<<20)
	sum, found := 0.0, false
	for lines.Scan() {
		if line := lines.Text(); strings.HasPrefix(line, series+" ") || strings.HasPrefix(line, series+"{") {
			n, err := strconv.ParseFloat(line[strings.LastIndexByte(line, ' ')+1:], 64)
			if err != nil {
				t.Fatal(err)
			}
			sum, found = sum+n, true
		}
	}
	if !found {
		t.Fatalf("there is no %s", series)
	}
	return int(sum)
}

// memory returns the process's peak resident memory in bytes.
func (g *gate) memory(t *testing.T) int { return g.status(t, "VmHWM") }

// status returns a size field of proc_pid_status(5) in bytes.
func (g *gate) status(t *testing.T, field string) int {
	t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", g.Pid()))
	if err != nil {
		t.Fatal(err)
	}
	m := regexp.MustCompile(field + `:\s+(\d+) kB`).FindSubmatch(status)
	if m == nil {
		t.Fatalf("no %s: %s", field, status)
	}
	kib, err := strconv.Atoi(string(m[1]))
	if err != nil {
		t.Fatal(err)
	}
	return kib << 10
}
