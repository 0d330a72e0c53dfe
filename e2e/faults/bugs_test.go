package faults_test

import (
	"slices"
	"testing"
	"time"

	"oncegate/e2e/faults"
	"oncegate/internal/mutation"
)

// TestBugsAreFound tests the checker: each deliberate bug in oncegate must cause a violation
// of the expected invariant. Without -whole, it tries one bug for each policy and one for the
// inbox.
func TestBugsAreFound(t *testing.T) {
	sample := []string{mutation.UnknownIsDone, mutation.RetryReleases, mutation.ChangingName, mutation.NoQueue}
	inboxes := map[faults.Invariant]faults.Inbox{faults.Kept: faults.Ordered, faults.InOrder: faults.Ordered, faults.FirstInOrder: faults.Lenient}
	for _, c := range []struct {
		bug    string
		policy faults.Policy
		breaks faults.Invariant
		only   string // the fault to inject; empty if the app's own failures are enough
	}{
		{mutation.UnknownIsDone, faults.Retry, faults.NoFalseAck, ""},
		{mutation.NeverAgain, faults.Retry, faults.NoneLost, ""},
		{mutation.HoldRuns, faults.Hold, faults.OneEffect, ""},
		{mutation.RetryReleases, faults.Hold, faults.Attended, ""},
		{mutation.ChangingName, faults.Recorded, faults.OneEffect, ""},
		{mutation.LateRenewal, faults.Retry, faults.NoneLost, ""},
		{mutation.DoneAgain, faults.Retry, faults.Justified, ""},
		{mutation.SameNumber, faults.Retry, faults.Numbered, ""},
		{mutation.Uncounted, faults.Retry, faults.Counted, ""},
		{mutation.BlindTakeover, faults.Retry, faults.NoOverlap, ""},
		{mutation.EmptyReplay, faults.Retry, faults.SameReplays, ""},
		{mutation.NoGrace, faults.Retry, faults.Justified, faults.LockStore},
		{mutation.AcceptUnstored, faults.Retry, faults.Kept, faults.LockStore},
		{mutation.NoQueue, faults.Retry, faults.InOrder, ""},
		{mutation.NoQueue, faults.Retry, faults.FirstInOrder, ""},
	} {
		sampled := slices.Contains(sample, c.bug) && c.breaks != faults.FirstInOrder
		if !*whole && !sampled {
			continue
		}
		t.Run(c.bug, func(t *testing.T) {
			t.Parallel()
			store := faults.NewStore(t, "sqlite")
			var found []faults.Violation
			seeds, events := []int64{3, 7, 11, 15}, 40 // seeds without injected faults
			if c.only != "" {
				// Use enough events that some are running when the fault occurs.
				seeds, events = []int64{2, 4, 6, 8, 10, 12, 14, 16}, 250
			}
			for _, seed := range seeds {
				record, _ := faults.RunScenario(t, faults.Options{
					Binary: &wrong, Store: store, Policy: c.policy, Inbox: inboxes[c.breaks], Seed: seed, Events: events, Only: c.only,
					Env: []string{mutation.Variable + "=" + c.bug}, Retries: 15 * time.Second,
				})
				found = faults.Check(record)
				i := slices.IndexFunc(found, func(v faults.Violation) bool { return v.Invariant == c.breaks })
				if i >= 0 {
					t.Logf("found with seed %d: %v\n%s", seed, found[i], faults.Timeline(record, found[i].Event))
					return
				}
			}
			t.Errorf("nothing violates %q; found %v", c.breaks, found)
		})
	}
}
