package doctor

import (
	"database/sql"
	"os"
	"path/filepath"
	"strings"
	"testing"

	_ "modernc.org/sqlite"

	"oncegate/lock/sqlitelock"
)

func TestPoolBehindALink(t *testing.T) {
	t.Run("Debian's php-fpm.sock links to a versioned socket", func(t *testing.T) {
		dir := t.TempDir()
		socket, link := filepath.Join(dir, "php8.2-fpm.sock"), filepath.Join(dir, "php-fpm.sock")
		if err := os.WriteFile(socket, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Symlink(socket, link); err != nil {
			t.Fatal(err)
		}
		pools := filepath.Join(dir, "www.conf")
		if err := os.WriteFile(pools, []byte("[www]\nlisten = "+socket+"\nrequest_terminate_timeout = 15s\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		o := Options{Config: load(t, "upstream: fcgi+unix:"+link+"?root=/x\n", ""), FPM: []string{pools}}
		want(t, Examine(t.Context(), o), "app_limit", OK, "ends a request after 15s")
	})
}

func TestNewerTables(t *testing.T) {
	t.Run("advice mentions the newer release instead of credentials", func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "oncegate.db")
		made := sqlitelock.Open(path, sqlitelock.Options{})
		if err := made.Migrate(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := made.Close(); err != nil {
			t.Fatal(err)
		}
		db, err := sql.Open("sqlite", path)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := db.Exec("ALTER TABLE claims RENAME COLUMN record TO other; PRAGMA user_version = 1000"); err != nil {
			t.Fatal(err)
		}
		if err := db.Close(); err != nil {
			t.Fatal(err)
		}
		store := sqlitelock.Open(path, sqlitelock.Options{NoMigrate: true})
		defer store.Close()
		for _, f := range Examine(t.Context(), Options{Config: load(t, "", ""), Store: store}) {
			if f.What == "store" && f.Verdict == Error {
				if !strings.Contains(f.Advice, "newer") || strings.Contains(f.Advice, "password") {
					t.Errorf("%s; %s", f.Found, f.Advice)
				}
				return
			}
		}
		t.Error("no error was reported")
	})
}
