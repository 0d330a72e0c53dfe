package faults_test

import (
	"cmp"
	"strings"
	"testing"

	"oncegate/e2e/faults"
)

// TestWorkerHistories is like TestHistories but uses the claims API. Without -scenarios or
// -seed, it runs only the last store and policy.
func TestWorkerHistories(t *testing.T) {
	t.Parallel()
	names, all := strings.Split(*stores, ","), strings.Split(*policies, ",")
	if *scenarios == 1 && *seed == 0 {
		names, all = names[len(names)-1:], all[len(all)-1:]
	}
	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			store := faults.NewStore(t, name)
			for i := range int64(*scenarios) {
				for _, policy := range all {
					runAndCheck(t, faults.Options{Binary: &binary, Store: store, Policy: faults.Policy(policy), Seed: cmp.Or(*seed, *first) + i, Events: *events, Workers: true})
				}
			}
		})
	}
}
