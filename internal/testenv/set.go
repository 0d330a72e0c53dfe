package testenv

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"testing"
)

// server is implemented by every server type through its embedded Process.
type server interface {
	start() error
	stop() error
	report(t testing.TB)
}

// forTest creates a server in a new directory, starts it, and stops it when the test ends.
func forTest[S server](t testing.TB, create func(dir string) (S, error)) S {
	t.Helper()
	s, err := create(DataDir(t))
	if err != nil {
		t.Fatalf("testenv: %v", err)
	}
	t.Cleanup(func() {
		if err := s.stop(); err != nil {
			t.Errorf("testenv: %v", err)
		}
		s.report(t)
	})
	if err := s.start(); err != nil {
		t.Fatalf("testenv: %v", err)
	}
	return s
}

// A Set holds the servers that the tests of one package share. Each is started
// when the first test asks for it, and all are stopped by Run. The zero Set is
// ready for use; its methods may be called by parallel tests.
//
// A test that pauses, kills or reconfigures a server starts one of its own
// instead.
type Set struct {
	mu       sync.Mutex // guards the fields below
	stops    []func() error
	mariadb  sharedServer[*MariaDBServer]
	postgres sharedServer[*PostgresServer]
	redis    sharedServer[*RedisServer]
}

// Run runs the package's tests with [Main], stops the servers that they started, and
// returns the exit code for TestMain.
func (s *Set) Run(m *testing.M) int { return s.run(m, os.Stderr) }

func (s *Set) run(m *testing.M, stderr io.Writer) int {
	code := Main(m)
	s.mu.Lock()
	defer s.mu.Unlock()
	var failed error
	for _, stop := range s.stops {
		failed = errors.Join(failed, stop())
	}
	if failed != nil {
		fmt.Fprintln(stderr, "testenv:", failed)
		code = max(code, 1)
	}
	return code
}

// MariaDB returns the package's MariaDB server.
func (s *Set) MariaDB(t testing.TB) *MariaDBServer {
	t.Helper()
	return get(t, s, &s.mariadb, func(dir string) (*MariaDBServer, error) { return newMariaDB(dir, nil) })
}

// Redis returns the package's Redis server, with the defaults of [Redis]. Tests that share
// it must use different key namespaces.
func (s *Set) Redis(t testing.TB) *RedisServer {
	t.Helper()
	return get(t, s, &s.redis, func(dir string) (*RedisServer, error) { return newRedis(dir, "redis-server", nil) })
}

// A sharedServer caches the result of starting one server of a Set.
type sharedServer[S server] struct {
	requested bool
	server    S
	err       error
}

// get starts a server when it is first asked for, and reports its failure to
// every test that asks.
func get[S server](t testing.TB, set *Set, one *sharedServer[S], create func(dir string) (S, error)) S {
	t.Helper()
	set.mu.Lock()
	defer set.mu.Unlock()
	if !one.requested {
		one.requested = true
		one.server, one.err = launch(set, create)
	}
	if one.err != nil {
		t.Fatalf("testenv: %v", one.err)
	}
	return one.server
}

// launch starts a server in a new directory. Set.Run cleans up both.
func launch[S server](set *Set, create func(dir string) (S, error)) (S, error) {
	dir, err := makeDir(serversParent())
	if err != nil {
		return *new(S), err
	}
	set.stops = append(set.stops, func() error { return os.RemoveAll(dir) })
	s, err := create(dir)
	if err != nil {
		return s, err
	}
	// Stop the server before removing its directory.
	set.stops = append([]func() error{s.stop}, set.stops...)
	return s, s.start()
}

// databaseName makes a name that no other test uses.
func databaseName() string { return "t_" + strings.ToLower(rand.Text()[:16]) }
