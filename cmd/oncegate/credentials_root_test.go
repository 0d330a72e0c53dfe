//go:build integration

package main

import (
	"os"
	"path/filepath"
	"testing"

	"oncegate/config"
	"oncegate/internal/untrusted"
)

func TestRootGivesSpareKeyToOwnerOfStore(t *testing.T) {
	t.Parallel()
	const service = 65532
	f := newFixture(t)
	writeFile(t, f.file, f.configText("http://127.0.0.1:1", ""))
	f.shell(t, "oncegate store migrate")
	if err := os.Chown(f.config(t).Store.Path, service, service); err != nil {
		t.Fatal(err)
	}
	f.start(t)
	key, err := os.Stat(filepath.Join(filepath.Dir(f.file), config.SpareKeyFile))
	if err != nil {
		t.Fatal(err)
	}
	if uid, _ := untrusted.OwnerOf(key); uid != service || key.Mode() != 0o600 {
		t.Errorf("the key has the owner %d and the mode %v, want %d and -rw-------", uid, key.Mode(), service)
	}
}
