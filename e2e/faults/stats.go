package faults

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Stats summarizes one or more scenarios.
type Stats struct {
	Scenarios, Events, Deliveries, Runs, Effects int
	// Repeats counts the runs of events that had already taken effect. FailedEvents counts
	// the events with at least one run that did not return a complete 2xx.
	Repeats, FailedEvents int
	// Decisions counts the operator's decisions.
	Decisions int
	// Resends counts the operator's retries of one event that send its stored request, by situation.
	Resends    map[string]int
	Injected   map[string]int
	Violations int
}

func (sc *scenario) stats() *Stats {
	r := sc.record
	s := &Stats{Scenarios: 1, Events: len(r.Events), Deliveries: len(r.Deliveries), Runs: len(r.Runs), Injected: sc.injected, Decisions: sc.operator.decisions}
	s.Resends = sc.countResends()
	had, failed := map[string]bool{}, map[string]bool{}
	for _, run := range r.Runs {
		if had[run.Event] {
			s.Repeats++
		}
		if !run.Effect.IsZero() {
			s.Effects++
			had[run.Event] = true
		}
		if !run.behavior(r.Seed).Done() || run.Ended.IsZero() {
			failed[run.Event] = true
		}
	}
	s.FailedEvents = len(failed)
	return s
}

// Add adds o to s.
func (s *Stats) Add(o *Stats) {
	s.Scenarios += o.Scenarios
	s.Events += o.Events
	s.Deliveries += o.Deliveries
	s.Runs += o.Runs
	s.Effects += o.Effects
	s.Repeats += o.Repeats
	s.FailedEvents += o.FailedEvents
	s.Decisions += o.Decisions
	s.Violations += o.Violations
	s.Resends = addCounts(s.Resends, o.Resends)
	s.Injected = addCounts(s.Injected, o.Injected)
}

// addCounts adds counts to total, which may be nil, and returns the result.
func addCounts(total, counts map[string]int) map[string]int {
	if total == nil {
		total = map[string]int{}
	}
	for what, n := range counts {
		total[what] += n
	}
	return total
}

// A Cell is a combination of store and policy.
type Cell struct {
	Store  string
	Policy Policy
}

// Markdown formats the statistics as Markdown tables.
func Markdown(cells map[Cell]*Stats) string {
	var b strings.Builder
	total := &Stats{}
	row := func(store, policy string, s *Stats) {
		fmt.Fprintf(&b, "| %s | %s | %d | %d | %d | %d | %d | %d | %d | %d |\n",
			store, policy, s.Scenarios, s.Events, s.Deliveries, s.Runs, s.FailedEvents, s.Repeats, s.Decisions, s.Violations)
	}
	b.WriteString("| store | policy | scenarios | events | deliveries | runs | events with a failed run | runs " +
		"after an effect | operator decisions | violations |\n")
	b.WriteString("|---|---|---|---|---|---|---|---|---|---|\n")
	sorted := slices.SortedFunc(maps.Keys(cells), func(a, b Cell) int {
		return strings.Compare(a.Store+string(a.Policy), b.Store+string(b.Policy))
	})
	for _, c := range sorted {
		row(c.Store, string(c.Policy), cells[c])
		total.Add(cells[c])
	}
	row("all", "", total)
	writeCounts(&b, "injected fault", total.Injected)
	writeCounts(&b, "retries that send the stored request", total.Resends)
	return b.String()
}

// writeCounts writes a table of the counts, unless there are none.
func writeCounts(b *strings.Builder, heading string, counts map[string]int) {
	if len(counts) == 0 {
		return
	}
	fmt.Fprintf(b, "\n| %s | count |\n|---|---|\n", heading)
	for _, what := range slices.Sorted(maps.Keys(counts)) {
		fmt.Fprintf(b, "| %s | %d |\n", what, counts[what])
	}
}
