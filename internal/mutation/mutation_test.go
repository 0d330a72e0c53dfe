package mutation_test

import (
	"os/exec"
	"path/filepath"
	"testing"

	"oncegate/internal/mutation"
)

const root = "../.."

// TestOverlays checks that every mutation still matches the source, and that the sabotages
// compile together.
func TestOverlays(t *testing.T) {
	for _, mutations := range mutation.Protections {
		for _, m := range mutations {
			if _, err := mutation.Overlay(root, t.TempDir(), m); err != nil {
				t.Error(err)
			}
		}
	}
	overlay, err := mutation.Overlay(root, t.TempDir(), mutation.Sabotages...)
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("go", "build", "-overlay", overlay, "./engine", "./lock", "./lock/inbox", "./lock/journal", "./lock/store/sqlitestore")
	cmd.Dir = filepath.FromSlash(root)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("go build: %v\n%s", err, out)
	}
}
