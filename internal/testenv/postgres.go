package testenv

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
)

// A PostgresServer is a running PostgreSQL server with a temporary data directory.
type PostgresServer struct {
	*Process
	// Port is the server's port on 127.0.0.1. User is a superuser.
	Port           int
	User, Password string
	// Dir contains the server's files.
	Dir string
}

// Postgres starts a PostgreSQL server for one test, with optional settings such as
// "max_connections=20".
func Postgres(t testing.TB, settings ...string) *PostgresServer {
	t.Helper()
	return forTest(t, func(dir string) (*PostgresServer, error) { return newPostgres(dir, settings) })
}

// Postgres returns the package's PostgreSQL server.
func (s *Set) Postgres(t testing.TB) *PostgresServer {
	t.Helper()
	return get(t, s, &s.postgres, func(dir string) (*PostgresServer, error) { return newPostgres(dir, nil) })
}

// Standby starts a copy of p for one test, which follows p by streaming replication.
func (p *PostgresServer) Standby(t testing.TB) *PostgresServer {
	t.Helper()
	return forTest(t, func(dir string) (*PostgresServer, error) {
		backup, err := postgresProgram("pg_basebackup")
		if err != nil {
			return nil, err
		}
		cmd := UnprivilegedCommand(dir, backup, "--dbname="+p.URL("postgres"), "--pgdata=data", "--write-recovery-conf", "--checkpoint=fast", "--no-sync")
		if out, err := cmd.CombinedOutput(); err != nil {
			return nil, fmt.Errorf("pg_basebackup: %w\n%s", err, out)
		}
		return postgresIn(dir, nil)
	})
}

const postgresUser, postgresPassword = "once", "once"

func newPostgres(dir string, settings []string) (*PostgresServer, error) {
	initdb, err := postgresProgram("initdb")
	if err != nil {
		return nil, err
	}
	if err := os.WriteFile(dir+"/password", []byte(postgresPassword), 0o644); err != nil {
		return nil, err
	}
	// The default user authenticates with MD5, because tests connect thousands of times and
	// SCRAM is slow. Roles that tests create use SCRAM.
	err = initData(dir, initdb, "--pgdata=data", "--username="+postgresUser, "--pwfile=password", "--auth=md5", "--encoding=UTF8", "--no-locale", "--no-sync")
	if err != nil {
		return nil, err
	}
	return postgresIn(dir, settings)
}

// postgresIn configures a server for the existing data in dir.
func postgresIn(dir string, settings []string) (*PostgresServer, error) {
	path, err := postgresProgram("postgres")
	if err != nil {
		return nil, err
	}
	port, err := freePort()
	if err != nil {
		return nil, err
	}
	p := &PostgresServer{Port: port, User: postgresUser, Password: postgresPassword, Dir: dir}
	args := []string{"-D", dir + "/data", "-p", strconv.Itoa(port), "-k", dir, "-h", "127.0.0.1", "-c", "password_encryption=scram-sha-256"}
	for _, s := range settings {
		args = append(args, "-c", s)
	}
	p.Process = NewProcess(Command{
		Name: "postgres", Path: path, Args: args, Dir: dir, Unprivileged: true,
		StopSignal: syscall.SIGINT, // ends sessions; SIGTERM would wait for them
		Ready:      func() error { return p.run("postgres", "SELECT 1", stopTimeout) },
	})
	return p, nil
}

// postgresProgram finds a program of the newest PostgreSQL that is installed.
func postgresProgram(name string) (string, error) {
	found, err := filepath.Glob("/usr/lib/postgresql/*/bin/" + name)
	if err != nil {
		return "", err
	}
	newest, highest := []string(nil), -1.0
	for _, path := range found {
		version := filepath.Base(filepath.Dir(filepath.Dir(path)))
		if n, err := strconv.ParseFloat(version, 64); err == nil && n > highest {
			newest, highest = []string{path}, n
		}
	}
	return program(name, "postgresql", newest...)
}

// Database makes an empty database for one test, drops it when the test ends,
// and returns its name.
func (p *PostgresServer) Database(t testing.TB) string {
	t.Helper()
	name := databaseName()
	p.Exec(t, "postgres", "CREATE DATABASE "+name)
	t.Cleanup(func() { p.Exec(t, "postgres", "DROP DATABASE "+name+" WITH (FORCE)") })
	return name
}

// URL returns the postgres:// URL of a database.
func (p *PostgresServer) URL(database string) string { return p.urlAt(p.Port, database) }

// FailoverURL is like URL, but lists next as a second host.
func (p *PostgresServer) FailoverURL(next *PostgresServer, database string) string {
	return fmt.Sprintf("postgres://%s:%s@127.0.0.1:%d,127.0.0.1:%d/%s?sslmode=disable", p.User, p.Password, p.Port, next.Port, database)
}

func (p *PostgresServer) urlAt(port int, database string) string {
	u := url.URL{
		Scheme: "postgres", User: url.UserPassword(p.User, p.Password),
		Host: "127.0.0.1:" + strconv.Itoa(port), Path: "/" + database, RawQuery: "sslmode=disable",
	}
	return u.String()
}

// Exec runs statements in a database on a new connection.
func (p *PostgresServer) Exec(t testing.TB, database, statements string) {
	t.Helper()
	if err := p.run(database, statements, statementTimeout); err != nil {
		t.Errorf("testenv: %s: %v", statements, err)
	}
}

func (p *PostgresServer) run(database, statements string, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	conn, err := pgx.Connect(ctx, p.URL(database))
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	_, err = conn.PgConn().Exec(ctx, statements).ReadAll()
	return err
}

// A PgBouncerServer is a running PgBouncer in front of a PostgreSQL server.
type PgBouncerServer struct {
	*Process
	postgres *PostgresServer
	port     int
}

// PgBouncer starts a PgBouncer in transaction mode for one test; settings are
// further lines of its configuration, such as "default_pool_size = 5".
func PgBouncer(t testing.TB, p *PostgresServer, settings ...string) *PgBouncerServer {
	t.Helper()
	return forTest(t, func(dir string) (*PgBouncerServer, error) { return newPgBouncer(dir, p, settings) })
}

func newPgBouncer(dir string, p *PostgresServer, settings []string) (*PgBouncerServer, error) {
	path, err := program("pgbouncer", "pgbouncer")
	if err != nil {
		return nil, err
	}
	port, err := freePort()
	if err != nil {
		return nil, err
	}
	users, conf := dir+"/users.txt", dir+"/pgbouncer.ini"
	lines := fmt.Sprintf(`[databases]
* = host=127.0.0.1 port=%d
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = %d
unix_socket_dir =
auth_type = md5
auth_file = %s
pool_mode = transaction
max_client_conn = 200
`, p.Port, port, users)
	for _, s := range settings {
		lines += s + "\n"
	}
	for file, text := range map[string]string{users: fmt.Sprintf("%q %q\n", p.User, p.Password), conf: lines} {
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			return nil, err
		}
	}
	b := &PgBouncerServer{postgres: p, port: port}
	b.Process = NewProcess(Command{
		Name: "pgbouncer", Path: path, Args: []string{conf}, Dir: dir, Unprivileged: true,
		StopSignal: syscall.SIGTERM, Ready: b.ping,
	})
	return b, nil
}

// URL returns the postgres:// URL of a database, through the bouncer.
func (b *PgBouncerServer) URL(database string) string { return b.postgres.urlAt(b.port, database) }

func (b *PgBouncerServer) ping() error {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	conn, err := pgx.Connect(ctx, b.URL("postgres"))
	if err != nil {
		return err
	}
	return conn.Close(ctx)
}
