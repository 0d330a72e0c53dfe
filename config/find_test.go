package config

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
