package setup

import (
	"os"
	"testing"
	"testing/fstest"
)

func TestCopyAgentKeepsTheKeyOfEachVolume(t *testing.T) {
	keyAfterCopy := func(dir string) string {
		must(t, CopyAgent(fstest.MapFS{"agent.php": {Data: []byte("<?php")}}, dir))
		key, err := os.ReadFile(dir + "/key")
		must(t, err)
		return string(key)
	}
	dir := t.TempDir()
	first := keyAfterCopy(dir)
	if keyAfterCopy(dir) != first {
		t.Error("the second run replaced the key")
	}
	if keyAfterCopy(t.TempDir()) == first {
		t.Error("two volumes have the same key")
	}
}

func TestCopyAgentWritesNothingWithoutTheAgent(t *testing.T) {
	dir := t.TempDir()
	if err := CopyAgent(fstest.MapFS{"artisan": {}}, dir); err == nil {
		t.Error("CopyAgent succeeded without agent.php")
	}
	if files, err := os.ReadDir(dir); err != nil || len(files) > 0 {
		t.Errorf("the volume contains %v (error: %v)", files, err)
	}
}
