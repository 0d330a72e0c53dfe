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

func TestInitRefusesToEnforceARouteThatBrowsersVisit(t *testing.T) {
	now := time.Now()
	visit := fleet.TrialCount{Count: 1, Examples: []fleet.TrialExample{{At: now}}}
	report := health.Evaluate(&health.Facts{
		Now:     now,
		Config:  &config.Config{Routes: []*config.Route{{Name: "ozow", Handling: config.HandleObserve}}},
		Signals: map[string]fleet.Signals{"ozow": {Trials: fleet.Trials{outcome.TrialBrowser: visit}}},
	})
	var stderr strings.Builder
	p := &program{stderr: &stderr}
	err := p.checkObserved(&statusResult{Report: report}, []string{"ozow"})
	if err == nil || !strings.Contains(stderr.String(), "also_page") {
		t.Errorf("got error %v and output %q, want an error and the cure", err, &stderr)
	}
}

func TestInitWarnsIfObservedDeliveriesAreUnreadable(t *testing.T) {
	for _, storeFailed := range []bool{false, true} {
		var stderr strings.Builder
		p := &program{stderr: &stderr}
		report := health.Evaluate(&health.Facts{Config: &config.Config{}, StoreFailed: storeFailed})
		err := p.checkObserved(&statusResult{Report: report}, []string{"stripe"})
		if err != nil || strings.Contains(stderr.String(), "could not check") != storeFailed {
			t.Errorf("store failed = %v: got error %v and output %q", storeFailed, err, &stderr)
		}
	}
}
