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
	"oncegate/config/configfile"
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
	f := newFixture(t)
	writeFile(t, f.file, f.configText(app, more))
	f.start(t)
	return f
}

// serveIntoPipe starts oncegate with its log connected to a pipe, and returns the read end.
func serveIntoPipe(t *testing.T, app string) (*fixture, *os.File) {
	t.Helper()
	reader, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	f := newFixture(t)
	f.log = writer
	writeFile(t, f.file, f.configText(app, ""))
	f.start(t)
	if err := writer.Close(); err != nil {
		t.Fatal(err)
	}
	return f, reader
}

// start runs oncegate with f.file and waits until it is ready.
func (f *fixture) start(t *testing.T) {
	t.Helper()
	f.startUntil(t, "/readyz")
}

// startUntil runs oncegate with extra flags and waits until the health endpoint at the path
// probe, such as "/livez", returns 200. The test fails if oncegate reports a data race or a panic.
func (f *fixture) startUntil(t *testing.T, probe string, flags ...string) {
	t.Helper()
	f.cmd = exec.Command(cmp.Or(f.program, binary(t)), append([]string{"serve", "--config", f.file}, flags...)...)
	f.cmd.Env = f.env
	text, _ := os.ReadFile(f.file) // serve reports an unreadable file
	f.cmd.Env = append(testenv.AcceptEphemeral(string(text)), f.cmd.Environ()...)
	f.cmd.Stdout, f.cmd.Stderr = &f.stdout, &f.errs
	if f.log != nil {
		f.cmd.Stdout = f.log
	}
	if err := f.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	cmd, ended, exited := f.cmd, make(chan error, 1), make(chan struct{})
	f.ended = ended
	go func() {
		ended <- cmd.Wait()
		close(exited)
	}()
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have exited already
		<-exited
		testenv.WantNoCrash(t, []byte(f.errs.String()+f.stdout.String()))
		if t.Failed() {
			t.Logf("stderr:\n%s\nlog:\n%s", f.errs.String(), f.stdout.String())
		}
	})
	if err := awaitProbe(f.health, probe); err != nil {
		t.Fatal(err)
	}
}

func (f *fixture) configText(app, more string) string {
	return fmt.Sprintf(`version: 1
listen: %s
health: %s
admin: 127.0.0.1:0
state_dir: %s
upstream: %s
%s
routes:
  stripe: {path: /stripe/webhook, provider: stripe, secrets: whsec_of_these_tests_only}
`, f.url, f.health, filepath.Dir(f.file), app, testenv.LongStoreTimeout(more)+more)
}

func (f *fixture) signal(t *testing.T, sig os.Signal) {
	t.Helper()
	if err := f.cmd.Process.Signal(sig); err != nil {
		t.Fatal(err)
	}
}

// waitExit waits for the process to exit and returns its exit code.
func (f *fixture) waitExit(t *testing.T) int {
	t.Helper()
	select {
	case err := <-f.ended:
		f.ended <- err
		var exit *exec.ExitError
		if err != nil && !errors.As(err, &exit) {
			t.Fatal(err)
		}
		return f.cmd.ProcessState.ExitCode()
	case <-time.After(testenv.WaitLimit):
		t.Fatal("oncegate did not exit")
		return 0
	}
}

func (f *fixture) config(t *testing.T) *config.Config {
	t.Helper()
	c, err := configfile.Load(configfile.Options{Path: f.file, Env: f.env})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// deliverAsync sends a signed delivery in the background. The channel receives the response.
func (f *fixture) deliverAsync(t *testing.T, event string) <-chan sender.Response {
	t.Helper()
	target := &url.URL{Scheme: "http", Host: f.url, Path: "/stripe/webhook"}
	route := f.config(t).Routes[0]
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

func (f *fixture) getAsync(t *testing.T, path string) <-chan int {
	t.Helper()
	got := make(chan int, 1)
	go func() {
		response, err := sender.NewClient(testenv.WaitLimit).Get("http://" + f.url + path)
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
func (f *fixture) waitForLog(t *testing.T, text string) {
	t.Helper()
	f.waitForLogCount(t, text, 1)
}

func (f *fixture) waitForLogCount(t *testing.T, text string, times int) {
	t.Helper()
	testenv.Eventually(t, "logged: "+text, func() bool { return strings.Count(f.stdout.String(), text) >= times })
}

func (f *fixture) probe(t *testing.T, path string) (int, string) {
	t.Helper()
	response, err := sender.NewClient(testenv.WaitLimit).Get("http://" + f.health + path)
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
func (f *fixture) readClaim(t *testing.T, event string) (r lock.Record) {
	t.Helper()
	c := f.config(t)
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
	f := serveProcess(t, app.URL, "drain_delay: 10s\ndrain_timeout: 1m")
	delivery, page := f.deliverAsync(t, "evt_1"), f.getAsync(t, "/page")
	<-app.arrived
	<-app.arrived

	f.signal(t, syscall.SIGTERM)
	f.waitForLog(t, "stopping")
	testenv.Eventually(t, "/readyz to report draining", func() bool {
		status, body := f.probe(t, "/readyz")
		return status == http.StatusServiceUnavailable && strings.Contains(body, "draining")
	})
	if status, _ := f.probe(t, "/livez"); status != http.StatusOK {
		t.Errorf("livez %d while draining", status)
	}
	late := f.getAsync(t, "/late") // a new connection
	testenv.Eventually(t, "the late request to reach the app", func() bool { return len(app.arrived) > 0 })
	close(app.release)
	if resp := <-delivery; resp.Status != 200 || resp.Result != "fresh" {
		t.Errorf("delivery in flight: %+v", resp)
	}
	if got := <-page; got != 200 {
		t.Errorf("request in flight: %d", got)
	}
	if got := <-late; got != 200 {
		t.Errorf("new request: %d", got)
	}
	if code := f.waitExit(t); code != exitOK {
		t.Errorf("exit code %d", code)
	}
	if r := f.readClaim(t, "evt_1"); r.State != lock.StateDone {
		t.Errorf("the claim is %s", r.State)
	}
}

// When drain_timeout expires, a running attempt becomes unknown and its sender receives an
// error. The exit status is still 0.
func TestDrainDeadline(t *testing.T) {
	t.Parallel()
	app := newSlowApp(t)
	f := serveProcess(t, app.URL, "drain_timeout: 300ms")
	delivery, page := f.deliverAsync(t, "evt_1"), f.getAsync(t, "/page")
	<-app.arrived
	<-app.arrived
	f.signal(t, syscall.SIGTERM)
	if resp := <-delivery; resp.Status < 500 || resp.Result != "unknown" {
		t.Errorf("cancelled delivery = %+v, want a 5xx with result unknown", resp)
	}
	if code := f.waitExit(t); code != exitOK {
		t.Errorf("exit code %d", code)
	}
	if r := f.readClaim(t, "evt_1"); r.State != lock.StateUnknown || r.Cause != lock.CauseShutdown {
		t.Errorf("the claim is %s (%s)", r.State, r.Cause)
	}
	if got := <-page; got == 200 {
		t.Error("a request that the app never finished received a 200")
	}
}

func TestSecondSignalStopsAtOnce(t *testing.T) {
	t.Parallel()
	app := newSlowApp(t)
	f := serveProcess(t, app.URL, "drain_timeout: 1h")
	_ = f.deliverAsync(t, "evt_1")
	<-app.arrived
	f.signal(t, syscall.SIGTERM)
	f.waitForLog(t, "stopping")
	stop := make(chan struct{})
	defer close(stop)
	go func() { // repeat, because signals in the first second are ignored
		for f.cmd.Process.Signal(syscall.SIGINT) == nil {
			select {
			case <-stop:
				return
			case <-time.After(100 * time.Millisecond):
			}
		}
	}()
	if code := f.waitExit(t); code != exitFailed {
		t.Errorf("exit code %d", code)
	}
	if !strings.Contains(f.errs.String(), "stopped immediately by a second signal") {
		t.Errorf("stderr: %s", f.errs.String())
	}
	if r := f.readClaim(t, "evt_1"); r.State != lock.StateRunning {
		t.Errorf("the claim is %s", r.State)
	}
}

func TestRepeatedSIGTERMLetsAttemptsFinish(t *testing.T) {
	t.Parallel()
	app := newSlowApp(t)
	f := serveProcess(t, app.URL, "drain_timeout: 1h")
	_ = f.deliverAsync(t, "evt_1")
	<-app.arrived
	f.signal(t, syscall.SIGTERM)
	f.waitForLog(t, "stopping")
	time.Sleep(1500 * time.Millisecond) // all signals in the first second are ignored
	f.signal(t, syscall.SIGTERM)
	time.Sleep(500 * time.Millisecond)
	close(app.release)
	if code := f.waitExit(t); code != 0 {
		t.Errorf("exit code = %d, want 0", code)
	}
	if r := f.readClaim(t, "evt_1"); r.State != lock.StateDone {
		t.Errorf("the claim is %s, want done", r.State)
	}
}

// A log reader that stalls must not block deliveries. The test logs more than the pipe's 64
// KiB buffer.
func TestLogReaderStalls(t *testing.T) {
	t.Parallel()
	app := newSlowApp(t)
	close(app.release)
	f, reader := serveIntoPipe(t, app.URL)
	for i := range 400 {
		deliverSigned(t, f.url, fmt.Sprintf(`{"id":"evt_%d","type":"x"}`, i%4))
	}
	f.signal(t, syscall.SIGTERM)
	if code := f.waitExit(t); code != exitOK {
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
	f, reader := serveIntoPipe(t, app.URL)
	if err := reader.Close(); err != nil {
		t.Fatal(err)
	}
	for _, event := range []string{"evt_1", "evt_2", "evt_3"} {
		if resp := <-f.deliverAsync(t, event); resp.Status != 200 || resp.Result != "fresh" {
			t.Errorf("%s: got %+v, want 200 fresh", event, resp)
		}
	}
	f.signal(t, syscall.SIGTERM)
	if code := f.waitExit(t); code != exitOK {
		t.Errorf("exit code %d", code)
	}
}

// A terminal or supervisor may signal both the process and its group. That must count as one
// signal, so that shutdown stays graceful.
func TestTwoSignalsAtOnce(t *testing.T) {
	app := newSlowApp(t)
	f := serveProcess(t, app.URL, "drain_timeout: 1h")
	delivery := f.deliverAsync(t, "evt_1")
	<-app.arrived
	f.signal(t, syscall.SIGINT)
	f.signal(t, syscall.SIGTERM)
	f.waitForLog(t, "stopping")
	close(app.release)
	if resp := <-delivery; resp.Status != 200 || resp.Result != "fresh" {
		t.Errorf("delivery in flight: %+v", resp)
	}
	if code := f.waitExit(t); code != exitOK {
		t.Errorf("exit code %d", code)
	}
}

// Images with nginx or PHP-FPM stop with SIGQUIT, and dumb-init passes it to every process.
func TestSIGQUITLetsDeliveriesFinish(t *testing.T) {
	app := newSlowApp(t)
	f := serveProcess(t, app.URL, "drain_timeout: 1h")
	delivery := f.deliverAsync(t, "evt_1")
	<-app.arrived
	f.signal(t, syscall.SIGQUIT)
	f.waitForLog(t, "stopping")
	close(app.release)
	if resp := <-delivery; resp.Status != 200 {
		t.Errorf("the delivery in flight got %+v, want 200", resp)
	}
	if code := f.waitExit(t); code != exitOK {
		t.Errorf("exit code = %d, want %d", code, exitOK)
	}
}

// A reload applies completely or not at all.
func TestReload(t *testing.T) {
	t.Parallel()
	app := newSlowApp(t)
	close(app.release)
	f := serveProcess(t, app.URL, "")
	if resp := <-f.deliverAsync(t, "evt_1"); resp.Result != "fresh" {
		t.Fatalf("first delivery = %+v, want fresh", resp)
	}

	writeFile(t, f.file, f.configText(app.URL, "mode: observe"))
	f.signal(t, syscall.SIGHUP)
	f.waitForLog(t, "configuration reloaded")
	if resp := <-f.deliverAsync(t, "evt_1"); resp.Result != "observed" {
		t.Errorf("after a reload: %+v", resp)
	}

	const reloadFailed = "configuration reload failed"
	writeFile(t, f.file, f.configText(app.URL, "mode: enforce\nlease: soon"))
	f.waitForLog(t, reloadFailed) // without a signal: the file is watched
	broken := f.configText(app.URL, "mode: enforce\nnamespace: other")
	writeFile(t, f.file, broken)
	f.waitForLog(t, "changing namespace requires a restart")
	writeFile(t, f.file, f.configText(app.URL, "mode: observe"))
	if resp := <-f.deliverAsync(t, "evt_1"); resp.Result != "observed" {
		t.Errorf("a rejected configuration changed the mode: %+v", resp)
	}
	f.signal(t, syscall.SIGTERM)
	if code := f.waitExit(t); code != exitOK {
		t.Errorf("exit code %d", code)
	}
}

// status reads the file, so it would otherwise describe settings that are not in use.
func TestStatusReportsAFailedReload(t *testing.T) {
	t.Parallel()
	app := newSlowApp(t)
	f := serveProcess(t, app.URL, "")
	writeFile(t, f.file, f.configText(app.URL, "store_timeout: 7s")) // this change needs a restart
	f.awaitStatus(t, "because a reload failed")

	// The next successful reload ends the warning, which the headline would count.
	writeFile(t, f.file, f.configText(app.URL, ""))
	f.awaitStatus(t, `\ANo provider has reached stripe yet: 1 not yet confirmed\n`)
}

func TestReloadKeepsClaims(t *testing.T) {
	t.Parallel()
	app := newSlowApp(t)
	close(app.release)
	f := serveProcess(t, app.URL, "")
	for _, step := range []struct{ route, logged, result string }{
		{"stripe: {path: /stripe/webhook", "", "fresh"},
		{"stripe-eu: {path: /stripe/webhook", "set scope: stripe on route stripe-eu", "replay"},
		{"stripe: {scope: eu, path: /moved", "set scope: stripe on route stripe,", "replay"},
		{"stripe-eu: {scope: stripe, path: /stripe/webhook", "configuration reloaded", "replay"},
	} {
		if step.logged != "" {
			writeFile(t, f.file, strings.Replace(f.configText(app.URL, ""), "stripe: {path: /stripe/webhook", step.route, 1))
			f.waitForLog(t, step.logged)
		}
		if resp := <-f.deliverAsync(t, "evt_1"); resp.Result != step.result {
			t.Fatalf("%s: got %+v, want result %s", step.route, resp, step.result)
		}
	}
}

// When a reload fails because a setting needs a restart, the error must also warn about any
// change that would run events again or abandon the inbox. The operator will restart next,
// and the new process does not know the old configuration.
func TestRejectedReloadWarnsAboutRestart(t *testing.T) {
	t.Parallel()
	f := serveProcess(t, "http://127.0.0.1:1", "")
	for _, c := range []struct{ setting, route, logged string }{
		{"delivery_log_retention: 3d", "stripe-eu: {", "would run again under scope stripe-eu"},
		{"delivery_log_retention: 3d", "stripe: {on_mismatch: run, ", "scope stripe: key rule has changed"},
		{"namespace: other", "stripe: {", "the inbox will be left behind"},
	} {
		writeFile(t, f.file, strings.Replace(f.configText("http://127.0.0.1:1", c.setting), "stripe: {", c.route, 1))
		f.waitForLog(t, c.logged)
	}
}

func TestSecretFileChangeTriggersReload(t *testing.T) {
	t.Parallel()
	app := newSlowApp(t)
	close(app.release)
	f := newFixture(t)
	secret := filepath.Join(filepath.Dir(f.file), "secret")
	writeFile(t, secret, "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw\n")
	writeFile(t, f.file, strings.Replace(f.configText(app.URL, ""), "whsec_of_these_tests_only", "file:"+secret, 1))
	f.start(t)
	if resp := <-f.deliverAsync(t, "evt_1"); resp.Result != "fresh" {
		t.Fatalf("delivery with the old secret = %+v, want fresh", resp)
	}
	writeFile(t, secret, "whsec_bGFrZSBhbm90aGVyIHNlY3JldCBvZiBuaW5l\n")
	f.waitForLog(t, "configuration reloaded")
	if resp := <-f.deliverAsync(t, "evt_2"); resp.Result != "fresh" { // signed with the new secret
		t.Errorf("delivery with the new secret = %+v, want fresh", resp)
	}
	writeFile(t, secret, "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw\n")
	if resp := <-f.deliverAsync(t, "evt_1"); resp.Status != 401 && resp.Result != "replay" { // before or after the next reload
		t.Errorf("duplicate = %+v, want a 401 or a replay", resp)
	}
}
