package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"oncegate/config"
)

// Users should learn before an incident that a done event can be resent only if its request
// is stored. Example configurations and the startup summary must mention this.
func TestRequestStorageIsExplained(t *testing.T) {
	var samples []string
	for _, pattern := range []string{"deploy/k8s/examples/*/oncegate.yaml", "deploy/k8s/examples/*/*/oncegate.yaml"} {
		found, err := filepath.Glob("../../../../" + pattern)
		if err != nil || len(found) == 0 {
			t.Fatalf("no files match %s (error: %v)", pattern, err)
		}
		samples = append(samples, found...)
	}
	for _, guide := range []string{"manual-setup.md", "other-frameworks.md", "kubernetes.md"} {
		samples = append(samples, "../../../../docs/guides/"+guide)
	}
	for _, path := range samples {
		t.Run(strings.TrimPrefix(path, "../../../../"), func(t *testing.T) {
			text, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			if !strings.Contains(string(text), "store_requests: full") {
				t.Error("the file does not mention store_requests: full")
			}
		})
	}
	for _, c := range []struct {
		handling     config.Handling
		record, want string
	}{
		{config.HandleDirect, "none", "stores requests: if the outcome is unknown"},
		{config.HandleDirect, "until-done", "stores requests: until done"},
		{config.HandleDirect, "full", "stores requests: always"},
		{config.HandleObserve, "full", "stores requests: not until the route is enforced"},
	} {
		t.Run(string(c.handling)+" "+c.record, func(t *testing.T) {
			if got := describeStoredRequests(&config.Route{Handling: c.handling, Policy: config.Policy{StoreRequests: config.RecordPolicy(c.record)}}); got != c.want {
				t.Errorf("summary = %q, want %q", got, c.want)
			}
		})
	}
}

func TestSummaryOfNotificationsRoute(t *testing.T) {
	for handling, want := range map[config.Handling]string{
		config.HandleDirect: "stores requests: never (run: latest without an inbox)",
		config.HandleInbox:  "stores requests: always",
	} {
		r := &config.Route{Handling: handling, Run: config.RunLatest, Policy: config.Policy{StoreRequests: config.RecordFull}}
		if got := describeStoredRequests(r); got != want {
			t.Errorf("%s: summary = %q, want %q", handling, got, want)
		}
	}
}

func TestSummaryOfInboxRoute(t *testing.T) {
	r := &config.Route{Handling: config.HandleInbox, Policy: config.Policy{StoreRequests: config.RecordNone}}
	if got, want := describeStoredRequests(r), "stores requests: until done"; got != want {
		t.Errorf("summary = %q, want %q", got, want)
	}
}
