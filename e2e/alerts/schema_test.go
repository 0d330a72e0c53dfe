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

// The dashboard must match Grafana's schema and define the variables that its panels use.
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
	// On success, the strict decoders return a non-nil error with an empty message.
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
		t.Errorf("dashboard variables = %v", names)
	}
}

// With a range query, a stat panel would show a dead replica's last value as current.
func TestStatPanelsUseInstantQueries(t *testing.T) {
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
				t.Errorf("%s uses a range query", p.Title)
			}
		}
	}
}
