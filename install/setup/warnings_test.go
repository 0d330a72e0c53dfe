package setup

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"oncegate/admin/doctor"
	"oncegate/config"
	"oncegate/install/setup/phpapp"
	"oncegate/provider"
)

func TestConfigurationWarningsAreReportedOnce(t *testing.T) {
	discourse, err := provider.Get("discourse")
	must(t, err)
	for name, c := range map[string]struct{ provider, edit, want string }{
		"about both endpoints":       {"shopify", "", "does not sign the event ID"},
		"about an edited route":      {"github", "    lock: auto\n", "auto has no effect"},
		"about the top level":        {"github", "admin: 0.0.0.0:9191\n", "is reachable from other machines"},
		"untested signature":         {"tap", "", provider.UntestedAdvice},
		"untested signature, edited": {"tap", "# edited\n", provider.UntestedAdvice},
		"only observed":              {"discourse", "", discourse.ModeReason},
		"early last retry":           {"slack", "", "stops retrying"},
		"early last retry, edited":   {"slack", "# edited\n", "stops retrying"},
		"inbox for batches":          {"okta", "", "large batches bypass its inbox"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, mainSite+toPHP+"}")
			variable := phpapp.Variable(c.provider, "webhook_secret")
			f.Environ = []string{variable + "_A=5d41402abc4b2a76b9719d911017c592", variable + "_B=5d41402abc4b2a76b9719d911017c593"}
			f.apply(t, "current", Options{Mode: config.ModeEnforce, Routes: []string{c.provider + "=/hook"}})
			f.write(t, "etc/oncegate.yaml", f.configText(t)+c.edit)
			report := f.apply(t, "current", Options{}).Report
			if got := strings.Count(fmt.Sprint(report), c.want); got != 1 {
				t.Errorf("the report has %q %d times, want once:\n%v", c.want, got, report)
			}
			if got := report.Errors(); got != 0 {
				t.Errorf("the report has %d errors, want none:\n%v", got, report)
			}
		})
	}
}

func TestPlainCashierAppGetsNoConfigurationWarning(t *testing.T) {
	f := newAgentFixture(t, toPHP)
	f.write(t, "current/composer.lock", `{"packages": [{"name": "laravel/cashier"}]}`)
	for _, mode := range []config.Mode{config.ModeObserve, config.ModeEnforce} {
		report := f.apply(t, "current", Options{Kind: Laravel, Mode: mode}).Report
		if i := slices.IndexFunc(report, func(f doctor.Finding) bool { return f.What == "config" }); i >= 0 {
			t.Errorf("--mode %s: got %v, want no finding about the configuration", mode, report[i])
		}
	}
}
