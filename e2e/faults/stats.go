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
	Decisions  int
	Injected   map[string]int
	Violations int
}

func (w *scenario) stats() *Stats {
	r := w.record
	f := &Stats{Scenarios: 1, Events: len(r.Events), Deliveries: len(r.Deliveries), Runs: len(r.Runs), Injected: w.injected, Decisions: w.operator.decisions}
	had, failed := map[string]bool{}, map[string]bool{}
	for _, run := range r.Runs {
		if had[run.Event] {
			f.Repeats++
		}
		if !run.Effect.IsZero() {
			f.Effects++
			had[run.Event] = true
		}
		if !BehaviorOf(r.Seed, run.Event, run.Attempt).Done() || run.Ended.IsZero() {
			failed[run.Event] = true
		}
	}
	f.FailedEvents = len(failed)
	return f
}

// Add adds o to f.
func (f *Stats) Add(o *Stats) {
	f.Scenarios += o.Scenarios
	f.Events += o.Events
	f.Deliveries += o.Deliveries
	f.Runs += o.Runs
	f.Effects += o.Effects
	f.Repeats += o.Repeats
	f.FailedEvents += o.FailedEvents
	f.Decisions += o.Decisions
	f.Violations += o.Violations
	if f.Injected == nil {
		f.Injected = map[string]int{}
	}
	for what, n := range o.Injected {
		f.Injected[what] += n
	}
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
	row := func(store, policy string, f *Stats) {
		fmt.Fprintf(&b, "| %s | %s | %d | %d | %d | %d | %d | %d | %d | %d |\n",
			store, policy, f.Scenarios, f.Events, f.Deliveries, f.Runs, f.FailedEvents, f.Repeats, f.Decisions, f.Violations)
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
	b.WriteString("\n| injected fault | count |\n|---|---|\n")
	for _, what := range slices.Sorted(maps.Keys(total.Injected)) {
		fmt.Fprintf(&b, "| %s | %d |\n", what, total.Injected[what])
	}
	return b.String()
}
