//go:build integration

package bench

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/jackc/pgx/v5"

	"oncegate/internal/testenv"
)

// A shop is the Laravel app from e2e/testdata/app on PostgreSQL. Its webhook inserts two rows in one
// transaction; see testdata/webhooks.php.
type shop struct {
	root string
	env  map[string]string
	db   *pgx.Conn
}

func newShop(t *testing.T, pg *testenv.PostgresServer) *shop {
	database := pg.Database(t)
	s := &shop{root: testenv.Dir(t), env: map[string]string{
		"STRIPE_WEBHOOK_SECRET": secret, "DB_CONNECTION": "pgsql", "DB_PORT": fmt.Sprint(pg.Port),
		"DB_DATABASE": database, "DB_USERNAME": pg.User, "DB_PASSWORD": pg.Password,
		// Connecting for each request would make the app slow enough to hide oncegate's cost.
		"DB_PERSISTENT": "true",
	}}
	err := errors.Join(
		os.CopyFS(s.root, os.DirFS("../testdata/app")),
		os.Remove(s.root+"/routes/webhooks.php"),
		os.CopyFS(s.root+"/routes", os.DirFS("testdata")),
		os.MkdirAll(s.root+"/bootstrap/cache", 0o755),
		testenv.Own(s.root+"/bootstrap/cache"),
	)
	if err != nil {
		t.Fatal(err)
	}
	migrate := testenv.UnprivilegedCommand(s.root, "php", "artisan", "migrate", "--force")
	for name, value := range s.env {
		migrate.Env = append(migrate.Env, name+"="+value)
	}
	if out, err := migrate.CombinedOutput(); err != nil {
		t.Fatalf("artisan migrate: %v\n%s", err, out)
	}
	pg.Exec(t, database, "CREATE TABLE seen_events (id text PRIMARY KEY)")
	s.db, err = pgx.Connect(t.Context(), pg.URL(database))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.db.Close(t.Context()) })
	return s
}

// serve starts PHP-FPM with optional php.ini settings, and nginx in front of it. It returns
// nginx's address and the URL at which oncegate can reach PHP-FPM directly.
func (s *shop) serve(t *testing.T, ini ...string) (addr, fastCGI string) {
	fpm := testenv.PHPFPM(t, testenv.Pool{Children: senders, Env: s.env, INI: ini})
	front := testenv.Nginx(t, func(listen, _ string) string {
		return fmt.Sprintf(`
server {
	listen %s;
	root %s/public;
	keepalive_requests 1000000000;
	location / { try_files $uri /index.php?$query_string; }
	location = /index.php { fastcgi_pass unix:%s; include /etc/nginx/fastcgi.conf; }
}`, listen, s.root, fpm.Socket)
	})
	return front.Addr, "fcgi+unix:" + fpm.Socket + "?root=" + s.root + "/public"
}

// payments counts the payments for events whose ID starts with prefix.
func (s *shop) payments(t *testing.T, prefix string) (n int64) {
	if err := s.db.QueryRow(t.Context(), "SELECT count(*) FROM payments WHERE starts_with(event, $1)", prefix).Scan(&n); err != nil {
		t.Fatal(err)
	}
	return n
}

// commits returns the number of transactions that have written to the database's server. PostgreSQL
// gives an ID only to those.
func (s *shop) commits(t *testing.T) (n int) {
	if err := s.db.QueryRow(t.Context(), "SELECT txid_snapshot_xmax(txid_current_snapshot())").Scan(&n); err != nil {
		t.Fatal(err)
	}
	return n
}

// installAgent copies the agent to a directory that PHP can read, and creates a
// key. It returns the php.ini settings that load the agent, and the path of the key.
func installAgent(t *testing.T) (ini []string, keyFile string) {
	dir := testenv.Dir(t)
	keyFile = filepath.Join(dir, "key")
	err := errors.Join(os.CopyFS(dir, os.DirFS("../../php")), os.WriteFile(keyFile, []byte(rand.Text()+rand.Text()), 0o644))
	if err != nil {
		t.Fatal(err)
	}
	return []string{"auto_prepend_file=" + dir + "/agent.php", "oncegate.key_file=" + keyFile}, keyFile
}
