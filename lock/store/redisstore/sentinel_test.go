//go:build integration

package redisstore_test

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"

	"oncegate/internal/testenv"
	"oncegate/lock/store/redisstore"
)

// With Options.Replicas set, the store follows a Sentinel failover under load and loses no
// event.
func TestSentinel(t *testing.T) {
	first := testenv.Redis(t, "repl-diskless-sync-delay 0")
	host, port, err := net.SplitHostPort(first.Addr)
	if err != nil {
		t.Fatal(err)
	}
	second := testenv.Redis(t, "replicaof "+host+" "+port, "repl-diskless-sync-delay 0")
	at := fmt.Sprintf("127.0.0.1:%d", testenv.Port(t))
	sentinel(t, at, host, port)
	url := "redis+sentinel://" + at + "/0?master_name=main"
	s := openWithCleanup(t, redisstore.Options{URL: url, Replicas: 1})
	// The sentinel must know the replica that it is to promote.
	testenv.Eventually(t, "Sentinel knows the replica", func() bool {
		n, err := raw(t, at).Do(t.Context(), "SENTINEL", "REPLICAS", "main").Slice()
		return err == nil && len(n) == 1
	})
	underLoad(t, s, "failover", func() {
		first.Kill(t)
		testenv.Eventually(t, "the replica is promoted", func() bool { return primary(t, second) })
		first.Start(t) // writes cannot succeed until the new primary has a replica
	})
}

func TestSentinelLogin(t *testing.T) {
	const password, user = "requirepass one", "user app on >one ~* &* +@all"
	for _, c := range []struct{ name, primary, sentinel, login, query string }{
		{"the primary has a password", password, "", ":one", ""},
		{"the sentinels have a password", "", password, ":one", ""},
		{"both have the same password", password, password, ":one", ""},
		{"both have the user", user + "\nrequirepass two", user, "app:one", ""},
		{"each has its own password", "requirepass two", password, ":one", "&password=two"},
		{"the sentinels have a user, the primary a password", "requirepass two", user, "app:one", "&password=two"},
		{"only the primary has a user", user + "\nrequirepass two", "", ":one", "&username=app"},
		{"only the sentinels have a user", "", user, "app:one", "&username=default"},
	} {
		t.Run(c.name, func(t *testing.T) {
			host, port, err := net.SplitHostPort(testenv.Redis(t, c.primary).Addr)
			if err != nil {
				t.Fatal(err)
			}
			at := fmt.Sprintf("127.0.0.1:%d", testenv.Port(t))
			sentinel(t, at, host, port, c.sentinel)
			s := openWithCleanup(t, redisstore.Options{URL: "redis+sentinel://" + c.login + "@" + at + "/0?master_name=main" + c.query})
			if _, err := s.Now(t.Context()); err != nil {
				t.Error(err)
			}
		})
	}
}

// sentinel starts a Sentinel with a quorum of 1 that monitors one primary, named "main".
func sentinel(t *testing.T, at, host, port string, directives ...string) {
	t.Helper()
	path, err := exec.LookPath("redis-server")
	if err != nil {
		t.Fatalf("redis-server is not installed: apt-get install redis-server: %v", err)
	}
	_, own, err := net.SplitHostPort(at)
	if err != nil {
		t.Fatal(err)
	}
	dir := testenv.Dir(t)
	file := dir + "/sentinel.conf"
	conf := "port " + own + "\nbind 127.0.0.1\ndir " + dir + "\nsentinel monitor main " + host + " " + port + " 1\n" +
		"sentinel down-after-milliseconds main 1000\nsentinel failover-timeout main 5000\n" + strings.Join(directives, "\n") + "\n"
	if err := os.WriteFile(file, []byte(conf), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := testenv.Own(file); err != nil {
		t.Fatal(err)
	}
	testenv.Run(t, testenv.Command{
		Name: "redis-sentinel", Path: path, Args: []string{file, "--sentinel"}, Dir: dir, Unprivileged: true,
		Ready: func() error {
			conn, err := net.Dial("tcp", at)
			if err != nil {
				return err
			}
			return conn.Close()
		},
	})
}
