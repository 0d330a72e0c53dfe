package testenv

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"
)

// A RedisServer is a running redis-server or valkey-server with a temporary data directory.
type RedisServer struct {
	*Process
	// Addr is the host:port, and URL is the redis:// URL of database 0.
	Addr, URL string
	// Dir contains the data and redis.conf.
	Dir string
}

// Redis starts a redis-server for one test. By default it syncs every write to disk and
// never evicts keys. Directives are extra redis.conf lines, such as "maxmemory 20mb".
func Redis(t testing.TB, directives ...string) *RedisServer {
	t.Helper()
	return forTest(t, func(dir string) (*RedisServer, error) { return newRedis(dir, "redis-server", directives) })
}

// Valkey is like [Redis] but starts valkey-server.
func Valkey(t testing.TB, directives ...string) *RedisServer {
	t.Helper()
	return forTest(t, func(dir string) (*RedisServer, error) { return newRedis(dir, "valkey-server", directives) })
}

// newRedis configures a server. name is both the program and its Debian package.
func newRedis(dir, name string, directives []string) (*RedisServer, error) {
	path, err := program(name, name)
	if err != nil {
		return nil, err
	}
	port, err := freePort()
	if err != nil {
		return nil, err
	}
	conf := append([]string{
		"port " + strconv.Itoa(port),
		"bind 127.0.0.1",
		"daemonize no",
		"dir " + dir,
		`save ""`,
		"appendonly yes",
		"appendfsync always",
		"maxmemory-policy noeviction",
		// By default, a replica that is writing its first AOF after a sync ignores SIGTERM.
		"shutdown-on-sigterm force",
	}, directives...)
	file := dir + "/redis.conf"
	if err := os.WriteFile(file, []byte(strings.Join(conf, "\n")+"\n"), 0o644); err != nil {
		return nil, err
	}
	addr := "127.0.0.1:" + strconv.Itoa(port)
	return &RedisServer{
		Process: NewProcess(Command{
			Name: name, Path: path, Args: []string{file}, Dir: dir, Unprivileged: true,
			Ready: func() error { return pingRedis(addr) },
		}),
		Addr: addr, URL: "redis://" + addr + "/0", Dir: dir,
	}, nil
}

// pingRedis checks that the server replies to PING. A request for a password also counts as
// ready.
func pingRedis(addr string) error {
	conn, err := net.DialTimeout("tcp", addr, time.Second)
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(2 * time.Second)); err != nil {
		return err
	}
	if _, err := conn.Write([]byte("PING\r\n")); err != nil {
		return err
	}
	line, err := bufio.NewReader(conn).ReadString('\n')
	if err != nil {
		return err
	}
	line = strings.TrimSpace(line)
	if line != "+PONG" && !strings.HasPrefix(line, "-NOAUTH") {
		return fmt.Errorf("unexpected reply to PING: %q", line)
	}
	return nil
}
