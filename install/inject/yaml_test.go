package inject

import (
	"slices"
	"strconv"
	"strings"
	"testing"
)

// nulls are the ways to write a null in YAML.
var nulls = []string{"", "null", "~"}

func TestNullMeansThatAFieldIsAbsent(t *testing.T) {
	for _, null := range nulls {
		t.Run(strconv.Quote(null), func(t *testing.T) {
			site := strings.Replace(ingressYAML("site", "", "- Prefix / web"), `host: ""`, "host: "+null, 1)
			site = strings.Replace(site, "name: site", "name: site, namespace: "+null, 1)
			release := strings.ReplaceAll(helmRelease, "metadata: {name: web}", "metadata: {name: web, namespace: shop}")

			out, _ := mustRun(t, release+site, webhooks("path: /stripe/webhook, host: a.example"))
			want := []string{"site - Prefix /stripe/webhook"}
			if got := sidecarPaths(t, out); !slices.Equal(got, want) {
				t.Errorf("got the paths %q, want %q", got, want)
			}
		})
	}
}

func TestNullInASelectorIsAnEmptyLabel(t *testing.T) {
	for _, null := range nulls {
		t.Run(strconv.Quote(null), func(t *testing.T) {
			release := strings.ReplaceAll(helmRelease, "part: web}", "part: web, tier: "+null+"}")
			out, _ := mustRun(t, release+ingressYAML("site", "", "a Prefix / web"), webhooks(""))
			want := []string{"site a Prefix /stripe/webhook"}
			if got := sidecarPaths(t, out); !slices.Equal(got, want) {
				t.Errorf("got the paths %q, want %q", got, want)
			}
		})
	}
}

func TestAgentKeepsPHPsDefaultDirectoryIfTheVariableIsNull(t *testing.T) {
	for _, null := range nulls {
		t.Run(strconv.Quote(null), func(t *testing.T) {
			o := injectWeb()
			o.Config = strings.Replace(o.Config, "provider: stripe", "provider: stripe, agent: track", 1)
			env := "env: [{name: PHP_INI_SCAN_DIR, value: " + null + "}], "
			out, _ := mustRun(t, strings.Replace(helmRelease, "ports: [{name: http", env+"ports: [{name: http", 1), o)

			pod := find(mustRead(t, out).ofKind("Rollout")[0].node, "spec", "template", "spec")
			variable := named(find(named(find(pod, "containers"), "web"), "env"), "PHP_INI_SCAN_DIR")
			if got, want := find(variable, "value").Value, ":/oncegate/ini"; got != want {
				t.Errorf("got PHP_INI_SCAN_DIR=%s, want %s", got, want)
			}
		})
	}
}
