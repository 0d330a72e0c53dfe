//go:build integration

// Package paas_test checks the decisions of the start script, which needs bash. e2e/containers runs
// it in real containers.
package paas_test

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"oncegate/internal/testenv"
)

// app is a shell script that never listens, and runs until it receives a signal.
const app = `trap 'echo app got TERM; exit' TERM
trap 'echo app got WINCH; exit' WINCH
echo app started
while sleep 0.1; do :; done`

func readFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// install returns a folder with the script, and with the given text in oncegate.yaml. It replaces the
// app's port with a free one, because the host may be using port 9178.
func install(t *testing.T, config string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	script := strings.Replace(readFile(t, "behind-oncegate"), "app_port=9178", fmt.Sprint("app_port=", testenv.Port(t)), 1)
	for name, text := range map[string]string{"behind-oncegate": script, "oncegate.yaml": config} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// start runs the script and the app, with the given text in oncegate.yaml and only the given variables.
func start(t *testing.T, config string, env ...string) *testenv.Process {
	t.Helper()
	p := testenv.Run(t, testenv.Command{
		Name: "behind-oncegate", Path: "bash", Args: []string{"behind-oncegate", "sh", "-c", app},
		Dir: install(t, config), Env: append(env, "PATH="+os.Getenv("PATH")), DeathSignal: syscall.SIGTERM,
	})
	waitForOutput(t, p, "app started")
	return p
}

func waitForOutput(t *testing.T, p *testenv.Process, text string) {
	t.Helper()
	testenv.Eventually(t, "the output contains "+text, func() bool { return strings.Contains(string(p.Output().Bytes()), text) })
}

// A setup is the text of oncegate.yaml, and the variables, which are separated by spaces.
type setup struct{ config, env string }

// startOnThePublicPort starts the script, and then listens on $PORT in place of the app.
func startOnThePublicPort(t *testing.T, s setup) *testenv.Process {
	t.Helper()
	port := testenv.Port(t)
	script := start(t, s.config, append(strings.Fields(s.env), fmt.Sprint("PORT=", port))...)
	listen(t, port)
	return script
}

func listen(t *testing.T, port int) {
	t.Helper()
	listener, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
}

const bypass = "webhooks bypass oncegate"

func TestAppOnThePublicPortIsStoppedIfARouteIsEnforced(t *testing.T) {
	for name, s := range map[string]setup{
		"by default":    {env: "ONCEGATE_ROUTES=stripe=/hook"},
		"by a variable": {env: "ONCEGATE_ROUTES=stripe=/hook ONCEGATE_MODE=enforce"},
		"by the file":   {config: "mode: enforce\n"},
		"by the route":  {config: "routes: {stripe: {mode: enforce}}\n", env: "ONCEGATE_MODE=observe"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			script := startOnThePublicPort(t, s)
			waitForOutput(t, script, bypass)
			if got := script.Wait(t, testenv.WaitLimit); got != 1 {
				t.Errorf("exit status = %d, want 1", got)
			}
		})
	}
}

func TestAppOnThePublicPortKeepsRunningIfNoRouteIsEnforced(t *testing.T) {
	for name, s := range map[string]setup{
		"observed by a variable":   {env: "ONCEGATE_ROUTES=stripe=/hook ONCEGATE_MODE=observe"},
		"observed by the file":     {config: "mode: observe\n"},
		"turned off by a variable": {config: "mode: enforce\n", env: "ONCEGATE_MODE=off"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			script := startOnThePublicPort(t, s)
			waitForOutput(t, script, bypass)
			waitForOutput(t, script, "leaving the app running")
			script.Signal(t, syscall.SIGTERM)
			if got := script.Wait(t, testenv.WaitLimit); got != 0 {
				t.Errorf("exit status after SIGTERM = %d, want 0", got)
			}
		})
	}
}

// The port may belong to an instance that is stopping, or to a proxy on another address.
func TestEarlierListenerIsNotTakenForTheApp(t *testing.T) {
	port := testenv.Port(t)
	listen(t, port)
	wantNoBypass(t, port, "bash", "behind-oncegate", "true")
}

// Linux may choose a free port as the source of a connection to that same port, which then succeeds.
// Heroku's $PORT is often in the range that Linux chooses from.
func TestFreePortIsNotTakenForTheApp(t *testing.T) {
	const script = `ip link set lo up &&
		echo $PORT $PORT >/proc/sys/net/ipv4/ip_local_port_range &&
		exec bash behind-oncegate true`
	wantNoBypass(t, 40000, "unshare", "--map-root-user", "--net", "sh", "-c", script)
}

// wantNoBypass runs a command that starts the script with an app that exits at once.
func wantNoBypass(t *testing.T, port int, program string, args ...string) {
	t.Helper()
	script := testenv.Run(t, testenv.Command{
		Name: "behind-oncegate", Path: program, Args: args, DeathSignal: syscall.SIGTERM,
		Dir: install(t, "mode: enforce\n"), Env: []string{fmt.Sprint("PORT=", port), "PATH=" + os.Getenv("PATH")},
	})
	script.Wait(t, testenv.WaitLimit)
	waitForOutput(t, script, "waiting for the app")
	if got := string(script.Output().Bytes()); strings.Contains(got, bypass) {
		t.Errorf("want no report of a bypass, got:\n%s", got)
	}
}

// The tests of with-oncegate try more configurations.
func TestBothStartScriptsFindEnforcedRoutesAlike(t *testing.T) {
	function := regexp.MustCompile(`(?ms)^enforces\(\) \{$.*?^\}$`)
	got := function.FindString(readFile(t, "behind-oncegate"))
	want := function.FindString(readFile(t, "../container/with-oncegate"))
	if got == "" || got != want {
		t.Errorf("behind-oncegate has:\n%s\nwant, as in with-oncegate:\n%s", got, want)
	}
}

func TestApachesStopSignalReachesTheApp(t *testing.T) {
	script := start(t, "", fmt.Sprint("PORT=", testenv.Port(t)), "APACHE_CONFDIR=/etc/apache2")
	script.Signal(t, syscall.SIGWINCH)
	waitForOutput(t, script, "app got WINCH")
	if got := script.Wait(t, testenv.WaitLimit); got != 0 {
		t.Errorf("exit status = %d, want 0", got)
	}
}

// A container ends with its script, so an early exit would kill the app's running requests.
func TestSecondSignalDoesNotEndTheWaitForTheApp(t *testing.T) {
	t.Parallel()
	script := startWithImitations(t, testenv.Port(t), "", "slow-to-stop")
	waitForOutput(t, script.Process, "started")
	script.Signal(t, syscall.SIGTERM)
	wantToOutlastASignal(t, script)
}

// If a platform signals every process, the app may exit before the script receives its signal.
func TestSignalAfterTheAppsExitDoesNotEndTheWaitForOncegate(t *testing.T) {
	t.Parallel()
	port := testenv.Port(t)
	listen(t, port)
	script := startWithImitations(t, port, "", "sh", "-c", "until [ -e started ]; do sleep 0.1; done")
	wantToOutlastASignal(t, script)
}

// wantToOutlastASignal signals the script while it waits for the imitation slow-to-stop.
func wantToOutlastASignal(t *testing.T, script imitated) {
	t.Helper()
	waitForOutput(t, script.Process, "is stopping")
	script.Signal(t, syscall.SIGTERM)
	script.Wait(t, testenv.WaitLimit)
	if _, err := os.Stat(filepath.Join(script.dir, "finished")); err != nil {
		t.Errorf("the script exited before the program had finished: %v", err)
	}
}

// imitations stand in for the programs that the script starts.
var imitations = map[string]string{
	"thrust":   `echo "thrust starts $*"; PORT=${TARGET_PORT:-$PORT} exec "$@"`,
	"bundle":   `shift; exec "$@"`,
	"runner":   `echo "runner starts $*"`,
	"oncegate": `echo "oncegate $1"; [ "$1" = init ] || exec slow-to-stop`,
	"slow-to-stop": `trap 'echo is stopping; exec >/dev/null 2>&1; sleep 2; touch finished; exit' TERM
touch started
echo started
while sleep 0.1; do :; done`,
}

// An imitated is a running script, with the folder in which it runs.
type imitated struct {
	*testenv.Process
	dir string
}

// startWithImitations runs the script, which expects the app on appPort within a second.
func startWithImitations(t *testing.T, appPort int, env string, command ...string) imitated {
	t.Helper()
	dir := t.TempDir()
	files := map[string]string{
		"behind-oncegate": strings.NewReplacer("app_port=9178", fmt.Sprint("app_port=", appPort), "slow_start=60", "slow_start=1").
			Replace(readFile(t, "behind-oncegate")),
	}
	for name, text := range imitations {
		files[name] = "#!/bin/sh\n" + text
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	defaults := []string{fmt.Sprint("PORT=", testenv.Port(t)), "PATH=" + os.Getenv("PATH"), "TMPDIR=" + dir}
	return imitated{testenv.Run(t, testenv.Command{
		Name: "behind-oncegate", Path: "bash", Args: append([]string{"behind-oncegate"}, command...), DeathSignal: syscall.SIGTERM,
		Dir: dir, Env: append(defaults, strings.Fields(env)...),
	}), dir}
}

func TestScriptRunsBehindThruster(t *testing.T) {
	port := testenv.Port(t)
	withPort := strings.NewReplacer("9178", fmt.Sprint(port)).Replace
	const moved, alone = `thrust starts \S+ behind-oncegate true\n`, `thrust starts true`
	for name, c := range map[string]struct{ env, command, want string }{
		"first word":           {"", "./thrust true", moved},
		"after wrappers":       {"", "env A=b bundle exec thrust true", moved},
		"on the public port":   {"HTTP_PORT=80", "thrust true", moved},
		"with the agent":       {"", "--agent thrust true", `thrust starts \S+ behind-oncegate --agent true\n`},
		"on the app's port":    {"HTTP_PORT=9178", "thrust true", alone},
		"with its long name":   {"THRUSTER_HTTP_PORT=9178", "thrust true", alone},
		"with a target":        {"TARGET_PORT=9178", "thrust true", alone},
		"with a long target":   {"THRUSTER_TARGET_PORT=9178", "thrust true", alone},
		"with a target by env": {"", "env TARGET_PORT=9178 thrust true", alone},
		"with the app's flag":  {"", "thrust true -p 9178", alone},
		"with an address":      {"ONCEGATE_LISTEN=127.0.0.1:0", "thrust true", alone},
		"an app of that name":  {"", "runner -m thrust serve", `runner starts -m thrust serve\n`},
	} {
		t.Run(name, func(t *testing.T) {
			script := startWithImitations(t, port, withPort(c.env), strings.Fields(withPort(c.command))...)
			script.Wait(t, testenv.WaitLimit)
			waitForOutput(t, script.Process, " starts ")
			if got := script.Output().Bytes(); !regexp.MustCompile(c.want).Match(got) {
				t.Errorf("want a match of %q in:\n%s", c.want, got)
			}
		})
	}
}

// If oncegate did not trust Thruster, the app would take every visitor for a local one.
func TestScriptRunsBehindThrusterOnlyIfOncegateTrustsIt(t *testing.T) {
	const moved, alone = `thrust starts \S+ behind-oncegate true\n`, `(?s)add 127.0.0.1 and ::1 to trusted_proxies.*thrust starts true`
	for name, c := range map[string]struct{ config, variable, want string }{
		"no list":               {config: "mode: enforce\n", want: moved},
		"in the file":           {config: "trusted_proxies:\n  - 10.0.0.0/8\n  - '::1'\n", want: moved},
		"missing from the file": {config: "trusted_proxies: [10.0.0.0/8] # not ::1\n", want: alone},
		"in the variable":       {config: "trusted_proxies: [10.0.0.0/8]\n", variable: "10.0.0.0/8,::1", want: moved},
		"not in the variable":   {config: "trusted_proxies: ['::1']\n", variable: "10.0.0.0/8", want: alone},
	} {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "oncegate.yaml")
			if err := os.WriteFile(file, []byte(c.config), 0o600); err != nil {
				t.Fatal(err)
			}
			env := "ONCEGATE_CONFIG=" + file + " ONCEGATE_TRUSTED_PROXIES=" + c.variable
			script := startWithImitations(t, testenv.Port(t), env, "thrust", "true")
			script.Wait(t, testenv.WaitLimit)
			waitForOutput(t, script.Process, " starts ")
			if got := script.Output().Bytes(); !regexp.MustCompile(c.want).Match(got) {
				t.Errorf("want a match of %q in:\n%s", c.want, got)
			}
		})
	}
}

// With "rails server -p 3000", the app takes the port that Thruster would have given to oncegate.
func TestAppOnThrustersTargetKeepsRunning(t *testing.T) {
	t.Parallel()
	target := testenv.Port(t)
	script := startWithImitations(t, testenv.Port(t), fmt.Sprint("ONCEGATE_ROUTES=stripe=/hook TARGET_PORT=", target), "thrust", "sh", "-c", app)
	waitForOutput(t, script.Process, "waiting for the app")
	listen(t, target)
	waitForOutput(t, script.Process, "the app listens on oncegate's port")
	waitForOutput(t, script.Process, "the app still does not listen")
}

// An app that ignores PORT looks like a slow one. Until it listens, oncegate must not take an inbox's events.
func TestSlowAppIsReportedAndAwaited(t *testing.T) {
	t.Parallel()
	port := testenv.Port(t)
	script := startWithImitations(t, port, "", "sh", "-c", app)
	testenv.Eventually(t, "the script has reported twice", func() bool {
		return strings.Count(string(script.Output().Bytes()), "if it ignores PORT, "+bypass) >= 2
	})
	if got := string(script.Output().Bytes()); strings.Contains(got, "oncegate serve") {
		t.Errorf("oncegate started before the app listened:\n%s", got)
	}
	listen(t, port)
	waitForOutput(t, script.Process, "oncegate serve")
}
