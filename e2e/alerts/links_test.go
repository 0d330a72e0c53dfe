package alerts

import (
	"log/slog"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/promql/promqltest"
	"github.com/prometheus/prometheus/rules"
)

// Each alert's links must be absolute URLs after template expansion.
func TestLinksAreAbsolute(t *testing.T) {
	query := rules.EngineQueryFunc(promqltest.NewTestEngine(t, false, 0, 10), promqltest.LoadedStorage(t, "load 1m\n  up 1"))
	always, err := parser.NewParser(parser.Options{}).ParseExpr("up")
	if err != nil {
		t.Fatal(err)
	}
	for base, external := range map[string]labels.Labels{
		"file:///usr/share/doc/oncegate/docs": labels.EmptyLabels(),
		"https://git.example/docs":            labels.FromStrings("oncegate_docs", "https://git.example/docs"),
	} {
		for _, g := range alertRules(t).Groups {
			for _, r := range g.Rules {
				rule := rules.NewAlertingRule(r.Alert, always, 0, 0, labels.EmptyLabels(), labels.FromMap(r.Annotations), external, "", true, slog.New(slog.DiscardHandler))
				if _, err := rule.Eval(t.Context(), 0, time.Unix(0, 0), query, &url.URL{}, 0); err != nil {
					t.Fatal(err)
				}
				if got := rule.ActiveAlerts()[0].Annotations.Get("dashboard_url"); !strings.HasPrefix(got, "http://127.0.0.1:9181/") {
					t.Errorf("%s: dashboard_url = %q, want a link to the dashboard", r.Alert, got)
				}
				if got, want := rule.ActiveAlerts()[0].Annotations.Get("runbook_url"), base+"/guides/runbook.md#"; !strings.HasPrefix(got, want) {
					t.Errorf("%s: runbook_url = %s, want the prefix %s", r.Alert, got, want)
				}
			}
		}
	}
}

// Every panel must filter by the selected job, namespace and instance.
func TestPanelsFollowVariables(t *testing.T) {
	for _, e := range expressions(t) {
		if !strings.HasPrefix(e.where, "panel ") {
			continue
		}
		expr, err := parser.NewParser(parser.Options{}).ParseExpr(e.text)
		if err != nil {
			t.Fatal(err)
		}
		for _, selector := range parser.ExtractSelectors(expr) {
			has := map[string]string{}
			for _, m := range selector {
				has[m.Name] = m.Value
			}
			if has["job"] != "$job" || has["namespace"] != "$namespace" || has["instance"] != "$instance" {
				t.Errorf("%s selects %v", e.where, selector)
			}
		}
	}
}
