package configfile

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// loadInstalled loads an installed configuration as a command and as the systemd service, and
// checks that both errors contain want. DIR in want is the configuration's folder.
func loadInstalled(t *testing.T, files map[string]string, want string) {
	t.Helper()
	system := t.TempDir()
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(system, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	want = strings.ReplaceAll(want, "DIR", system)
	for caller, o := range map[string]Options{
		"a command":   {},
		"the service": {EnvFile: "/run/c/env", Env: []string{"CREDENTIALS_DIRECTORY=/run/c"}, Overlay: map[string]string{"/run/c/env": files["env"]}},
	} {
		o.Path = filepath.Join(system, DefaultPath)
		o.Env = append(o.Env, "STATE_DIRECTORY=/srv")
		Find(&o, system)
		if _, err := Load(o, SectionStore, SectionSecrets); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s got the error %v, want %q", caller, err, want)
		}
	}
}

func TestInstalledLaravelStoreNeedsADatabase(t *testing.T) {
	for env, want := range map[string]string{
		"":                             "DIR/env sets no database",
		"DB_DATABASE=shop":             "DIR/env sets no database",
		"DB_DATABASE=shop\nDB_HOST=db": "<nil>",
	} {
		loadInstalled(t, map[string]string{DefaultPath: "store: laravel", "env": env}, want)
	}
}

func TestMissingVariableNamesTheInstalledFiles(t *testing.T) {
	files := map[string]string{DefaultPath: `routes: {a: {path: /a, provider: stripe, secrets: "${KEY}"}}`, "env": ""}
	loadInstalled(t, files, "add it to DIR/env, and restart oncegate")
	files["KEY.secret"] = "whsec_of_these_tests_only"
	loadInstalled(t, files, "write file:DIR/KEY.secret")
}
