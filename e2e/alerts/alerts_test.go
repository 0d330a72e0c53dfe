package alerts

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/rulefmt"
	"github.com/prometheus/prometheus/promql/parser"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

const root = "../.."

// An expression is a PromQL query, with the alert or panel that uses it.
type expression struct{ where, text string }

func alertRules(t *testing.T) *rulefmt.RuleGroups {
	t.Helper()
	groups, errs := rulefmt.ParseFile(filepath.Join(root, "deploy/prometheus/oncegate.rules.yml"), false, model.UTF8Validation, parser.NewParser(parser.Options{}), slog.New(slog.DiscardHandler))
	for _, err := range errs {
		t.Error(err)
	}
	if groups == nil {
		t.FailNow()
	}
	return groups
}

func expressions(t *testing.T) (all []expression) {
	t.Helper()
	for _, g := range alertRules(t).Groups {
		for _, r := range g.Rules {
			all = append(all, expression{"alert " + r.Alert, r.Expr})
		}
	}
	text, err := os.ReadFile(filepath.Join(root, "deploy/grafana/oncegate.json"))
	if err != nil {
		t.Fatal(err)
	}
	var dashboard struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
	}
	if err := json.Unmarshal(text, &dashboard); err != nil {
		t.Fatal(err)
	}
	for _, p := range dashboard.Panels {
		for _, target := range p.Targets {
			expr := strings.ReplaceAll(target.Expr, "$__rate_interval", "5m")
			all = append(all, expression{"panel " + p.Title, expr})
		}
	}
	if len(all) < 30 {
		t.Fatalf("only %d expressions were found", len(all))
	}
	return all
}

// scraped lists the labels that Prometheus adds itself.
var scraped = []string{"instance", "job", "namespace", "__name__"}

// Every metric and label that an alert or panel uses must exist in a running oncegate, and every
// metric must be used.
func TestExpressions(t *testing.T) {
	shown := allSeries(t)
	used := map[string]bool{}
	p := parser.NewParser(parser.Options{})
	for _, e := range expressions(t) {
		expr, err := p.ParseExpr(e.text)
		if err != nil {
			t.Errorf("parsing the expression in %s: %v", e.where, err)
			continue
		}
		parser.Inspect(expr, func(n parser.Node, path []parser.Node) error {
			s, ok := n.(*parser.VectorSelector)
			if !ok {
				return nil
			}
			needed := slices.Clone(scraped[:0])
			for _, m := range s.LabelMatchers {
				needed = append(needed, m.Name)
			}
			needed = append(needed, grouping(n, path)...)
			used[family(s.Name)] = true
			has, ok := shown[s.Name]
			if !ok {
				t.Errorf("%s: there is no metric %s", e.where, s.Name)
			}
			for _, name := range needed {
				if ok && !slices.Contains(scraped, name) && !slices.Contains(has, name) {
					t.Errorf("%s: %s has no label %s", e.where, s.Name, name)
				}
			}
			results := resultWords(t)
			for _, m := range s.LabelMatchers {
				if m.Name == "result" && m.Type == labels.MatchEqual && !strings.Contains(results, "`"+m.Value+"`") {
					t.Errorf("%s: there is no result %s", e.where, m.Value)
				}
			}
			return nil
		})
	}
	for name := range shown {
		if strings.HasPrefix(name, "oncegate_") && !used[family(name)] {
			t.Errorf("no alert or panel uses %s", name)
		}
	}
}

var histogramSuffix = regexp.MustCompile(`_(bucket|count|sum)$`)

// family returns the name of the metric to which a series belongs.
func family(series string) string { return histogramSuffix.ReplaceAllString(series, "") }

// grouping returns the labels by which the PromQL expressions around the metric selector n
// group it. path contains those expressions, outermost first. If n is on the right side of
// `and`, the search ends with that operator's `on` labels, because no other label of n
// affects the result.
func grouping(n parser.Node, path []parser.Node) (names []string) {
	below := n
	for _, above := range slices.Backward(path) {
		switch a := above.(type) {
		case *parser.AggregateExpr:
			names = append(names, a.Grouping...)
		case *parser.BinaryExpr:
			if a.Op == parser.LAND && below == a.RHS {
				return append(names, a.VectorMatching.MatchingLabels...)
			}
		}
		below = above
	}
	return names
}

func resultWords(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, "docs/reference/responses.md"))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// Every alert links to a section of the runbook.
func TestRunbook(t *testing.T) {
	text, err := os.ReadFile(filepath.Join(root, "docs/guides/runbook.md"))
	if err != nil {
		t.Fatal(err)
	}
	toAnchor := strings.NewReplacer(" ", "-", "'", "")
	sections := map[string]bool{}
	for _, m := range regexp.MustCompile(`(?m)^##? (.+)$`).FindAllStringSubmatch(string(text), -1) {
		sections[toAnchor.Replace(strings.ToLower(m[1]))] = true
	}
	for _, g := range alertRules(t).Groups {
		for _, r := range g.Rules {
			if _, anchor, _ := strings.Cut(r.Annotations["runbook_url"], "#"); !sections[anchor] {
				t.Errorf("%s has no section in docs/guides/runbook.md", r.Alert)
			}
			if s := r.Labels["severity"]; s != "page" && s != "ticket" {
				t.Errorf("%s has the severity %q", r.Alert, s)
			}
			if r.Annotations["summary"] == "" {
				t.Errorf("%s has no summary", r.Alert)
			}
		}
	}
}

// allSeries builds and runs oncegate, and returns the label names of each metric.
func allSeries(t *testing.T) map[string][]string {
	t.Helper()
	binary := new(harness.Binary)
	t.Cleanup(func() { binary.Remove(t) })
	shown := scrapeDemo(t, binary.Path(t))
	for name, has := range scrapeServe(t, binary) {
		shown[name] = append(shown[name], has...)
	}
	return shown
}

// scrapeDemo returns the label names of each metric that `oncegate demo` exposes.
func scrapeDemo(t *testing.T, binary string) map[string][]string {
	t.Helper()
	demo := testenv.Run(t, testenv.Command{
		Name: "the demo", Path: binary, Args: []string{"demo"}, FailOnCrash: true,
		Env: append(os.Environ(), "TMPDIR="+t.TempDir()),
	})
	configFlag := regexp.MustCompile(`--config (\S+)\s`)
	var hint [][]byte
	testenv.Eventually(t, "the demo has printed the path of its configuration", func() bool {
		hint = configFlag.FindSubmatch(demo.Output().Bytes())
		return hint != nil
	})
	text, err := os.ReadFile(string(hint[1]))
	if err != nil {
		t.Fatal(err)
	}
	health := regexp.MustCompile(`(?m)^health: (\S+)`).FindSubmatch(text)
	if health == nil {
		t.Fatalf("the demo's configuration has no health address:\n%s", text)
	}
	return series(t, fmt.Sprintf("http://%s/metrics", health[1]))
}

func series(t *testing.T, url string) (shown map[string][]string) {
	t.Helper()
	testenv.Eventually(t, "the health metrics are exposed", func() bool {
		shown, _ = scrape(url) // an error is retried
		_, checked := shown["oncegate_events"]
		return checked
	})
	return shown
}

func scrape(url string) (map[string][]string, error) {
	resp, err := http.Get(url)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	p := expfmt.NewTextParser(model.UTF8Validation)
	families, err := p.TextToMetricFamilies(resp.Body)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", url, err)
	}
	shown := map[string][]string{}
	for name, f := range families {
		for _, m := range f.Metric {
			var has []string
			for _, l := range m.Label {
				has = append(has, l.GetName())
			}
			if m.Histogram == nil {
				shown[name] = append(shown[name], has...)
				continue
			}
			shown[name+"_bucket"] = append(shown[name+"_bucket"], append(has, "le")...)
			shown[name+"_count"] = append(shown[name+"_count"], has...)
			shown[name+"_sum"] = append(shown[name+"_sum"], has...)
		}
		if _, ok := shown[name]; !ok && len(f.Metric) > 0 && f.Metric[0].Histogram == nil {
			shown[name] = []string{}
		}
	}
	return shown, nil
}
