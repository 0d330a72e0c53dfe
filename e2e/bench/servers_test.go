//go:build integration

package bench

import (
	"bufio"
	"bytes"
	"flag"
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// If bareListen is set in the environment, the test binary runs as a server instead of
// running tests. It is a plain reverse proxy if bareUpstream is also set, and otherwise the
// app. With bareStore, the proxy is a minimalProxy.
const (
	bareListen   = "ONCEGATE_BENCH_LISTEN"
	bareUpstream = "ONCEGATE_BENCH_UPSTREAM"
	bareStore    = "ONCEGATE_BENCH_STORE"
)

func TestMain(m *testing.M) {
	switch listen, upstream := os.Getenv(bareListen), os.Getenv(bareUpstream); {
	case listen == "":
		os.Exit(servers.Run(m))
	case upstream == "":
		fmt.Fprintln(os.Stderr, serveApp(listen))
	case os.Getenv(bareStore) != "":
		fmt.Fprintln(os.Stderr, serveMinimal(listen, upstream, os.Getenv(bareStore)))
	default:
		fmt.Fprintln(os.Stderr, http.ListenAndServe(listen, reverseProxy(upstream)))
	}
	os.Exit(1)
}

// reverseProxy returns an httputil.ReverseProxy with the usual performance tuning.
func reverseProxy(app string) http.Handler {
	to := &url.URL{Scheme: "http", Host: app}
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.MaxIdleConns, transport.MaxIdleConnsPerHost = 256, 256
	transport.DisableCompression = true
	return &httputil.ReverseProxy{
		Rewrite:    func(r *httputil.ProxyRequest) { r.SetURL(to); r.Out.Host = r.In.Host },
		Transport:  transport,
		BufferPool: &buffers{sync.Pool{New: func() any { b := make([]byte, 32<<10); return &b }}},
	}
}

type buffers struct{ pool sync.Pool }

func (b *buffers) Get() []byte  { return *b.pool.Get().(*[]byte) }
func (b *buffers) Put(p []byte) { b.pool.Put(&p) }

// listening returns a check that addr accepts connections.
func listening(addr string) func() error {
	return func() error {
		conn, err := net.DialTimeout("tcp", addr, time.Second)
		if err != nil {
			return err
		}
		return conn.Close()
	}
}

// A server is a process that listens.
type server struct {
	*testenv.Process
	addr string
}

// bare starts a plain httputil.ReverseProxy in front of app, as the baseline for
// comparisons. If app is empty, it starts the app itself.
func bare(t *testing.T, app string, env ...string) *server {
	at := fmt.Sprintf("127.0.0.1:%d", testenv.Port(t))
	return &server{testenv.Run(t, testenv.Command{
		Name: "bare", Path: os.Args[0], Ready: listening(at), Env: append(env, bareListen+"="+at, bareUpstream+"="+app),
	}), at}
}

// app starts a minimal app that uses as little CPU as possible.
func app(t *testing.T) *server { return bare(t, "") }

// serveApp reads each request and responds immediately.
func serveApp(listen string) error {
	l, err := net.Listen("tcp", listen)
	for err == nil {
		var conn net.Conn
		if conn, err = l.Accept(); err == nil {
			go respondAll(conn)
		}
	}
	return err
}

// A GET request for countPath returns the number of POST requests that the app has received.
const countPath = "/count"

var posts atomic.Int64

func respondAll(conn net.Conn) {
	defer conn.Close()
	response := []byte("HTTP/1.1 200 OK\r\nDate: " + time.Now().UTC().Format(http.TimeFormat) +
		"\r\nContent-Type: application/json\r\nCache-Control: no-cache, private\r\nContent-Length: 17\r\n\r\n{\"received\":true}")
	in := bufio.NewReaderSize(conn, 32*kib)
	for length := 0; ; {
		line, err := in.ReadSlice('\n')
		if err != nil {
			return
		}
		if bytes.HasPrefix(line, []byte("GET "+countPath+" ")) {
			fmt.Fprintf(conn, "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n%d", posts.Load())
			return
		}
		if bytes.HasPrefix(line, []byte("POST ")) {
			posts.Add(1)
		}
		if value, ok := bytes.CutPrefix(line, []byte("Content-Length:")); ok {
			length, _ = strconv.Atoi(string(bytes.TrimSpace(value)))
		} else if len(line) == 2 {
			in.Discard(length)
			conn.Write(response)
			length = 0
		}
	}
}

// A gate is a running oncegate.
type gate struct {
	*harness.Gate
	addr string
}

// serveGate starts oncegate in front of the upstream URL. more is YAML to append after the
// settings of the Stripe route.
func serveGate(t *testing.T, binary, upstream, store, more string) *gate {
	program := &harness.Binary{Prebuilt: binary}
	g := program.Serve(t, harness.Config{
		Upstream: strconv.Quote(upstream),
		StateDir: t.TempDir(), // on a real disk, even if TESTENV_DATA is set
		Top:      "namespace: bench\nlog_level: warn\nstore_timeout: 9s\nstore: " + store,
		Routes:   "\n  stripe:\n    path: /stripe/webhook\n    provider: stripe\n    secrets: " + secret + "\n" + more + "\n",
	})
	return &gate{g, g.Addr()}
}

var prebuilt = flag.String("bench.binary", "", "oncegate binary to measure (default: build one)")

// build returns the path of the oncegate binary, building it if necessary.
func build(t *testing.T) string {
	b := &harness.Binary{Prebuilt: *prebuilt}
	t.Cleanup(func() { b.Remove(t) })
	return b.Path(t)
}

// nginx starts nginx in front of the app.
func nginx(t *testing.T, app string) *testenv.NginxServer {
	return testenv.Nginx(t, func(listen, _ string) string {
		return fmt.Sprintf(`
upstream app { server %s; keepalive 64; keepalive_requests 1000000000; }
server {
	listen %s;
	keepalive_requests 1000000000;
	location / { proxy_pass http://app; proxy_http_version 1.1; proxy_set_header Connection ""; proxy_set_header Host $host; }
}`, app, listen)
	})
}

// postgres starts a server with preallocated WAL segments, like a long-running one. A new
// server stalls commits every few seconds while it creates a 16 MB segment.
func postgres(t *testing.T) *testenv.PostgresServer {
	if short() {
		return servers.Postgres(t)
	}
	const segments = 32
	pg := testenv.Postgres(t, fmt.Sprintf("min_wal_size=%dMB", 16*segments))
	for range segments {
		pg.Exec(t, "postgres", "SELECT txid_current(), pg_logical_emit_message(false, '', ''), pg_switch_wal()")
	}
	pg.Exec(t, "postgres", "CHECKPOINT")
	return pg
}

// mariaDB starts a server with MariaDB's default buffer sizes instead of testenv's smaller
// ones.
func mariaDB(t *testing.T) *testenv.MariaDBServer {
	if short() {
		return servers.MariaDB(t)
	}
	return testenv.MariaDB(t, "--innodb-buffer-pool-size=128M", "--innodb-log-file-size=96M")
}
