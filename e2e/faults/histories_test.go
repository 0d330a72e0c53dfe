package faults_test

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"oncegate/e2e/faults"
)

var (
	seed      = flag.Int64("seed", 0, "run only the scenario with this seed")
	first     = flag.Int64("first", 1, "first seed in a series of scenarios")
	stores    = flag.String("store", "sqlite,postgres,mariadb,redis", "comma-separated list of stores")
	policies  = flag.String("policy", "retry,hold,recorded", "comma-separated list of policies")
	during    = flag.Duration("for", 0, "minimum duration (default: one scenario per store, rotating through the policies)")
	events    = flag.Int("events", 40, "number of events in each scenario")
	scenarios = flag.Int("scenarios", 1, "minimum number of seeds; if more than one, each runs with every policy")
	flood     = flag.Bool("flood", false, "add unauthenticated traffic to every scenario instead of every fourth one")
	inbox     = flag.String("inbox", "", "inbox kind for TestInboxHistories: ordered, overtaking, lenient or switching (default: rotate)")
	report    = flag.String("report", "", "write the statistics to this Markdown file")
)

// TestHistories runs scenarios with injected faults and checks the history of every event.
func TestHistories(t *testing.T) { histories(t, func(*faults.Options, int64) {}) }

// TestInboxHistories is like TestHistories, but with the route in inbox mode.
func TestInboxHistories(t *testing.T) {
	histories(t, func(o *faults.Options, n int64) {
		o.Inbox, o.Flood = cmp.Or(faults.Inbox(*inbox), faults.InboxOf(n)), *flood
		o.Retries = 4 * time.Minute // ordered events wait for each other's retries
	})
}

// histories runs and checks the scenarios that the flags select. It first calls adjust with
// each scenario's options and a number n that differs between consecutive scenarios, so that
// adjust can rotate through variants.
func histories(t *testing.T, adjust func(o *faults.Options, n int64)) {
	var mu sync.Mutex // guards cells
	cells := map[faults.Cell]*faults.Stats{}
	t.Cleanup(func() {
		text := fmt.Sprintf("Each row uses consecutive seeds from %d. Partitions use %s.\n\n%s", *first, faults.Partitions(), faults.Markdown(cells))
		t.Log("\n" + text)
		if *report != "" {
			if err := os.WriteFile(*report, []byte(text), 0o644); err != nil {
				t.Error(err)
			}
		}
	})
	for i, name := range strings.Split(*stores, ",") {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			store := faults.NewStore(t, name)
			end := time.Now().Add(*during)
			for next := *first; ; next++ {
				last := next-*first+1 >= int64(*scenarios)
				for k, policy := range chosen(i) {
					o := faults.Options{Binary: &binary, Store: store, Policy: faults.Policy(policy), Seed: next, Events: *events, Flood: *flood || (next+int64(i))%4 == 0}
					if *seed != 0 {
						o.Seed = *seed
					}
					adjust(&o, next+int64(i+k))
					s := runAndCheck(t, o)
					mu.Lock()
					c := faults.Cell{Store: name, Policy: o.Policy}
					if cells[c] == nil {
						cells[c] = &faults.Stats{}
					}
					cells[c].Add(s)
					mu.Unlock()
				}
				if *seed != 0 || last && time.Now().After(end) {
					return
				}
			}
		})
	}
}

// chosen returns the on_unknown policies to test on the i-th store. A default run tests only
// one policy per store.
func chosen(i int) []string {
	all := strings.Split(*policies, ",")
	if *during > 0 || *seed != 0 || *scenarios > 1 {
		return all
	}
	return all[i%len(all):][:1]
}

// runAndCheck runs one scenario and reports its violations.
func runAndCheck(t *testing.T, o faults.Options) (s *faults.Stats) {
	s = &faults.Stats{}
	t.Run(fmt.Sprintf("%s/%d", o.Policy, o.Seed), func(t *testing.T) {
		var record *faults.Record
		record, s = faults.RunScenario(t, o)
		found := faults.Check(record)
		s.Violations = len(found)
		for _, v := range found {
			t.Error(v)
		}
		if len(found) > 0 {
			t.Logf("%s\nto reproduce: go test ./faults -run %s -seed %d -store %s -policy %s -events %d -flood=%v -inbox=%s",
				faults.Timeline(record, found[0].Event), strings.Split(t.Name(), "/")[0], o.Seed, o.Store.Name, o.Policy, o.Events, o.Flood, o.Inbox)
		}
	})
	return s
}
