package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"oncegate/cmd/oncegate/internal/cli"
	"oncegate/cmd/oncegate/internal/demo"
	"oncegate/internal/testenv"
)

var servers testenv.Set

// A suite runs the tests and then stops the servers that they share.
type suite struct{ m *testing.M }

func (s suite) Run() int {
	info, _ := debug.ReadBuildInfo()
	if slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		if err := limitRaceDetectorToServe(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
	}
	return servers.Run(s.m)
}

// limitRaceDetectorToServe puts a wrapper on PATH that runs `serve` with the race detector
// and other commands without it. The detector would make the hundreds of short commands ten
// times slower. The wrapper needs no cleanup, because it is in testscript's temporary
// directory.
func limitRaceDetectorToServe() error {
	self, err := exec.LookPath("oncegate")
	if err != nil {
		return err
	}
	dir := filepath.Join(filepath.Dir(self), "first")
	plain := filepath.Join(dir, "plain", "oncegate")
	if err := build(plain); err != nil {
		return err
	}
	script := fmt.Sprintf("#!/bin/sh\n[ \"$1\" != serve ] || exec %q \"$@\"\nexec %q \"$@\"\n", self, plain)
	return errors.Join(
		os.WriteFile(filepath.Join(dir, "oncegate"), []byte(script), 0o755),
		os.Setenv("PATH", dir+string(filepath.ListSeparator)+os.Getenv("PATH")),
	)
}

// build builds oncegate without the race detector, and writes it to the path program.
func build(program string) error {
	info, _ := debug.ReadBuildInfo()
	flags := fmt.Sprintf("-ldflags=-s -w -X %s/cmd/oncegate/internal/cli.SystemRoot=%s", info.Main.Path, cli.SystemRoot)
	if out, err := exec.Command("go", "build", "-buildvcs=false", flags, "-o", program, ".").CombinedOutput(); err != nil {
		return fmt.Errorf("go build: %w\n%s", err, out)
	}
	return nil
}

func TestMain(m *testing.M) {
	cli.SystemRoot = "/no-root" // hide an installed oncegate
	testscript.Main(suite{m}, map[string]func(){"oncegate": main})
}

func TestScripts(t *testing.T) { runScripts(t, "testdata/script") }

// runScripts runs each script from dir in a temporary folder, with these
// variables:
//
//	APP                    the URL of the demo shop
//	COUNTS                 the URL of an app that counts requests by path
//	LISTEN, HEALTH, ADMIN  free addresses
//	STORE                  a free port
//
// Scripts can use these commands in addition to testscript's:
//
//	deliver STATUS ARGS...       like `oncegate send ARGS`, but as the provider
//	example NAME FILE            write an example from docs/reference/providers.md to FILE
//	follow PAGE TEXT             run the shell block in PAGE that contains TEXT
//	exits CODE ARGS...           run a program and check its exit code
//	ready                        wait for /readyz to succeed
//	alive                        wait for /livez to succeed
//	eventually PATTERN ARGS...   repeat a program until its output matches
//	get STATUS URL [TOKEN_FILE]  check a URL's status, and print its headers and body
//	metric PATTERN               wait for a line of /metrics to match
func runScripts(t *testing.T, dir string) {
	t.Parallel()
	deadline, _ := t.Deadline()
	testscript.RunT(scriptTest{t}, testscript.Params{
		Dir:      dir,
		Deadline: deadline,
		Setup: func(env *testscript.Env) error {
			app := httptest.NewServer(demo.NewShop("whsec_of_these_tests_only", 0))
			env.Defer(app.Close)
			env.Setenv("APP", app.URL)
			counts := httptest.NewServer(newCounter())
			env.Defer(counts.Close)
			env.Setenv("COUNTS", counts.URL)
			for _, name := range []string{"LISTEN", "HEALTH", "ADMIN"} {
				env.Setenv(name, fmt.Sprintf("127.0.0.1:%d", testenv.Port(t)))
			}
			env.Setenv("STORE", strconv.Itoa(testenv.Port(t)))
			env.Setenv("XDG_STATE_HOME", env.WorkDir+"/state")
			env.Vars = append(env.Vars, testenv.AcceptEphemeral("")...)
			env.Setenv("TZ", "UTC")
			docs, err := filepath.Abs("../../docs")
			env.Setenv("DOCS", docs)
			return err
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"exits": exitsWith, "ready": ready, "alive": alive, "eventually": eventually, "get": get, "example": example, "follow": followPage,
			"metric": metric, "deliver": deliverAsProvider,
		},
		RequireExplicitExec: true,
		RequireUniqueNames:  true,
	})
}

// A scriptTest fails if any program in its script reports a data race or a panic.
type scriptTest struct{ *testing.T }

func (t scriptTest) Run(name string, script func(testscript.T)) {
	t.T.Run(name, func(t *testing.T) { script(scriptTest{t}) })
}

// Verbose makes testscript pass the output of every program to Log.
func (scriptTest) Verbose() bool { return true }

func (t scriptTest) Log(args ...any) {
	t.T.Log(args...)
	testenv.WantNoCrash(t.T, fmt.Append(nil, args...))
}

// deliverAsProvider sends the request that `oncegate send --dry-run` prints, which is not marked
// as a test, to $LISTEN.
func deliverAsProvider(ts *testscript.TestScript, _ bool, args []string) {
	ts.Check(ts.Exec("oncegate", append([]string{"send", "--dry-run"}, args[1:]...)...))
	conn, err := net.Dial("tcp", ts.Getenv("LISTEN"))
	ts.Check(err)
	defer conn.Close()
	_, err = io.WriteString(conn, ts.ReadFile("stdout"))
	ts.Check(err)
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	ts.Check(err)
	if strconv.Itoa(response.StatusCode) != args[0] {
		ts.Fatalf("status = %d, want %s", response.StatusCode, args[0])
	}
}

// newCounter returns a handler that responds with the number of non-GET requests for the
// path.
func newCounter() http.Handler {
	var mu sync.Mutex
	requested := map[string]int{}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		if r.Method != http.MethodGet {
			requested[r.URL.Path]++
		}
		fmt.Fprintf(w, "%s %d\n", r.URL.Path, requested[r.URL.Path])
	})
}

func example(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: example NAME FILE")
	}
	page, err := os.ReadFile(filepath.Join(ts.Getenv("DOCS"), "reference/providers.md"))
	ts.Check(err)
	_, rest, _ := strings.Cut(string(page), "<!-- example: "+args[0]+" -->\n```yaml\n")
	text, _, found := strings.Cut(rest, "```\n<!-- end -->")
	if !found {
		ts.Fatalf("docs/reference/providers.md has no example %s", args[0])
	}
	ts.Check(os.WriteFile(ts.MkAbs(args[1]), []byte(text), 0o600))
}

func exitsWith(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: exits CODE PROGRAM ARGS...")
	}
	want, err := strconv.Atoi(args[0])
	ts.Check(err)
	code := 0
	if err := ts.Exec(args[1], args[2:]...); err != nil {
		var exit *exec.ExitError
		if !errors.As(err, &exit) {
			ts.Fatalf("running %s: %v", args[1], err)
		}
		code = exit.ExitCode()
	}
	if code != want {
		ts.Fatalf("exit code %d, want %d", code, want)
	}
}

func ready(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 0 {
		ts.Fatalf("usage: ready")
	}
	if err := awaitReady(ts.Getenv("HEALTH")); err != nil {
		ts.Fatalf("waiting for oncegate: %v", err)
	}
}

func alive(ts *testscript.TestScript, _ bool, _ []string) {
	ts.Check(awaitProbe(ts.Getenv("HEALTH"), "/livez"))
}

func eventually(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: eventually PATTERN PROGRAM ARGS...")
	}
	pattern := regexp.MustCompile("(?m)" + args[0])
	for end := time.Now().Add(testenv.WaitLimit); ; time.Sleep(300 * time.Millisecond) {
		err := ts.Exec(args[1], args[2:]...)
		if pattern.MatchString(ts.ReadFile("stdout")) {
			return
		}
		if time.Now().After(end) {
			ts.Fatalf("timed out waiting for %s: %v", pattern, err)
		}
	}
}

func metric(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: metric PATTERN")
	}
	pattern := regexp.MustCompile("(?m)" + args[0])
	client := http.Client{Timeout: testenv.WaitLimit}
	for end := time.Now().Add(testenv.WaitLimit); ; time.Sleep(100 * time.Millisecond) {
		response, err := client.Get("http://" + ts.Getenv("HEALTH") + "/metrics")
		ts.Check(err)
		body, err := io.ReadAll(response.Body)
		response.Body.Close()
		ts.Check(err)
		if pattern.Match(body) {
			return
		}
		if time.Now().After(end) {
			ts.Fatalf("timed out waiting for %s in:\n%s", pattern, body)
		}
	}
}

func awaitReady(health string) error { return awaitProbe(health, "/readyz") }

// awaitProbe polls the health listener until path returns 200.
func awaitProbe(health, path string) error {
	client := http.Client{Timeout: testenv.WaitLimit}
	var last error
	for deadline := time.Now().Add(testenv.WaitLimit); time.Now().Before(deadline); time.Sleep(25 * time.Millisecond) {
		response, err := client.Get("http://" + health + path)
		if err != nil {
			last = err
			continue
		}
		response.Body.Close()
		if response.StatusCode == http.StatusOK {
			return nil
		}
		last = fmt.Errorf("%s returned %s", path, response.Status)
	}
	return fmt.Errorf("not ready in time: %w", last)
}

func get(ts *testscript.TestScript, neg bool, args []string) {
	validArgs := len(args) == 2 || len(args) == 3
	if neg || !validArgs {
		ts.Fatalf("usage: get STATUS URL [TOKEN_FILE]")
	}
	request, err := http.NewRequest(http.MethodGet, args[1], nil)
	ts.Check(err)
	if len(args) == 3 {
		request.Header.Set("Authorization", "Bearer "+strings.TrimSpace(ts.ReadFile(args[2])))
	}
	response, err := http.DefaultClient.Do(request)
	ts.Check(err)
	defer response.Body.Close()
	if got := strconv.Itoa(response.StatusCode); got != args[0] {
		ts.Fatalf("GET %s: status %s, want %s", args[1], got, args[0])
	}
	var text strings.Builder
	ts.Check(response.Header.Write(&text))
	body, err := io.ReadAll(response.Body)
	ts.Check(err)
	_, err = fmt.Fprintf(ts.Stdout(), "%s\n%s", text.String(), body)
	ts.Check(err)
}

// binary returns the path of the oncegate program that testscript provides.
func binary(t *testing.T) string {
	t.Helper()
	path, err := exec.LookPath("oncegate")
	if err != nil {
		t.Fatal(err)
	}
	return path
}

func writeFile(t *testing.T, name, text string) {
	t.Helper()
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// followPage runs the first shell block of a documentation page that contains the given
// text.
func followPage(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: follow PAGE TEXT")
	}
	page := ts.ReadFile(filepath.Join(ts.Getenv("DOCS"), args[0]))
	for _, block := range regexp.MustCompile("(?ms)^```sh\n(.*?)^```").FindAllStringSubmatch(page, -1) {
		if strings.Contains(block[1], args[1]) {
			ts.Check(ts.Exec("bash", "-euo", "pipefail", "-c", block[1]))
			return
		}
	}
	ts.Fatalf("%s has no block with %q", args[0], args[1])
}

// runInProcess runs a command in the test's own process.
func runInProcess(t *testing.T, env []string, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	var out, errOut strings.Builder
	code = cli.Run(t.Context(), args, env, strings.NewReader(""), &out, &errOut)
	return code, out.String(), errOut.String()
}

// Exit codes, as documented in docs/reference/cli.md.
const (
	exitOK     = 0
	exitFailed = 1
)
