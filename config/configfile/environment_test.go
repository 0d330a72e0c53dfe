package configfile

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"oncegate/config"
)

// ONCEGATE_STORE_PASSWORD must keep its spaces and special characters. Only a trailing
// newline is removed, because a secret that was created with echo ends in one.
func TestPasswordFromEnvironment(t *testing.T) {
	for password, want := range map[string]string{
		" p@ss/w#rd ": "postgres://u:%20p%40ss%2Fw%23rd%20@127.0.0.1:1/db",
		"pw\n":        "postgres://u:pw@127.0.0.1:1/db",
		"$x${y}%41\t": "postgres://u:$x$%7By%7D%2541%09@127.0.0.1:1/db",
	} {
		c, err := Load(Options{
			Env: []string{
				"ONCEGATE_STORE=postgres://127.0.0.1:1/db", "ONCEGATE_STORE_USER=u", "ONCEGATE_STORE_PASSWORD=" + password,
				"ONCEGATE_NAMESPACE=shop", "ONCEGATE_STATE_DIR=/srv", "STRIPE_WEBHOOK_SECRET=s3cret-of-tests",
			},
			Flags: Flags{Upstream: "http://127.0.0.1:8000", Routes: []string{"stripe=/stripe/webhook"}},
		})
		if err != nil {
			t.Fatal(err)
		}
		if c.Store.URL != want {
			t.Errorf("password %q: URL = %s, want %s", password, c.Store.URL, want)
		}
	}
}

// The file may configure the store without a URL, because a Kubernetes sidecar gets the URL
// from an environment variable.
func TestStoreWithoutURL(t *testing.T) {
	const text = `version: 1
upstream: http://127.0.0.1:8000
namespace: shop
state_dir: /srv
store: {replicas: 1, pool: 3}
routes: {stripe: {path: /stripe/webhook, provider: stripe, secrets: s3cret-of-tests}}
`
	file := filepath.Join(t.TempDir(), "oncegate.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := Load(Options{Path: file, Env: []string{"ONCEGATE_STORE=redis://cache", "ONCEGATE_STORE_POOL=2"}})
	if err != nil {
		t.Fatal(err)
	}
	if c.Store.Kind != "redis" {
		t.Errorf("kind = %s, want redis", c.Store.Kind)
	}
	if c.Store.Replicas != 1 {
		t.Errorf("replicas = %d, want 1 from the file", c.Store.Replicas)
	}
	if c.Store.Pool != 2 {
		t.Errorf("pool = %d, want 2 from the environment", c.Store.Pool)
	}
}

func TestWarnsAboutSettingsInEnvFile(t *testing.T) {
	o := writeConfig(t, fmt.Sprintf(routeWith, "stripe", `"${ONCEGATE_SIGNING}"`))
	o.EnvFile, o.Env = filepath.Join(t.TempDir(), "env"), append(o.Env, "ONCEGATE_LEASE=40s")
	const text = "ONCEGATE_STORE=postgres://app:s3cret@db/shop\nONCEGATE_ON_UNKNOWN=hold\n" +
		"ONCEGATE_SIGNING=whsec_of_these_tests_only\nONCEGATE_CLAIMS=unix:/run/c\nONCEGATE_CLAIMS_TOKEN=t\nONCEGATE_LEASE=40s\nONCEGATE_MODE=\nAPP_ENV=local\n"
	if err := os.WriteFile(o.EnvFile, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := Load(o)
	if err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprint(c.Warnings)
	if names := regexp.MustCompile(`(\w+) is ignored`).FindAllString(got, -1); fmt.Sprint(names) != "[ONCEGATE_ON_UNKNOWN is ignored ONCEGATE_STORE is ignored]" || strings.Contains(got, "s3cret") {
		t.Errorf("got warnings %s, want two ignored variables and no password", got)
	}
}

func TestWarnsOnlyAboutUnusedVariables(t *testing.T) {
	o := writeConfig(t, fmt.Sprintf(routeWith, "stripe", `"${ONCEGATE_SIGNING}"`))
	o.Env = append(o.Env, "ONCEGATE_SIGNING=whsec_of_these_tests_only", "ONCEGATE_ADMIN_TOKEN=token", "ONCEGATE_LEESE=40s")
	c, err := Load(o)
	if err != nil {
		t.Fatal(err)
	}
	got := regexp.MustCompile(`ONCEGATE_\w+`).FindAllString(fmt.Sprint(c.Warnings), -1)
	if want := "[ONCEGATE_LEESE]"; fmt.Sprint(got) != want {
		t.Errorf("got warnings about %s, want %s", got, want)
	}
}

func TestEveryVariableMatchesASetting(t *testing.T) {
	for given, spec := range map[any]any{&envSettings{}: &topLevel{}, &envStore{}: &storeSpec{}} {
		for _, text := range settingsOf(given) {
			s, found := findSetting(spec, text.name)
			if !found {
				t.Errorf("%s has a variable, but is not a setting", text.name)
				continue
			}
			got := text.value.Kind() == reflect.Slice
			want := s.value.Kind() == reflect.Slice
			if got != want {
				t.Errorf("the variable for %s is a list: got %v, want %v", text.name, got, want)
			}
		}
	}
}

func TestErrorsDoNotQuoteVariables(t *testing.T) {
	o := writeConfig(t, fmt.Sprintf(routeWith, "stripe", "whsec_of_these_tests_only"))
	base := slices.Clip(o.Env)
	for _, text := range slices.Concat(settingsOf(&envSettings{}), settingsOf(&envStore{})) {
		if text.name == "providers_dir" {
			continue // an error names the path that could not be read
		}
		variable := envPrefix + text.tag.Get("env")
		o.Env = append(base, variable+"=canary %zz")
		if _, err := Load(o); strings.Contains(fmt.Sprint(err), "canary") {
			t.Errorf("the error for %s quotes its value: %v", variable, err)
		}
	}
}

// loadWithRoutesVariable loads a configuration whose routes come from $ONCEGATE_ROUTES. It uses
// ForPages, because a conflict with a file must not stop the app's pages.
func loadWithRoutesVariable(t *testing.T, variables ...string) *config.Config {
	t.Helper()
	o := Options{Env: append(variables, "ONCEGATE_ROUTES=stripe=/hook", "STRIPE_WEBHOOK_SECRET=whsec_of_these_tests_only",
		"ONCEGATE_UPSTREAM=http://127.0.0.1:8000", "ONCEGATE_STATE_DIR=/srv")}
	Find(&o, t.TempDir())
	c, err := Load(o, ForPages)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestRoutesVariableConflictsWithANamedFile(t *testing.T) {
	c := loadWithRoutesVariable(t, "ONCEGATE_CONFIG=/app/gate.yaml")
	if got, want := c.Disabled.Errors["stripe"], "cannot be combined with ONCEGATE_CONFIG"; !strings.Contains(got, want) {
		t.Errorf("got the route's error %q, want %q", got, want)
	}
}

func TestWarnsIfRoutesVariableHidesTheDefaultFile(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile(DefaultPath, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	c := loadWithRoutesVariable(t)
	if got, want := fmt.Sprint(c.Warnings), "oncegate.yaml is ignored"; !strings.Contains(got, want) {
		t.Errorf("got the warnings %s, want %q", got, want)
	}
}

func TestWarnsIfAFileForgetsTheAgent(t *testing.T) {
	for name, c := range map[string]struct {
		setting string
		mounts  []string
		warns   bool
	}{
		"forgotten":         {warns: true},
		"turned off":        {setting: ", agent: off"},
		"checked for a pod": {mounts: []string{"/oncegate"}},
	} {
		o := writeConfig(t, fmt.Sprintf(routeWith, "stripe", "whsec_of_these_tests_only"+c.setting))
		o.Env = append(o.Env, "ONCEGATE_AGENT_KEY_FILE=/oncegate/key", "ONCEGATE_NAMESPACE=shop")
		o.PodMounts = c.mounts
		loaded, err := Load(o)
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(loaded.Warnings); strings.Contains(got, "no route uses the agent") != c.warns {
			t.Errorf("%s: got the warnings %s, want one about the agent: %t", name, got, c.warns)
		}
	}
}
