package sqlitestore_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"oncegate/lock"
	"oncegate/lock/store/sqlitestore"
	"oncegate/lock/store/storetest"
)

func copyFile(t *testing.T, from, to string) {
	t.Helper()
	data, err := os.ReadFile(from)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(to, data, 0o600); err != nil {
		t.Fatal(err)
	}
}

// The store must stop working if its files are removed or replaced while they are open.
func TestFileReplaced(t *testing.T) {
	rename := func(t *testing.T, from, to string) {
		t.Helper()
		if err := os.Rename(from, to); err != nil {
			t.Fatal(err)
		}
	}
	for name, replace := range map[string]func(t *testing.T, path string){
		"the file is removed": func(t *testing.T, path string) { rename(t, path, path+".gone") },
		"the file is replaced": func(t *testing.T, path string) {
			copyFile(t, path, path+".new")
			rename(t, path+".new", path)
		},
		"the folder is moved away": func(t *testing.T, path string) { rename(t, filepath.Dir(path), filepath.Dir(path)+".gone") },
		"the folder is replaced": func(t *testing.T, path string) {
			rename(t, filepath.Dir(path), filepath.Dir(path)+".gone")
			if err := os.Mkdir(filepath.Dir(path), 0o700); err != nil {
				t.Fatal(err)
			}
			copyFile(t, filepath.Join(filepath.Dir(path)+".gone", filepath.Base(path)), path)
		},
		"the log is removed":              func(t *testing.T, path string) { rename(t, path+"-wal", path+".gone") },
		"the index of the log is removed": func(t *testing.T, path string) { rename(t, path+"-shm", path+".gone") },
	} {
		for _, opened := range []string{"reader and writer", "writer"} {
			t.Run(name+", "+opened, func(t *testing.T) { testFileReplaced(t, opened, replace, name) })
		}
	}
	t.Run("the file is put back", func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "claims.db")
		s := open(t, path, sqlitestore.Options{})
		if err := apply(s, storetest.Begin("e")); err != nil {
			t.Fatal(err)
		}
		rename(t, path, path+".gone")
		if err := apply(s, storetest.Begin("other")); !errors.Is(err, lock.ErrUnusable) {
			t.Errorf("a begin: %v", err)
		}
		rename(t, path+".gone", path)
		if err := apply(s, storetest.Begin("other")); err != nil {
			t.Error(err)
		}
	})
}

func testFileReplaced(t *testing.T, opened string, replace func(t *testing.T, path string), name string) {
	dir := filepath.Join(t.TempDir(), "state")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(dir, "claims.db")
	s := open(t, path, sqlitestore.Options{})
	c := storetest.Begin("e")
	if err := apply(s, c); err != nil {
		t.Fatal(err)
	}
	if opened != "writer" {
		if _, err := s.Read(t.Context(), []lock.Key{c.Next.Key}); err != nil {
			t.Fatal(err)
		}
	}
	replace(t, path)
	for range 2 {
		if err := apply(s, storetest.Begin("other")); !errors.Is(err, lock.ErrUnusable) || !strings.Contains(err.Error(), "restart oncegate") {
			t.Errorf("Apply = %v, want ErrUnusable with advice to restart", err)
		}
		if _, err := s.Read(t.Context(), []lock.Key{c.Next.Key}); !errors.Is(err, lock.ErrUnusable) && (opened != "writer" || !strings.HasPrefix(name, "the log") && !strings.HasPrefix(name, "the index")) {
			t.Errorf("Read = %v, want ErrUnusable", err)
		}
	}
	if _, err := s.Check(t.Context()); !errors.Is(err, lock.ErrUnusable) && opened != "writer" {
		t.Errorf("Check = %v, want ErrUnusable", err)
	}
	if strings.Contains(name, "file is removed") {
		if _, err := os.Stat(path); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("the store recreated the removed file (stat error: %v)", err)
		}
	}
}

func TestTableDropped(t *testing.T) {
	path := filepath.Join(t.TempDir(), "claims.db")
	s := open(t, path, sqlitestore.Options{})
	storetest.Dropped(t, s, func() {
		db := raw(t, path)
		defer db.Close()
		if _, err := db.Exec("DROP TABLE claims"); err != nil {
			t.Fatal(err)
		}
	})
}
