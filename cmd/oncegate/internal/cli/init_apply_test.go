package cli

import (
	"strings"
	"testing"

	"oncegate/admin/health"
	"oncegate/config"
)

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
