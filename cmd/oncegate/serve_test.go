package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"oncegate/cmd/oncegate/internal/sender"
	"oncegate/cmd/oncegate/internal/stores"
	"oncegate/config"
	"oncegate/internal/testenv"
	"oncegate/lock"
)

// A slowApp reports each request on arrived, and responds after release is closed.
type slowApp struct {
	*httptest.Server
	arrived chan string // request paths
	release chan struct{}
}

func newSlowApp(t *testing.T) *slowApp {
	app := &slowApp{arrived: make(chan string, 16), release: make(chan struct{})}
	app.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		app.arrived <- r.URL.Path
		select {
		case <-app.release:
		case <-r.Context().Done():
			return
		}
		fmt.Fprint(w, "response")
	}))
	t.Cleanup(app.Close)
	return app
}

// A fixture is a running `oncegate serve` process.
type fixture struct {
	cmd          *exec.Cmd
	program      string   // defaults to the test binary
	file         string   // path of the configuration
	env          []string // defaults to the test's environment
	url, health  string
	adminURL     string
	stdout, errs testenv.Buffer
	log          *os.File // if set, receives standard output
	ended        chan error
}

// newFixture returns a fixture with free addresses. It has no configuration and is not running yet.
func newFixture(t *testing.T) *fixture {
	t.Helper()
	return &fixture{
		file:   filepath.Join(t.TempDir(), "oncegate.yaml"),
		url:    fmt.Sprintf("127.0.0.1:%d", testenv.Port(t)),
		health: fmt.Sprintf("127.0.0.1:%d", testenv.Port(t)),
	}
}

// serveProcess starts oncegate and waits until it is ready. more contains extra top-level
// settings.
func serveProcess(t *testing.T, app, more string) *fixture {
	t.Helper()
	s := newFixture(t)
	writeFile(t, s.file, s.configText(app, more))
	s.start(t)
	return s
}

// serveIntoPipe starts oncegate with its log connected to a pipe, and returns the read end.
func serveIntoPipe(t *testing.T, app string) (*fixture, *os.File) {
	t.Helper()
	reader, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	s := newFixture(t)
	s.log = writer
	writeFile(t, s.file, s.configText(app, ""))
	s.start(t)
	if err := writer.Close(); err != nil {
		t.Fatal(err)
	}
	return s, reader
}

// start runs oncegate with s.file and waits until it is ready.
func (s *fixture) start(t *testing.T) {
	t.Helper()
	s.startUntil(t, "/readyz")
}

// startUntil runs oncegate with extra flags and waits until the health endpoint at the path
// probe, such as "/livez", returns 200. The test fails if oncegate reports a data race or a panic.
func (s *fixture) startUntil(t *testing.T, probe string, flags ...string) {
	t.Helper()
	s.cmd = exec.Command(cmp.Or(s.program, binary(t)), append([]string{"serve", "--config", s.file}, flags...)...)
	s.cmd.Env = s.env
	text, _ := os.ReadFile(s.file) // serve reports an unreadable file
	s.cmd.Env = append(testenv.AcceptEphemeral(string(text)), s.cmd.Environ()...)
	s.cmd.Stdout, s.cmd.Stderr = &s.stdout, &s.errs
	if s.log != nil {
		s.cmd.Stdout = s.log
	}
	if err := s.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	cmd, ended, exited := s.cmd, make(chan error, 1), make(chan struct{})
	s.ended = ended
	go func() {
		ended <- cmd.Wait()
		close(exited)
	}()
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have exited already
		<-exited
		testenv.WantNoCrash(t, []byte(s.errs.String()+s.stdout.String()))
		if t.Failed() {
			t.Logf("stderr:\n%s\nlog:\n%s", s.errs.String(), s.stdout.String())
		}
	})
	if err := awaitProbe(s.health, probe); err != nil {
		t.Fatal(err)
	}
}

func (s *fixture) configText(app, more string) string {
	return fmt.Sprintf(`version: 1
listen: %s
health: %s
admin: 127.0.0.1:0
state_dir: %s
upstream: %s
%s
routes:
  stripe: {path: /stripe/webhook, provider: stripe, secrets: whsec_of_these_tests_only}
`, s.url, s.health, filepath.Dir(s.file), app, testenv.LongStoreTimeout(more)+more)
}

func (s *fixture) signal(t *testing.T, sig os.Signal) {
	t.Helper()
	if err := s.cmd.Process.Signal(sig); err != nil {
		t.Fatal(err)
	}
}

// waitExit waits for the process to exit and returns its exit code.
func (s *fixture) waitExit(t *testing.T) int {
	t.Helper()
	select {
	case err := <-s.ended:
		s.ended <- err
		var exit *exec.ExitError
		if err != nil && !errors.As(err, &exit) {
			t.Fatal(err)
		}
		return s.cmd.ProcessState.ExitCode()
	case <-time.After(testenv.WaitLimit):
		t.Fatal("oncegate did not exit")
		return 0
	}
}

func (s *fixture) config(t *testing.T) *config.Config {
	t.Helper()
	c, err := config.Load(config.Options{Path: s.file, Env: s.env})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// deliverAsync sends a signed delivery in the background. The channel receives the response.
func (s *fixture) deliverAsync(t *testing.T, event string) <-chan sender.Response {
	t.Helper()
	target := &url.URL{Scheme: "http", Host: s.url, Path: "/stripe/webhook"}
	route := s.config(t).Routes[0]
	samples, err := sender.NewSampler(route, route.Preset.Sample, target, event)
	if err != nil {
		t.Fatal(err)
	}
	d, err := samples.Signed(0, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	got := make(chan sender.Response, 1)
	go func() { got <- sender.Deliver(context.Background(), sender.NewClient(testenv.WaitLimit), target, d) }()
	return got
}

func (s *fixture) getAsync(t *testing.T, path string) <-chan int {
	t.Helper()
	got := make(chan int, 1)
	go func() {
		response, err := sender.NewClient(testenv.WaitLimit).Get("http://" + s.url + path)
		if err != nil {
			got <- 0
			return
		}
		_, err = io.Copy(io.Discard, response.Body)
		response.Body.Close()
		if err != nil {
			got <- -1
			return
		}
		got <- response.StatusCode
	}()
	return got
}

// waitForLog waits until the log contains text.
func (s *fixture) waitForLog(t *testing.T, text string) {
	t.Helper()
	s.waitForLogCount(t, text, 1)
}

func (s *fixture) waitForLogCount(t *testing.T, text string, times int) {
	t.Helper()
	testenv.Eventually(t, "logged: "+text, func() bool { return strings.Count(s.stdout.String(), text) >= times })
}

func (s *fixture) probe(t *testing.T, path string) (int, string) {
	t.Helper()
	response, err := sender.NewClient(testenv.WaitLimit).Get("http://" + s.health + path)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return response.StatusCode, string(body)
}

// readClaim reads an event's claim from the store.
func (s *fixture) readClaim(t *testing.T, event string) (r lock.Record) {
	t.Helper()
	c := s.config(t)
	err := stores.WithExisting(t.Context(), c, func(ctx context.Context, store stores.Backend) error {
		records, err := store.Read(ctx, []lock.Key{lock.KeyOf(c.Namespace, "stripe", event)})
		if err == nil {
			r = records[0]
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// After SIGTERM, oncegate reports not ready, accepts connections for drain_delay, finishes
// running requests and exits with status 0.
func TestGracefulShutdown(t *testing.T) {
	t.Parallel()
	app := newSlowApp(t)
	s := serveProcess(t, app.URL, "drain_delay: 10s\ndrain_timeout: 1m")
	delivery, page := s.deliverAsync(t, "evt_1"), s.getAsync(t, "/page")
	<-app.arrived
	<-app.arrived

	s.signal(t, syscall.SIGTERM)
	s.waitForLog(t, "stopping")
	testenv.Eventually(t, "/readyz to report draining", func() bool {
		status, body := s.probe(t, "/readyz")
		return status == http.StatusServiceUnavailable && strings.Contains(body, "draining")
	})
	if status, _ := s.probe(t, "/livez"); status != http.StatusOK {
		t.Errorf("livez %d while draining", status)
	}
	late := s.getAsync(t, "/late") // a new connection
	testenv.Eventually(t, "the late request to reach the app", func() bool { return len(app.arrived) > 0 })
	close(app.release)
	if a := <-delivery; a.Status != 200 || a.Result != "fresh" {
		t.Errorf("delivery in flight: %+v", a)
	}
	if got := <-page; got != 200 {
		t.Errorf("request in flight: %d", got)
	}
	if got := <-late; got != 200 {
		t.Errorf("new request: %d", got)
	}
	if code := s.waitExit(t); code != exitOK {
		t.Errorf("exit code %d", code)
	}
	if r := s.readClaim(t, "evt_1"); r.State != lock.StateDone {
		t.Errorf("the claim is %s", r.State)
	}
}

// When drain_timeout expires, a running attempt becomes unknown and its sender receives an
// error. The exit status is still 0.
func TestDrainDeadline(t *testing.T) {
	t.Parallel()
	app := newSlowApp(t)
	s := serveProcess(t, app.URL, "drain_timeout: 300ms")
	delivery, page := s.deliverAsync(t, "evt_1"), s.getAsync(t, "/page")
	<-app.arrived
	<-app.arrived
	s.signal(t, syscall.SIGTERM)
	if a := <-delivery; a.Status < 500 || a.Result != "unknown" {
		t.Errorf("cancelled delivery = %+v, want a 5xx with result unknown", a)
	}
	if code := s.waitExit(t); code != exitOK {
		t.Errorf("exit code %d", code)
	}
	if r := s.readClaim(t, "evt_1"); r.State != lock.StateUnknown || r.Cause != lock.CauseShutdown {
		t.Errorf("the claim is %s (%s)", r.State, r.Cause)
	}
	if got := <-page; got == 200 {
		t.Error("a request that the app never finished received a 200")
	}
}

func TestSecondSignalStopsAtOnce(t *testing.T) {
	t.Parallel()
	app := newSlowApp(t)
	s := serveProcess(t, app.URL, "drain_timeout: 1h")
	_ = s.deliverAsync(t, "evt_1")
	<-app.arrived
	s.signal(t, syscall.SIGTERM)
	s.waitForLog(t, "stopping")
	stop := make(chan struct{})
	defer close(stop)
	go func() { // repeat, because signals in the first second are ignored
		for s.cmd.Process.Signal(syscall.SIGINT) == nil {
			select {
			case <-stop:
				return
			case <-time.After(100 * time.Millisecond):
			}
		}
	}()
	if code := s.waitExit(t); code != exitFailed {
		t.Errorf("exit code %d", code)
	}
	if !strings.Contains(s.errs.String(), "stopped immediately by a second signal") {
		t.Errorf("stderr: %s", s.errs.String())
	}
	if r := s.readClaim(t, "evt_1"); r.State != lock.StateRunning {
		t.Errorf("the claim is %s", r.State)
	}
}

// A log reader that stalls must not block deliveries. The test logs more than the pipe's 64
// KiB buffer.
func TestLogReaderStalls(t *testing.T) {
	t.Parallel()
	app := newSlowApp(t)
	close(app.release)
	s, reader := serveIntoPipe(t, app.URL)
	for i := range 400 {
		deliverSigned(t, s.url, fmt.Sprintf(`{"id":"evt_%d","type":"x"}`, i%4))
	}
	s.signal(t, syscall.SIGTERM)
	if code := s.waitExit(t); code != exitOK {
		t.Errorf("exit code %d", code)
	}
	if err := reader.Close(); err != nil {
		t.Error(err)
	}
}

// oncegate must survive if its log reader exits.
func TestLogReaderGone(t *testing.T) {
	t.Parallel()
	app := newSlowApp(t)
	close(app.release)
	s, reader := serveIntoPipe(t, app.URL)
	if err := reader.Close(); err != nil {
		t.Fatal(err)
	}
	for _, event := range []string{"evt_1", "evt_2", "evt_3"} {
		if a := <-s.deliverAsync(t, event); a.Status != 200 || a.Result != "fresh" {
			t.Errorf("%s: got %+v, want 200 fresh", event, a)
		}
	}
	s.signal(t, syscall.SIGTERM)
	if code := s.waitExit(t); code != exitOK {
		t.Errorf("exit code %d", code)
	}
}

// A terminal or supervisor may signal both the process and its group. That must count as one
// signal, so that shutdown stays graceful.
func TestTwoSignalsAtOnce(t *testing.T) {
	app := newSlowApp(t)
	s := serveProcess(t, app.URL, "drain_timeout: 1h")
	delivery := s.deliverAsync(t, "evt_1")
	<-app.arrived
	s.signal(t, syscall.SIGINT)
	s.signal(t, syscall.SIGTERM)
	s.waitForLog(t, "stopping")
	close(app.release)
	if a := <-delivery; a.Status != 200 || a.Result != "fresh" {
		t.Errorf("delivery in flight: %+v", a)
	}
	if code := s.waitExit(t); code != exitOK {
		t.Errorf("exit code %d", code)
	}
}

// A reload applies completely or not at all.
func TestReload(t *testing.T) {
	t.Parallel()
	app := newSlowApp(t)
	close(app.release)
	s := serveProcess(t, app.URL, "")
	if a := <-s.deliverAsync(t, "evt_1"); a.Result != "fresh" {
		t.Fatalf("first delivery = %+v, want fresh", a)
	}

	writeFile(t, s.file, s.configText(app.URL, "mode: observe"))
	s.signal(t, syscall.SIGHUP)
	s.waitForLog(t, "configuration reloaded")
	if a := <-s.deliverAsync(t, "evt_1"); a.Result != "observed" {
		t.Errorf("after a reload: %+v", a)
	}

	const reloadFailed = "configuration reload failed"
	writeFile(t, s.file, s.configText(app.URL, "mode: enforce\nlease: soon"))
	s.waitForLog(t, reloadFailed) // without a signal: the file is watched
	broken := s.configText(app.URL, "mode: enforce\nnamespace: other")
	writeFile(t, s.file, broken)
	s.waitForLog(t, "changing namespace requires a restart")
	writeFile(t, s.file, s.configText(app.URL, "mode: observe"))
	if a := <-s.deliverAsync(t, "evt_1"); a.Result != "observed" {
		t.Errorf("a rejected configuration changed the mode: %+v", a)
	}
	s.signal(t, syscall.SIGTERM)
	if code := s.waitExit(t); code != exitOK {
		t.Errorf("exit code %d", code)
	}
}

func TestReloadKeepsClaims(t *testing.T) {
	t.Parallel()
	app := newSlowApp(t)
	close(app.release)
	s := serveProcess(t, app.URL, "")
	for _, step := range []struct{ route, logged, result string }{
		{"stripe: {path: /stripe/webhook", "", "fresh"},
		{"stripe-eu: {path: /stripe/webhook", "set scope: stripe on route stripe-eu", "replay"},
		{"stripe: {scope: eu, path: /moved", "set scope: stripe on route stripe,", "replay"},
		{"stripe-eu: {scope: stripe, path: /stripe/webhook", "configuration reloaded", "replay"},
	} {
		if step.logged != "" {
			writeFile(t, s.file, strings.Replace(s.configText(app.URL, ""), "stripe: {path: /stripe/webhook", step.route, 1))
			s.waitForLog(t, step.logged)
		}
		if a := <-s.deliverAsync(t, "evt_1"); a.Result != step.result {
			t.Fatalf("%s: got %+v, want result %s", step.route, a, step.result)
		}
	}
}

// When a reload fails because a setting needs a restart, the error must also warn about any
// change that would run events again or abandon the inbox. The operator will restart next,
// and the new process does not know the old configuration.
func TestRejectedReloadWarnsAboutRestart(t *testing.T) {
	t.Parallel()
	s := serveProcess(t, "http://127.0.0.1:1", "")
	for _, c := range []struct{ setting, route, logged string }{
		{"delivery_log_retention: 3d", "stripe-eu: {", "would run again under scope stripe-eu"},
		{"delivery_log_retention: 3d", "stripe: {on_mismatch: run, ", "scope stripe: key rule has changed"},
		{"namespace: other", "stripe: {", "the inbox will be left behind"},
	} {
		writeFile(t, s.file, strings.Replace(s.configText("http://127.0.0.1:1", c.setting), "stripe: {", c.route, 1))
		s.waitForLog(t, c.logged)
	}
}

func TestSecretFileChangeTriggersReload(t *testing.T) {
	t.Parallel()
	app := newSlowApp(t)
	close(app.release)
	s := newFixture(t)
	secret := filepath.Join(filepath.Dir(s.file), "secret")
	writeFile(t, secret, "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw\n")
	writeFile(t, s.file, strings.Replace(s.configText(app.URL, ""), "whsec_of_these_tests_only", "file:"+secret, 1))
	s.start(t)
	if a := <-s.deliverAsync(t, "evt_1"); a.Result != "fresh" {
		t.Fatalf("delivery with the old secret = %+v, want fresh", a)
	}
	writeFile(t, secret, "whsec_bGFrZSBhbm90aGVyIHNlY3JldCBvZiBuaW5l\n")
	s.waitForLog(t, "configuration reloaded")
	if a := <-s.deliverAsync(t, "evt_2"); a.Result != "fresh" { // signed with the new secret
		t.Errorf("delivery with the new secret = %+v, want fresh", a)
	}
	writeFile(t, secret, "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw\n")
	if a := <-s.deliverAsync(t, "evt_1"); a.Status != 401 && a.Result != "replay" { // before or after the next reload
		t.Errorf("duplicate = %+v, want a 401 or a replay", a)
	}
}
