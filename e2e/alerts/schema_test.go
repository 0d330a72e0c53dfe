package alerts

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
)

// U14: the dashboard fits the types that Grafana makes of its schema, and has the
// variables that its panels name.
func TestDashboardSchema(t *testing.T) {
	text, err := os.ReadFile(filepath.Join(root, "deploy/grafana/oncegate.json"))
	if err != nil {
		t.Fatal(err)
	}
	var d, whole dashboard.Dashboard //nolint:staticcheck // the format that every Grafana imports
	var parts struct{ Panels []json.RawMessage }
	if err := errors.Join(json.Unmarshal(text, &d), json.Unmarshal(text, &parts)); err != nil {
		t.Fatal(err)
	}
	// The strict decoders return an empty list of errors for none.
	if err := whole.UnmarshalJSONStrict(text); err != nil && err.Error() != "" {
		t.Error(err)
	}
	for i, panel := range parts.Panels {
		if err := new(dashboard.PanelOrRowPanel).UnmarshalJSONStrict(panel); err != nil && err.Error() != "" {
			t.Errorf("panel %d: %v", i+1, err)
		}
	}
	if err := d.Validate(); err != nil {
		t.Error(err)
	}
	var names []string
	for _, v := range d.Templating.List {
		names = append(names, v.Name)
	}
	if !slices.Equal(names, []string{"datasource", "job", "namespace", "instance", "route"}) {
		t.Errorf("its variables are %v", names)
	}
}

// Over a range, a stat would show the last figure of an oncegate that has died as today's.
func TestStatsAreOfNow(t *testing.T) {
	text, err := os.ReadFile(filepath.Join(root, "deploy/grafana/oncegate.json"))
	if err != nil {
		t.Fatal(err)
	}
	var d struct {
		Panels []struct {
			Type, Title string
			Targets     []struct{ Instant, Range bool }
		}
	}
	if err := json.Unmarshal(text, &d); err != nil {
		t.Fatal(err)
	}
	for _, p := range d.Panels {
		for _, target := range p.Targets {
			if p.Type == "stat" && (!target.Instant || target.Range) {
				t.Errorf("%s asks for a range", p.Title)
			}
		}
	}
}
