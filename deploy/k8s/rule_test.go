package k8s

import (
	"flag"
	"os"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "regenerate prometheus-rule/prometheus-rule.yaml")

const ruleHeader = `# Generated from deploy/prometheus/oncegate.rules.yml by: go test ./deploy/k8s -update
#
# The alerts contain Prometheus's templates, so a Helm chart must read this file with .Files.Get.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: oncegate
spec:
`

func TestPrometheusRuleIsUpToDate(t *testing.T) {
	const generated = "prometheus-rule/prometheus-rule.yaml"
	source, err := os.ReadFile("../prometheus/oncegate.rules.yml")
	if err != nil {
		t.Fatal(err)
	}
	_, groups, found := strings.Cut(string(source), "\ngroups:\n")
	if !found {
		t.Fatal("the rules have no groups")
	}
	var want strings.Builder
	want.WriteString(ruleHeader)
	for line := range strings.Lines("groups:\n" + groups) {
		if line != "\n" {
			want.WriteString("  ")
		}
		want.WriteString(line)
	}
	if *update {
		if err := os.WriteFile(generated, []byte(want.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(generated)
	if err != nil {
		t.Fatal(err)
	}
	if string(got) != want.String() {
		t.Errorf("deploy/k8s/%s is out of date; run: go test ./deploy/k8s -update", generated)
	}
}
