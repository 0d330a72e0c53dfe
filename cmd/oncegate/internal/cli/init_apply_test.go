package cli

import (
	"strings"
	"testing"
	"time"

	"oncegate/admin/health"
	"oncegate/config"
	"oncegate/telemetry/fleet"
	"oncegate/telemetry/outcome"
)

// checkVisitedRoute runs init's check for a route that browsers visit, and returns its output and error.
func checkVisitedRoute(handling config.Handling) (string, error) {
	now := time.Now()
	visit := fleet.TrialCount{Count: 1, Examples: []fleet.TrialExample{{At: now}}}
	report := health.Evaluate(&health.Facts{
		Now:     now,
		Config:  &config.Config{Routes: []*config.Route{{Name: "ozow", Handling: handling}}},
		Signals: map[string]fleet.Signals{"ozow": {Trials: fleet.Trials{outcome.TrialBrowser: visit}}},
	})
	var stderr strings.Builder
	p := &program{stderr: &stderr}
	err := p.checkObserved(&statusResult{Report: report}, []string{"ozow"})
	return stderr.String(), err
}

func TestInitRefusesToEnforceARouteThatBrowsersVisit(t *testing.T) {
	output, err := checkVisitedRoute(config.HandleObserve)
	if err == nil || !strings.Contains(err.Error(), "nothing was changed") || !strings.Contains(output, "also_page") {
		t.Errorf("got error %v and output %q, want a refusal and the cure", err, output)
	}
}

func TestInitReportsThatTheFileAlreadyEnforcesARoute(t *testing.T) {
	_, err := checkVisitedRoute(config.HandleDirect)
	if err == nil || !strings.Contains(err.Error(), "already enforces ozow") || strings.Contains(err.Error(), "nothing was changed") {
		t.Errorf("got error %v, want one that says that the route is already enforced", err)
	}
}

func TestInitWarnsIfObservedDeliveriesAreUnreadable(t *testing.T) {
	for storeError, storeFailed := range map[string]bool{"": false, "connection refused": true} {
		var stderr strings.Builder
		p := &program{stderr: &stderr}
		report := health.Evaluate(&health.Facts{Config: &config.Config{}, StoreError: storeError})
		err := p.checkObserved(&statusResult{Report: report}, []string{"stripe"})
		if err != nil || strings.Contains(stderr.String(), "could not check") != storeFailed {
			t.Errorf("store failed = %v: got error %v and output %q", storeFailed, err, &stderr)
		}
	}
}

func TestInitFindsUnfinishedEvents(t *testing.T) {
	f := newUndoFixture(t)
	p := &program{systemDir: f.system}
	file := p.siteConfig().path
	if found, err := p.hasUnfinished(t.Context(), file, "stripe"); found || err != nil {
		t.Errorf("without events: got %t and error %v, want false", found, err)
	}
	f.putDead("stripe")
	if found, err := p.hasUnfinished(t.Context(), file, "stripe"); !found || err != nil {
		t.Errorf("with a dead event: got %t and error %v, want true", found, err)
	}
}
