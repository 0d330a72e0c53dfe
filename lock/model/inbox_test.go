//go:build integration

package model_test

import (
	"strings"
	"testing"
)

func TestInbox(t *testing.T) {
	scenarios := []string{"FAULTS=3", "FAULTS=3 HOLD", "ORDER FAULTS=0", "ORDER ALONE FAULTS=1", "ORDER LENIENT ALONE FAULTS=1"}
	if *whole {
		scenarios = append(scenarios, "ORDER ALONE FAULTS=1 HOLD", "ORDER ALONE FAULTS=2", "ORDER FAULTS=1")
		scenarios = append(scenarios, "ORDER LENIENT FAULTS=0", "ORDER LENIENT ALONE FAULTS=1 HOLD")
	}
	for _, scenario := range scenarios {
		t.Run(scenario, func(t *testing.T) {
			if v := (search{file: "inbox.pml", defines: strings.Fields(scenario), large: *whole}).run(t); v != "" {
				t.Error(v)
			}
		})
	}
}

func TestInboxSeededBugs(t *testing.T) {
	const one, two = " FAULTS=3", " ORDER ALONE FAULTS=1"
	for _, bug := range []struct{ name, defines, breaks string }{
		{"a failed attempt releases an acknowledged event", "BUG_RELEASE" + one, "kept"},
		{"a sender is acknowledged while another attempt is running", "BUG_RUNNING" + one, "kept"},
		{"an accept whose reply was lost is undone", "BUG_UNDO" + one, "kept"},
		{"an accept does not fence a holder whose lease expired", "BUG_TOKEN" + one, "kept"},
		{"a worker begins an event without checking its version", "BUG_TAKE" + one, "once"},
		{"a late 2xx is ignored for accepted and dead events", "BUG_LATE" + one, "proven"},
		{"an event is listed after its 2xx", "BUG_UNLISTED" + two, "caused"},
		{"a missing event is removed from the queue without fencing", "BUG_BAR" + two, "caused"},
		{"a queue that lists an event is not written again", "BUG_RELIST" + two, "caused"},
		{"an overtaking event is not marked as out of order", "BUG_MARK" + two, "ordered"},
		{"an event that was never stored stays at the head", "BUG_GAP" + two, "finished"},
		{"a dead head blocks its object forever", "BUG_STUCK" + two, "finished"},
		{"a dead event keeps its place in a lenient queue", "BUG_STUCK LENIENT" + two, "finished"},
		{"a missing event is removed from a lenient queue without fencing", "BUG_BAR LENIENT ORDER FAULTS=0", "ordered"},
		{"only the head's worker makes the next one due", "BUG_RECHECK" + two, "finished"},
	} {
		t.Run(bug.name, func(t *testing.T) {
			t.Parallel()
			if v := (search{file: "inbox.pml", defines: strings.Fields(bug.defines)}).run(t); !strings.Contains(v, "violated "+bug.breaks) {
				t.Errorf("the checker found %q instead of the seeded bug", v)
			}
		})
	}
}
