//go:build unix

package api

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// TestPlantedTokens: a token that somebody else may know lets nobody in.
func TestPlantedTokens(t *testing.T) {
	const known = "a-token-that-somebody-else-knows"
	plant := func(t *testing.T, mode os.FileMode) (dir, file string) {
		t.Helper()
		dir = t.TempDir()
		file = filepath.Join(dir, TokenFile)
		if err := os.WriteFile(file, []byte(known), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chmod(file, mode); err != nil {
			t.Fatal(err)
		}
		return dir, file
	}
	for name, c := range map[string]struct {
		plant func(t *testing.T) string
		taken bool
	}{
		"one's own":         {func(t *testing.T) string { dir, _ := plant(t, 0o600); return dir }, true},
		"for a pod's group": {func(t *testing.T) string { dir, _ := plant(t, 0o660); return dir }, true},
		"readable by all":   {func(t *testing.T) string { dir, _ := plant(t, 0o604); return dir }, false},
		"changeable by all": {func(t *testing.T) string { dir, _ := plant(t, 0o602); return dir }, false},
		"a link to one": {func(t *testing.T) string {
			_, file := plant(t, 0o600)
			dir := t.TempDir()
			if err := os.Symlink(file, filepath.Join(dir, TokenFile)); err != nil {
				t.Fatal(err)
			}
			return dir
		}, false},
		"a pipe": {func(t *testing.T) string {
			dir := t.TempDir()
			if err := syscall.Mkfifo(filepath.Join(dir, TokenFile), 0o600); err != nil {
				t.Fatal(err)
			}
			return dir
		}, false},
		"a folder": {func(t *testing.T) string {
			dir := t.TempDir()
			if err := os.Mkdir(filepath.Join(dir, TokenFile), 0o700); err != nil {
				t.Fatal(err)
			}
			return dir
		}, false},
	} {
		t.Run("S16 "+name, func(t *testing.T) {
			secret, err := OwnToken(c.plant(t))
			if (err == nil) != c.taken || c.taken && secret != known || !c.taken && strings.Contains(secret, known) {
				t.Errorf("%q, %v", secret, err)
			}
		})
	}
	t.Run("S16 another user's, in a folder of all", func(t *testing.T) { testAnotherUsers(t, plant) })
}

func testAnotherUsers(t *testing.T, plant func(t *testing.T, mode os.FileMode) (dir string, file string)) {
	if os.Geteuid() != 0 {
		t.Skip("another user's file takes root to make; the machine of CI has it")
	}
	dir, file := plant(t, 0o600)
	if err := os.Chmod(dir, 0o1777); err != nil {
		t.Fatal(err)
	}
	if err := os.Chown(file, 65534, 65534); err != nil {
		t.Fatal(err)
	}
	if secret, err := OwnToken(dir); err == nil || !strings.Contains(err.Error(), "another user") {
		t.Errorf("%q, %v", secret, err)
	}
	if err := os.Chmod(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Chown(dir, 65534, 65534); err != nil {
		t.Fatal(err)
	}
	if _, err := OwnToken(dir); err != nil {
		t.Errorf("root looks into another's folder: %v", err)
	}
}
