package configfile_test

import (
	"os"
	"path/filepath"
	"testing"

	"oncegate/config/configfile"
)

func TestConfigurationBesideInitsRecordIsFromInit(t *testing.T) {
	dir := t.TempDir()
	for _, step := range []struct {
		create, load string
		want         bool
	}{
		{configfile.DefaultPath, configfile.DefaultPath, false},
		{configfile.InitRecord, configfile.DefaultPath, true},
		{"other.yaml", "other.yaml", false},
	} {
		if err := os.WriteFile(filepath.Join(dir, step.create), []byte("version: 1"), 0o600); err != nil {
			t.Fatal(err)
		}
		c, err := configfile.Load(configfile.Options{Path: filepath.Join(dir, step.load)}, configfile.SectionFile)
		if err != nil {
			t.Fatal(err)
		}
		if c.FromInit != step.want {
			t.Errorf("after creating %s: FromInit = %t, want %t", step.create, c.FromInit, step.want)
		}
	}
}
