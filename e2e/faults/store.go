package faults

import (
	"context"
	"database/sql"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	_ "modernc.org/sqlite" // database/sql driver

	"oncegate/internal/testenv"
)

// A Store is the claim store of a scenario: either a SQLite file or a server that the test
// can pause, kill and restart.
type Store struct {
	Name   string
	Addr   string           // the server's host:port
	Server *testenv.Process // nil for SQLite
	url    func(addr string) string
	clock  *testenv.Clock // nil for SQLite
	ahead  time.Duration  // offset of clock from the host's clock
}

// NewStore starts the named store: sqlite, postgres, mariadb or redis. Scenarios can share
// it if they run one at a time.
func NewStore(t testing.TB, name string) *Store {
	t.Helper()
	switch name {
	case "sqlite":
		return &Store{Name: name}
	case "postgres":
		p := testenv.Postgres(t)
		return newServer(t, name, p.Process, p.URL("postgres"))
	case "mariadb":
		m := testenv.MariaDB(t)
		return newServer(t, name, m.Process, m.URL(m.Database(t)))
	case "redis":
		r := testenv.Redis(t)
		return newServer(t, name, r.Process, r.URL)
	}
	t.Fatalf("unknown store %q; use sqlite, postgres, mariadb or redis", name)
	return nil
}

func newServer(t testing.TB, name string, p *testenv.Process, at string) *Store {
	u, err := url.Parse(at)
	if err != nil {
		panic(err) // testenv returns valid URLs
	}
	s := &Store{Name: name, Addr: u.Host, Server: p, clock: testenv.NewClock(t), url: func(addr string) string {
		return strings.Replace(at, u.Host, addr, 1)
	}}
	p.Stop(t)
	p.UseClock(s.clock)
	p.Start(t)
	return s
}

// URL returns the store's direct URL. file is the database path if the store is SQLite.
func (s *Store) URL(file string) string {
	if s.Server == nil {
		return "sqlite:" + file
	}
	return s.url(s.Addr)
}

// URLThrough returns the URL that reaches the store's server through w.
func (s *Store) URLThrough(w *Wire) string { return s.url(w.Addr) }

// lockFile takes the write lock of a SQLite database and holds it until unlock is called.
func lockFile(ctx context.Context, path string) (unlock func() error, err error) {
	db, err := sql.Open("sqlite", "file:"+path+"?_txlock=exclusive&_pragma=busy_timeout(3000)")
	if err != nil {
		return nil, err
	}
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return nil, fmt.Errorf("lock %s: %w", path, firstError(err, db.Close()))
	}
	return func() error { return firstError(tx.Rollback(), db.Close()) }, nil
}

func firstError(first, second error) error {
	if first != nil {
		return first
	}
	return second
}

// lockOut is like lockFile but retries, and fails the test on error.
func lockOut(t testing.TB, path string) (unlock func()) {
	t.Helper()
	var release func() error
	var err error
	for range 10 { // a gate may hold the lock
		if release, err = lockFile(t.Context(), path); err == nil {
			break
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	return func() {
		if err := release(); err != nil {
			t.Error(err)
		}
	}
}

// Connect returns a store URL for each replica, and a function that makes the store
// unavailable to all of them. That function drops the connections to a server, or locks the
// SQLite file.
func (s *Store) Connect(t testing.TB, file string, gates int) (urls []string, disconnect func() (reconnect func())) {
	t.Helper()
	if s.Server == nil {
		for range gates {
			urls = append(urls, s.URL(file))
		}
		return urls, func() func() { return lockOut(t, file) }
	}
	var wires []*Wire
	for i := range gates {
		w := NewWire(t, "127.0.0.1", s.Addr, uint64(i))
		wires, urls = append(wires, w), append(urls, s.url(w.Addr))
	}
	set := func(m Mode) {
		for _, w := range wires {
			w.Set(m)
		}
	}
	return urls, func() func() {
		set(Mode{Down: true})
		return func() { set(Mode{}) }
	}
}
