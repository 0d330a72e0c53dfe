package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"oncegate/config"
)

// What can be run again is said where people begin, and each time it starts.
func TestWhatCanBeRunAgain(t *testing.T) {
	var samples []string
	for _, pattern := range []string{"deploy/compose/oncegate.yaml", "deploy/k8s/examples/*/oncegate.yaml", "deploy/k8s/examples/*/*/oncegate.yaml"} {
		found, err := filepath.Glob("../../../../" + pattern)
		if err != nil || len(found) == 0 {
			t.Fatalf("%s: %v", pattern, err)
		}
		samples = append(samples, found...)
	}
	for _, path := range append(samples, "../../../../README.md", "../../../../docs/guides/manual-setup.md", "../../../../docs/guides/kubernetes.md") {
		t.Run("U16 "+strings.TrimPrefix(path, "../../../../"), func(t *testing.T) {
			text, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			if !strings.Contains(string(text), "record: full") {
				t.Error("does not say that done events can't be run again without record: full")
			}
		})
	}
	for _, c := range []struct {
		mode         config.Mode
		record, want string
	}{
		{config.ModeEnforce, "none", "rerun: what ended unknown"},
		{config.ModeEnforce, "unsettled", "rerun: until done"},
		{config.ModeEnforce, "full", "rerun: all"},
		{config.ModeObserve, "full", "rerun: none, nothing is claimed"},
	} {
		t.Run("U16 "+string(c.mode)+" "+c.record, func(t *testing.T) {
			if got := rerunnable(&config.Route{Mode: c.mode, Record: config.RecordPolicy(c.record)}); got != c.want {
				t.Errorf("the start line says %q, want %q", got, c.want)
			}
		})
	}
}
