//go:build integration

package cli

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"oncegate/internal/testenv"
)

// newSiteOnAppDatabase returns a site that init has set up with the store saved, and whose .env names
// the database in dotenv. It also returns the flag that init needs to find nginx's file.
func newSiteOnAppDatabase(t *testing.T, saved, dotenv string) (f undoFixture, nginxFlag string) {
	f = newUndoFixture(t)
	app := testenv.Dir(t)
	nginx, store := filepath.Join(f.system, "nginx.conf"), filepath.Join(f.system, "store.secret")
	writeFile(t, nginx, "http { include conf.d/*.conf; server { server_name shop.example; root "+app+"; fastcgi_pass 127.0.0.1:9000; } }")
	writeFile(t, store, saved+"\n")
	writeFile(t, filepath.Join(app, ".env"), "DB_URL="+dotenv)
	for _, path := range []string{app, filepath.Join(app, ".env")} { // root reads the file as another user
		if err := os.Chmod(path, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	f.configure("whsec_of_these_tests_only", "namespace: shop\npublic_url: https://shop.example\nstore: file:"+store+"\n")
	record := fmt.Sprintf(`{"name": "shop.example", "kind": "php", "dir": %q, "nginx": %q, "listen": "127.0.0.1:2", "inner": "127.0.0.1:1",
		"env_reader": {}, "lines": {}, "files": {%q: {"written": {"text": %q, "mode": 256}}}}`, app, nginx, store, saved+"\n")
	writeFile(t, filepath.Join(f.system, "init.json"), record)
	return f, " --nginx " + nginx
}

func TestNewDatabasePasswordStopsInitAndNamesTheCure(t *testing.T) {
	const cure = "`oncegate init --site shop.example --store laravel --apply`"
	for _, kind := range []string{"PostgreSQL", "MariaDB"} {
		t.Run(kind, func(t *testing.T) {
			current := moveTargets[kind](t).URL
			u, err := url.Parse(current)
			if err != nil {
				t.Fatal(err)
			}
			u.User = url.UserPassword(u.User.Username(), "hunter2")
			refused := u.String()

			f, nginx := newSiteOnAppDatabase(t, refused, current)
			out := f.do("init --apply"+nginx, exitUnavailable, cure) + f.do("status", exitUnavailable, cure)
			if !strings.Contains(out, "nothing was changed") || strings.Contains(out, "hunter2") {
				t.Errorf("want a refusal without the password, got:\n%s", out)
			}
			f.do("init --mode off"+nginx, exitOK, "Add --apply")

			// The store still accepts the saved password.
			f, nginx = newSiteOnAppDatabase(t, current, refused)
			f.do("store migrate", exitOK, "")
			f.do("init"+nginx, exitOK, "Add --apply")
		})
	}
}
