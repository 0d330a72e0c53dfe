package setup

import (
	"os"
	"testing"
)

func TestCopyAgentKeepsTheKeyOfEachVolume(t *testing.T) {
	keyAfterCopy := func(dir string) string {
		must(t, CopyAgent(dir))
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
