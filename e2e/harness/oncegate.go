package harness

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"oncegate/internal/mutation"
	"oncegate/internal/testenv"
)

// A Binary is the oncegate program, built on first use. The zero Binary is ready for use.
type Binary struct {
	// Prebuilt, if not empty, is the path of a program to use instead of building one.
	Prebuilt string
	// Mutations are deliberate bugs to compile in.
	Mutations []mutation.Mutation
	// Tree is the source directory. Empty means this repository.
	Tree string
	// Race builds the program with the race detector, which needs a C compiler.
	Race bool

	once sync.Once
	dir  string
	err  error
}

// Run runs the package's tests by calling run(m), and then deletes the binary. It returns
// the exit status for TestMain.
func (b *Binary) Run(m *testing.M, run func(*testing.M) int) int {
	code := run(m)
	if b.dir != "" {
		if err := os.RemoveAll(b.dir); err != nil {
			fmt.Fprintln(os.Stderr, err)
			return max(code, 1)
		}
	}
	return code
}

// Remove deletes the binary. Use it for a Binary that a single test builds, since only
// TestMain can call [Binary.Run].
func (b *Binary) Remove(t testing.TB) {
	t.Helper()
	if err := os.RemoveAll(b.dir); err != nil {
		t.Error(err)
	}
}

// Path builds the binary if necessary and returns its path.
func (b *Binary) Path(t testing.TB) string {
	t.Helper()
	if b.Prebuilt != "" {
		return b.Prebuilt
	}
	b.once.Do(func() { b.err = b.build() })
	if b.err != nil {
		t.Fatal(b.err)
	}
	return filepath.Join(b.dir, "oncegate")
}

// raceFlags are the same as RACE in scripts/parts.mk, which explains them.
var raceFlags = []string{
	"-race", "-gcflags=modernc.org/...=-d=checkptr=0",
	"-gcflags=modernc.org/libc=-race=false", "-gcflags=modernc.org/sqlite/lib=-race=false",
}

func (b *Binary) build() (err error) {
	if b.dir, err = os.MkdirTemp("", "once-bin-"); err != nil {
		return err
	}
	// Build in the root module, so that the test module's dependency versions do not apply.
	// Find it through one of its packages, because publishing changes the module path.
	pkg := reflect.TypeFor[testenv.Process]().PkgPath()
	root, err := exec.Command("go", "list", "-find", "-f", "{{.Module.Dir}}", pkg).Output()
	if err != nil {
		return fmt.Errorf("go list %s: %w", pkg, err)
	}
	cmd := exec.Command("go", "build", "-ldflags=-s -w", "-o", b.dir+"/oncegate", "./cmd/oncegate")
	cmd.Dir = cmp.Or(b.Tree, strings.TrimSpace(string(root)))
	if b.Race {
		cmd.Args = slices.Insert(cmd.Args, 2, raceFlags...)
	}
	if b.Mutations != nil {
		overlay, err := mutation.Overlay(cmd.Dir, b.dir, b.Mutations...)
		if err != nil {
			return err
		}
		cmd.Args = slices.Insert(cmd.Args, 2, "-overlay", overlay)
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("go build ./cmd/oncegate: %w\n%s", err, out)
	}
	return nil
}

// StripeRoute is the route of the shop's webhook, for Config.Routes.
const StripeRoute = `
  stripe:
    path: ` + WebhookPath + `
    provider: stripe
    secrets: ` + Secret + `
`

// A Config configures an oncegate process.
type Config struct {
	// Upstream is the app's URL.
	Upstream string
	// Top is extra top-level YAML. Routes is the YAML under "routes:", indented by two
	// spaces.
	Top, Routes string
	// StateDir is the directory of the SQLite file. Empty means a new directory. Gates with
	// the same StateDir share their claims.
	StateDir string
	// Env is added to the environment.
	Env []string
	// Host is the IP address to listen on. Empty means 127.0.0.1.
	Host string
	// StoreDown makes Serve wait for liveness instead of readiness.
	StoreDown bool
	// Wrapper is an optional command prefix, such as nsenter and its arguments.
	Wrapper []string
	// Command is the subcommand to run. Empty means "serve".
	Command string
	// EnvFile is the optional value of --env-file.
	EnvFile string
	// Install, if not nil, writes the YAML where the test needs it, and returns the file's path.
	Install func(yaml string) string
}

// A Gate is a running oncegate.
type Gate struct {
	*testenv.Process
	// URL, Health and Admin are the base URLs of the public, health and admin listeners.
	URL, Health, Admin string
	// StateDir is the directory of the SQLite file.
	StateDir string
	// File is the path of the configuration file.
	File string

	probe string // path to poll during startup
}

// Serve starts oncegate, waits until it is ready, and stops it when the test ends. The test
// fails if oncegate reports a data race or a panic.
func (b *Binary) Serve(t testing.TB, c Config) *Gate {
	t.Helper()
	if c.StateDir == "" {
		c.StateDir = testenv.DataDir(t)
	}
	if c.Host == "" {
		c.Host = "127.0.0.1"
	}
	newAddr := func() string { return fmt.Sprintf("%s:%d", c.Host, testenv.Port(t)) }
	listen, health, admin := newAddr(), newAddr(), newAddr()
	file := filepath.Join(testenv.Dir(t), "oncegate.yaml")
	if strings.Contains(c.Top+c.Routes, "agent") && !strings.Contains(c.Top, "namespace:") {
		c.Top = "namespace: default\n" + c.Top // the agent requires the setting
	}
	text := fmt.Sprintf(`version: 1
listen: %s
health: %s
admin: %s
state_dir: %s
upstream: %s
%s
routes:%s`, listen, health, admin, c.StateDir, c.Upstream, testenv.LongStoreTimeout(c.Top+c.Routes)+c.Top, c.Routes)
	if c.Install != nil {
		file = c.Install(text)
	} else if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	g := &Gate{
		URL: "http://" + listen, Health: "http://" + health, Admin: "http://" + admin,
		StateDir: c.StateDir, File: file, probe: "/readyz",
	}
	if c.StoreDown {
		g.probe = "/livez"
	}
	command := append(slices.Clone(c.Wrapper), b.Path(t), cmp.Or(c.Command, "serve"), "--config", file)
	if c.EnvFile != "" {
		command = append(command, "--env-file", c.EnvFile)
	}
	g.Process = testenv.Run(t, testenv.Command{
		Name: "oncegate", Path: command[0], Args: command[1:], FailOnCrash: true,
		Dir: c.StateDir, Env: slices.Concat(os.Environ(), testenv.AcceptEphemeral(text), c.Env), Ready: g.ready,
	})
	return g
}

// Addr returns the host:port of URL.
func (g *Gate) Addr() string { return strings.TrimPrefix(g.URL, "http://") }

// AdminGet returns the body of the admin API's response to a GET request for path.
func (g *Gate) AdminGet(t testing.TB, token, path string) []byte {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, g.Admin+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("Authorization", "Bearer "+token)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("GET %s: status %d, %v: %s", path, response.StatusCode, err, body)
	}
	return body
}

func (g *Gate) ready() error {
	client := http.Client{Timeout: 10 * time.Second}
	response, err := client.Get(g.Health + g.probe)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s returned %s", g.probe, response.Status)
	}
	return nil
}

// Metric returns the sum of the metric's series that have all the given "name=value" labels.
// It returns 0 for a missing metric.
func (g *Gate) Metric(t testing.TB, name string, labels ...string) float64 {
	t.Helper()
	sum, err := g.TryMetric(name, labels...)
	if err != nil {
		t.Fatalf("metrics: %v", err)
	}
	return sum
}

// TryMetric is like Metric but returns an error instead of failing the test.
func (g *Gate) TryMetric(name string, labels ...string) (sum float64, err error) {
	client := http.Client{Timeout: 10 * time.Second}
	response, err := client.Get(g.Health + "/metrics")
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, response.Body.Close()) }()
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(response.Body)
	if err != nil {
		return 0, err
	}
	for _, m := range families[name].GetMetric() {
		have := make(map[string]bool)
		for _, pair := range m.GetLabel() {
			have[pair.GetName()+"="+pair.GetValue()] = true
		}
		matches := true
		for _, label := range labels {
			matches = matches && have[label]
		}
		if matches {
			sum += m.GetCounter().GetValue() + m.GetGauge().GetValue() + m.GetUntyped().GetValue() + float64(m.GetHistogram().GetSampleCount())
		}
	}
	return sum, nil
}

// Log returns the log lines that contain all the given texts.
func (g *Gate) Log(texts ...string) (lines []string) {
	for line := range strings.Lines(string(g.Output().Bytes())) {
		all := true
		for _, text := range texts {
			all = all && strings.Contains(line, text)
		}
		if all {
			lines = append(lines, strings.TrimRight(line, "\n"))
		}
	}
	return lines
}
