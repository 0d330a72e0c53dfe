package agent

import (
	"cmp"
	"database/sql"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
	"oncegate/transport/agentproto"
)

// A database is the kind of database that the app uses.
type database string

const (
	postgres database = "PostgreSQL"
	mariaDB  database = "MariaDB"
	sqlite   database = "SQLite"
)

var (
	databases = []database{postgres, mariaDB, sqlite}
	// transactionDatabases are those on which the agent accepts "agent: transaction".
	transactionDatabases = []database{postgres, mariaDB}
)

// modes returns the agent's modes that work on the database.
func (db database) modes() []agentproto.Mode {
	if slices.Contains(transactionDatabases, db) {
		return []agentproto.Mode{agentproto.Track, agentproto.Transaction}
	}
	return []agentproto.Mode{agentproto.Track}
}

// ticketKey is the key that oncegate and the agent share.
const ticketKey = "the-ticket-key-of-the-end-to-end-tests"

// siteOptions configures a site. All fields are optional.
type siteOptions struct {
	database database          // the default is PostgreSQL
	modPHP   bool              // use Apache with mod_php, which runs only Laravel 8
	noAgent  bool              // do not load the agent
	ini      []string          // further php.ini settings
	pool     []string          // further lines for PHP-FPM's pool
	env      map[string]string // further variables for the app's .env file
}

// A site is the Laravel app in testdata/overlay, running with an empty database. The
// deliveries sent to a site bypass oncegate, which makes them control runs.
type site struct {
	endpoint
	*probe
	root     string // the app's folder
	agentDir string // a copy of the repository's php folder
	keyFile  string
	fastCGI  string // an upstream that bypasses nginx
	db       *sql.DB
}

func newSite(t *testing.T, o siteOptions) *site {
	t.Helper()
	dir := testenv.DataDir(t)
	s := &site{probe: newProbe(t), root: dir + "/app", agentDir: dir + "/php", keyFile: dir + "/key"}
	harness.InstallApp(t, s.root, "testdata/overlay")
	if err := os.CopyFS(s.agentDir, os.DirFS("../../php")); err != nil {
		t.Fatal(err)
	}
	writeFile(t, s.keyFile, ticketKey)

	env := s.createDatabase(t, cmp.Or(o.database, postgres))
	env["APP_KEY"] = strings.Repeat("k", 32)
	env["PROBE_ADDRESS"] = s.probe.addr
	maps.Copy(env, o.env)
	var dotenv strings.Builder
	for name, value := range env {
		fmt.Fprintf(&dotenv, "%s=%q\n", name, value)
	}
	writeFile(t, s.root+"/.env", dotenv.String())
	s.artisan(t, "migrate", "--force")
	return s.withPHP(t, o)
}

// withPHP returns a copy of the site that has its own web server and PHP. It ignores o.database and o.env.
func (s *site) withPHP(t *testing.T, o siteOptions) *site {
	t.Helper()
	ini := []string{"opcache.file_update_protection=0", "display_errors=0", "log_errors=1"}
	if !o.noAgent {
		ini = append(ini, "auto_prepend_file="+s.agentDir+"/agent.php", "oncegate.key_file="+s.keyFile)
	}
	ini = append(ini, o.ini...)
	served := *s
	if o.modPHP {
		served.endpoint = newEndpoint(t, s.startApache(t, ini))
	} else {
		served.endpoint = newEndpoint(t, served.startNginx(t, ini, o.pool))
	}
	return &served
}

// createDatabase sets s.db and returns the variables that connect Laravel to that database.
func (s *site) createDatabase(t *testing.T, kind database) map[string]string {
	t.Helper()
	var db harness.Database
	switch kind {
	case postgres:
		db = harness.OnPostgres(t, servers.Postgres(t))
	case mariaDB:
		db = harness.OnMariaDB(t, servers.MariaDB(t))
	case sqlite:
		db = harness.OnSQLite(s.root + "/storage/shop.sqlite")
	}
	s.db = db.Open(t)
	s.db.SetMaxOpenConns(4)
	return db.Env()
}

func (s *site) startNginx(t *testing.T, ini, pool []string) (url string) {
	t.Helper()
	shop := harness.Shop{Root: s.root, FPM: testenv.PHPFPM(t, testenv.Pool{Children: 6, INI: ini, Directives: pool})}
	s.fastCGI = shop.FastCGI()
	return testenv.Nginx(t, func(listen, _ string) string { return shop.Site(listen) }).URL
}

func (s *site) startApache(t *testing.T, ini []string) (url string) {
	t.Helper()
	return testenv.ApacheModPHP(t, func(_, dir string) string {
		writeFile(t, dir+"/php.ini", strings.Join(ini, "\n"))
		return fmt.Sprintf(`
PHPIniDir %s
DocumentRoot %[2]s/public
<Directory %[2]s/public>
	RewriteEngine On
	RewriteCond %%{REQUEST_FILENAME} !-f
	RewriteRule ^ index.php [L]
</Directory>
`, dir, s.root)
	}).URL
}

// artisan runs "php artisan" with args.
func (s *site) artisan(t *testing.T, args ...string) {
	t.Helper()
	php, err := exec.LookPath("php")
	if err != nil {
		t.Fatal(err)
	}
	cmd := testenv.UnprivilegedCommand(s.root, php, append([]string{"artisan"}, args...)...)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("artisan %v: %v\n%s", args, err, out)
	}
}

// entries returns the names of the committed rows that the event's handler wrote with
// Event::write, in order and separated by spaces.
func (s *site) entries(t *testing.T, e harness.Event) string {
	t.Helper()
	return s.query(t, "SELECT name FROM entries WHERE event = '"+e.ID+"' ORDER BY id")
}

// query returns the values of a query's only column, separated by spaces.
func (s *site) query(t *testing.T, query string) string {
	t.Helper()
	rows, err := s.db.QueryContext(t.Context(), query)
	if err != nil {
		t.Fatal(err)
	}
	defer rows.Close()
	var values []string
	for rows.Next() {
		var value string
		if err := rows.Scan(&value); err != nil {
			t.Fatal(err)
		}
		values = append(values, value)
	}
	if err := rows.Err(); err != nil {
		t.Fatal(err)
	}
	return strings.Join(values, " ")
}

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}
