package differential

import (
	"database/sql"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/redis/go-redis/v9"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
	"oncegate/transport/agentproto"
)

// A database is a kind of database for the app, and the modes that the agent accepts on it.
type database struct {
	name   string
	modes  []agentproto.Mode
	create func(*testing.T) harness.Database
}

var (
	bothModes = []agentproto.Mode{agentproto.Track, agentproto.Transaction}

	postgres  = database{"PostgreSQL", bothModes, func(t *testing.T) harness.Database { return harness.OnPostgres(t, servers.Postgres(t)) }}
	databases = []database{
		postgres,
		{"MariaDB", bothModes, onMariaDB},
		{"SQLite", []agentproto.Mode{agentproto.Track}, func(t *testing.T) harness.Database {
			return harness.OnSQLite(writeFile(t, testenv.DataDir(t)+"/shop.sqlite", ""))
		}},
	}
)

// onMariaDB uses MySQL instead under scripts/with-mysql. Transactions need a setting there.
func onMariaDB(t *testing.T) harness.Database {
	db := harness.OnMariaDB(t, servers.MariaDB(t))
	if os.Getenv("TESTENV_MYSQLD") != "" {
		execute(t, db.Open(t), "SET GLOBAL innodb_deadlock_detect = OFF")
	}
	return db
}

// A site is the app and its services. It has one PHP process with the agent and one without, and
// runs one event at a time.
type site struct {
	root, agentDir, keyFile string
	aloneURL, agentURL      string
	sender                  *harness.Sender

	db, tenantDB *sql.DB
	redis        *redis.Client
	redisSocket  string
	apiAddr      string
	api          atomic.Pointer[apiServer]
	serving      sync.WaitGroup

	// These belong to the current event.
	journal     *os.File
	failure     atomic.Value // of type failure
	attempts    atomic.Int32
	beforeRetry atomic.Pointer[func()]
	jobResults  chan string
}

// newSite starts a site. agentINI contains further settings for the PHP process that has the agent.
func newSite(t *testing.T, db database, agentINI ...string) *site {
	dir := testenv.DataDir(t)
	s := &site{
		root:        dir + "/app",
		agentDir:    dir + "/php",
		keyFile:     writeFile(t, dir+"/key", "the-ticket-key-of-the-end-to-end-tests"),
		sender:      harness.NewSender(),
		redisSocket: dir + "/redis.sock",
		apiAddr:     fmt.Sprint("127.0.0.1:", testenv.Port(t)),
		jobResults:  make(chan string, 1),
	}
	t.Cleanup(s.serving.Wait)
	t.Cleanup(s.sender.Close)
	s.failure.Store(calm)
	s.install(t)
	s.startServices(t, db)
	s.aloneURL = s.startPHP(t)
	agentINI = append([]string{"auto_prepend_file=" + s.agentDir + "/agent.php", "oncegate.key_file=" + s.keyFile}, agentINI...)
	s.agentURL = s.startPHP(t, agentINI...)
	s.post(t, "/test/migrate", newEvent(""))
	return s
}

func (s *site) install(t *testing.T) {
	harness.InstallApp(t, s.root, "testdata/overlay")
	check(t, os.CopyFS(s.agentDir, os.DirFS("../../php")))
	// The worker's wrapper needs this file, which Debian's Laravel does not have.
	check(t, os.Mkdir(s.root+"/vendor", 0o755))
	writeFile(t, s.root+"/vendor/autoload.php", "<?php require __DIR__.'/../bootstrap/autoload.php';")

	journal, err := os.OpenFile(writeFile(t, s.root+"/storage/journal", ""), os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { journal.Close() })
	s.journal = journal
}

// startServices starts everything that the app connects to, and writes its .env file.
func (s *site) startServices(t *testing.T, db database) {
	main, tenant := db.create(t), db.create(t)
	s.db = main.Open(t)
	s.tenantDB = tenant.Open(t)

	redisAddr := testenv.Redis(t, "appendonly no", "unixsocket "+s.redisSocket, "unixsocketperm 777").Addr
	s.redis = redis.NewClient(&redis.Options{Addr: redisAddr})
	t.Cleanup(func() { s.redis.Close() })

	s.startAPI(t)
	t.Cleanup(func() { s.api.Load().Close() })

	mux := http.NewServeMux()
	mux.HandleFunc("/attempt", s.serveAttempt)
	mux.HandleFunc("/job", s.serveJobResult)
	test := httptest.NewServer(mux)
	t.Cleanup(test.Close)

	env := main.Env()
	env["APP_KEY"] = strings.Repeat("k", 32)
	env["TENANT_DATABASE"] = tenant.Env()["DB_DATABASE"]
	env["REDIS_SOCKET"] = s.redisSocket
	env["WORKER_REDIS_URL"] = "redis://" + redisAddr + "/1"
	env["MAIL_PORT"] = s.startMailServer(t)
	env["API_URL"] = "http://" + s.apiAddr
	env["TEST_URL"] = test.URL
	var dotenv strings.Builder
	for name, value := range env {
		fmt.Fprintf(&dotenv, "%s=%q\n", name, value)
	}
	writeFile(t, s.root+"/.env", dotenv.String())
}

func (s *site) startPHP(t *testing.T, ini ...string) (url string) {
	ini = append(ini, "opcache.file_update_protection=0", "opcache.validate_timestamps=0")
	ini = append(ini, "display_errors=0", "output_buffering=4096") // as in php.ini-production
	shop := harness.Shop{Root: s.root, FPM: testenv.PHPFPM(t, testenv.Pool{Children: 1, INI: ini})}
	return testenv.Nginx(t, func(listen, _ string) string { return shop.Site(listen) }).URL
}

// awaitIdle waits for the work that PHP does after a response.
func (s *site) awaitIdle(t *testing.T) {
	for _, url := range []string{s.aloneURL, s.agentURL} {
		if response := s.sender.Send(t.Context(), url+"/idle.php", newEvent("").Delivery()); !response.OK() {
			t.Fatalf("idle.php returned %v", response)
		}
	}
}

// post sends the event to a path of the app alone, and returns the response's body.
func (s *site) post(t *testing.T, path string, e harness.Event) []byte {
	response := s.sender.Send(t.Context(), s.aloneURL+path, e.Delivery())
	if !response.OK() {
		t.Fatalf("%s returned %v", path, response)
	}
	return response.Body
}

// handlers returns the handlers that suit the site's database and Laravel version.
func (s *site) handlers(t *testing.T) (handlers []handler) {
	check(t, json.Unmarshal(s.post(t, "/test/handlers", newEvent("")), &handlers))
	if len(handlers) == 0 {
		t.Fatal("the app has no handlers")
	}
	t.Logf("%d handlers", len(handlers))
	return handlers
}

// check reports an error. Unlike t.Fatal, it can be called from any goroutine.
func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Error(err)
	}
}

func execute(t *testing.T, db *sql.DB, statement string) {
	t.Helper()
	_, err := db.ExecContext(t.Context(), statement)
	check(t, err)
}

// writeFile creates a file that belongs to PHP's user, and returns its path.
func writeFile(t *testing.T, path, text string) string {
	t.Helper()
	check(t, os.WriteFile(path, []byte(text), 0o644))
	check(t, testenv.Own(path))
	return path
}
