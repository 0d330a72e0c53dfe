package configfile

import (
	"os"
	"path/filepath"
	"testing"
)

func TestFindUsesEnvFileInsideSystemFolder(t *testing.T) {
	system := t.TempDir()
	t.Chdir(system)
	for _, name := range []string{DefaultPath, "env", "other.yaml"} {
		if err := os.WriteFile(name, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	env := filepath.Join(system, "env")
	for path, want := range map[string]string{"": env, "./" + DefaultPath: env, "other.yaml": ""} {
		o := Options{Path: path}
		Find(&o, system)
		if o.EnvFile != want {
			t.Errorf("with path %q, EnvFile = %q, want %q", path, o.EnvFile, want)
		}
	}
}

func TestOnlyLocalProjectsHaveTheirOwnState(t *testing.T) {
	project := func(dotenv string) string {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, ".env"), []byte(dotenv), 0o600); err != nil {
			t.Fatal(err)
		}
		return dir
	}
	shop, release := project("APP_ENV=local"), t.TempDir()
	if err := os.Symlink(filepath.Join(shop, ".env"), filepath.Join(release, ".env")); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		one, other, env string
		shared          bool
	}{
		"two local projects":           {one: shop, other: project(`APP_ENV="local"`)},
		"two releases":                 {one: project("APP_ENV=production"), other: project("APP_ENV=production"), shared: true},
		"releases without a .env":      {one: t.TempDir(), other: t.TempDir(), shared: true},
		"releases with a linked .env":  {one: shop, other: release, shared: true},
		"releases that override .env":  {one: shop, other: project("APP_ENV=local"), env: "APP_ENV=production", shared: true},
		"releases that run in systemd": {one: shop, other: project("APP_ENV=local"), env: "STATE_DIRECTORY=/srv", shared: true},
	} {
		stateOf := func(dir string) string {
			t.Chdir(dir)
			state, err := StateDir(Options{Env: []string{"HOME=/home/user", c.env}})
			if err != nil {
				t.Fatal(err)
			}
			return state
		}
		if one, other := stateOf(c.one), stateOf(c.other); (one == other) != c.shared {
			t.Errorf("%s: got %s and %s, want shared = %v", name, one, other, c.shared)
		}
	}
}
