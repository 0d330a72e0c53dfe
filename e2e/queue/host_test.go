package queue

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

var (
	binary  harness.Binary
	servers testenv.Set
)

func TestMain(m *testing.M) {
	if settings := os.Getenv(plainConsumerVariable); settings != "" {
		runPlainConsumer(settings)
	}
	os.Exit(binary.Run(m, servers.Run))
}

// limit is the longest time that a test waits for a condition or for a process to exit.
const limit = 3 * time.Minute

func awaitOutput(t *testing.T, p *testenv.Process, text string) {
	t.Helper()
	testenv.EventuallyWithin(t, limit, "the output contains "+text, func() bool { return strings.Contains(string(p.Output().Bytes()), text) })
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// A host runs oncegate and the programs that use its claims API.
type host struct {
	t    *testing.T
	dir  string
	env  []string
	gate *harness.Gate
}

func newHost(t *testing.T) *host {
	dir := testenv.DataDir(t)
	return &host{t: t, dir: dir, env: []string{"PATH=" + os.Getenv("PATH"), "ONCEGATE_CLAIMS=unix:" + dir + "/claims.sock"}}
}

// serve starts oncegate without routes. The lease is short unless top sets it, because a job
// that finds its claim busy is delayed by one lease.
func (h *host) serve(top string) *host {
	if !strings.Contains(top, "lease:") {
		top += "\nlease: 10s\nstore_timeout: 6s"
	}
	h.gate = binary.Serve(h.t, harness.Config{Upstream: "http://127.0.0.1:1", Top: top, Routes: " {}", Env: h.env})
	return h
}

// start runs a program and sends it SIGKILL when the test ends. SIGTERM is not enough: PHP
// loses a signal that arrives while an exception is being thrown, and a queue worker would
// finish its job first.
func (h *host) start(program string, args ...string) *testenv.Process {
	p := testenv.Run(h.t, testenv.Command{Name: filepath.Base(program), Path: program, Args: args, Dir: h.dir, Env: h.env})
	h.t.Cleanup(func() { p.Kill(h.t) })
	return p
}

// wantExit waits for a program to exit, and checks its status and that its output contains
// the texts.
func (h *host) wantExit(p *testenv.Process, status int, texts ...string) {
	h.t.Helper()
	got, output := p.Wait(h.t, limit), string(p.Output().Bytes())
	if got != status || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(output, text) }) {
		h.t.Fatalf("exit status %d; want status %d and output containing %q", got, status, texts)
	}
}

// operate starts an oncegate command that uses the running server's admin API.
func (h *host) operate(args ...string) *testenv.Process {
	return h.start(binary.Path(h.t), append(args, "--admin", h.gate.Admin, "--token-file", filepath.Join(h.gate.StateDir, "admin.token"))...)
}

func (h *host) write(name, text string) {
	check(h.t, os.MkdirAll(filepath.Dir(filepath.Join(h.dir, name)), 0o755))
	check(h.t, os.WriteFile(filepath.Join(h.dir, name), []byte(text), 0o644))
}

func (h *host) wantCount(scope, result string, want float64) {
	h.t.Helper()
	var got float64
	testenv.EventuallyWithin(h.t, limit, "all are counted as "+result, func() bool {
		got = h.gate.Metric(h.t, "oncegate_deliveries_total", "route="+scope, "result="+result)
		return got >= want
	})
	if got != want {
		h.t.Errorf("%s: %v were counted as %s, want %v", scope, got, result, want)
	}
}
