//go:build integration

package model_test

import (
	"strings"
	"testing"
)

func TestResend(t *testing.T) {
	operators := "OPERATORS=1"
	if *whole {
		operators = "OPERATORS=2"
	}
	for _, scenario := range []string{"BATCH", "SECONDARY"} {
		t.Run(scenario, func(t *testing.T) {
			if got := (search{file: "resend.pml", defines: []string{scenario, operators}, large: *whole}).run(t); got != "" {
				t.Errorf("the checker found %q, want no violation", got)
			}
		})
	}
}

func TestSeededBugsInResend(t *testing.T) {
	for _, bug := range []struct{ name, scenario, define, finds string }{
		{"the decision is saved before the attempt begins", "SECONDARY", "BUG_TWOWRITES", "violated attended"},
		{"a retry that sends nothing drops the hold", "SECONDARY", "BUG_UNSENT", "violated attended"},
		{"a retry that the app refuses drops the hold", "SECONDARY", "BUG_REFUSED", "violated attended"},
		{"a crash while a retry waits drops the hold", "SECONDARY", "BUG_PAUSE", "violated attended"},
		{"a retry applies to any version", "SECONDARY", "BUG_STALE", "violated attended"},
		{"a retry uses the ID in the stored request", "SECONDARY", "BUG_STOREDID", "violated known"},
		{"a blocked batch drops the holds", "BATCH", "BUG_YIELD", "violated attended"},
	} {
		t.Run(bug.name, func(t *testing.T) {
			t.Parallel()
			if got := (search{file: "resend.pml", defines: []string{bug.scenario, bug.define}}).run(t); !strings.Contains(got, bug.finds) {
				t.Errorf("the checker found %q, want %q", got, bug.finds)
			}
		})
	}
}
