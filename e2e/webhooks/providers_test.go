package webhooks

import (
	"bytes"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/admin/providercheck"
	"oncegate/config/configfile"
	"oncegate/delivery"
	"oncegate/e2e/harness"
	"oncegate/provider"
)

var mutantsEvery = flag.Int("mutants.every", 20, "send only every n-th mutant that changes signed data (other mutants are always sent)")

// trials returns a [providercheck.Trial] for each preset, with which the tests sign sample
// deliveries.
func trials(t *testing.T) (all []*providercheck.Trial) {
	t.Helper()
	presets, err := provider.All()
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range presets {
		trial, err := providercheck.NewTrial(p)
		if err != nil {
			t.Fatalf("preparing the trial of %s: %v", p.Name, err)
		}
		all = append(all, trial)
	}
	return all
}

// exampleRoute returns the route that `oncegate providers NAME` prints, with a test secret
// and example parameters in place of its environment variables.
func exampleRoute(trial *providercheck.Trial) string {
	p := trial.Route.Preset
	return os.Expand(configfile.ExampleRoute(p), func(variable string) string {
		if example, ok := p.ExampleParams()[strings.ToLower(strings.TrimPrefix(variable, "_")[len(p.Name)+1:])]; ok {
			return fmt.Sprintf("%q", example)
		}
		return fmt.Sprintf("%q", trial.Secret)
	})
}

// TestPresets runs the checks for custom provider files on the built-in presets.
func TestPresets(t *testing.T) {
	file := filepath.Join(t.TempDir(), "oncegate.yaml")
	for _, trial := range trials(t) {
		t.Run("example route loads: "+trial.Route.Name, func(t *testing.T) {
			if err := os.WriteFile(file, []byte("upstream: http://127.0.0.1:1\nstate_dir: /srv\n"+exampleRoute(trial)), 0o600); err != nil {
				t.Fatal(err)
			}
			if _, err := configfile.Load(configfile.Options{Path: file}); err != nil {
				t.Error(err)
			}
		})
		t.Run("passes the provider check: "+trial.Route.Name, func(t *testing.T) {
			report, err := providercheck.Check(t.Context(), trial.Route.Preset)
			if err != nil {
				t.Fatal(err)
			}
			for _, f := range report {
				if f.Level == providercheck.Error {
					t.Errorf("the check found an error in %s: %s", f.Field, f.Text)
				}
			}
		})
	}
}

// enforcedRoute returns the trial's route with the mode set to enforce.
func enforcedRoute(trial *providercheck.Trial) string {
	_, route, _ := strings.Cut(exampleRoute(trial), "routes:")
	route = strings.Replace(route, "/webhooks/", "/", 1) + "    mode: enforce\n"
	if trial.TestKey != "" {
		route += fmt.Sprintf("    test_key: %q\n", trial.TestKey)
	}
	// The preset has no key, so use a constant one and test only the signature.
	if len(trial.Route.Preset.Key) == 0 && !runsEveryNotification(trial) {
		route += "    key: {header: User-Agent}\n    on_mismatch: replay\n"
	}
	return route
}

// runsEveryNotification reports whether the trial's preset has no duplicates, because identical
// notifications can report different changes.
func runsEveryNotification(trial *providercheck.Trial) bool {
	return trial.Route.Preset.Run == "latest"
}

// A mutantFixture is oncegate with a route for each preset, in front of an app that counts
// requests.
type mutantFixture struct {
	url    string
	sender *harness.Sender
	runs   map[string]*atomic.Int64 // by path

	mu      sync.Mutex     // guards results
	results map[string]int // number of mutants by Oncegate-Result
}

// send returns a delivery's result, and whether it reached the app.
func (f *mutantFixture) send(t *testing.T, d *delivery.Delivery) (result string, ran bool) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), d.Method, f.url+d.Target, bytes.NewReader(d.Body))
	if err != nil {
		t.Fatal(err)
	}
	req.Header = d.Header
	before := f.runs[req.URL.Path].Load()
	resp := f.sender.Do(req)
	if resp.Err != nil {
		t.Fatal(resp.Err)
	}
	return resp.Result(), f.runs[req.URL.Path].Load() != before
}

// try delivers a correctly signed sample, and then modified copies of it. See TestMutants
// for the expected results.
func (f *mutantFixture) try(t *testing.T, trial *providercheck.Trial, s providercheck.Sample) {
	d, err := trial.Sign(s.Sample, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	genuine, _ := f.send(t, d)
	if genuine != "fresh" && genuine != "replay" && genuine != "handshake" {
		t.Fatalf("the unmodified delivery got result %s", genuine)
	}
	repeatable := genuine == "handshake" || runsEveryNotification(trial)
	signed := 0
	for m := range trial.Mutants(t.Context(), d) {
		if m.Signed {
			signed++
			if signed%*mutantsEvery != 0 {
				continue
			}
		}
		result, ran := f.send(t, m.Delivery)
		f.mu.Lock()
		f.results[result]++
		f.mu.Unlock()
		switch {
		case m.Signed && (ran || result != "unverified" && result != "malformed"):
			t.Errorf("%s: got result %s although signed data was changed", m, result)
		case ran && !m.Rekeys && !repeatable:
			t.Errorf("%s: %s, and the app ran the event again", m, result)
		}
	}
}

// TestMutants sends modified copies (mutants) of valid deliveries. A mutant that changes
// signed data must be rejected. No mutant may run the event again, unless it changes a key
// that the provider does not sign.
func TestMutants(t *testing.T) {
	f := &mutantFixture{sender: harness.NewSender(), runs: map[string]*atomic.Int64{}, results: map[string]int{}}
	defer f.sender.Close()
	var routes strings.Builder
	var verified []*providercheck.Trial
	acknowledgements := map[string][]byte{} // by path
	for _, trial := range trials(t) {
		if trial.Route.Verifier != nil {
			routes.WriteString(enforcedRoute(trial))
			acknowledgements[trial.Route.Path] = trial.Route.Inbox.Response.Body
			verified, f.runs[trial.Route.Path] = append(verified, trial), new(atomic.Int64)
		}
	}
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		f.runs[req.URL.Path].Add(1)
		w.Write(acknowledgements[req.URL.Path])
	}))
	defer app.Close()
	const top = "log_level: error\nprobe_interval: 0s\nstore_timeout: 20s\npublic_url: " + provider.ExampleURL
	f.url = binary.Serve(t, harness.Config{Upstream: app.URL, Top: top, Routes: routes.String()}).URL
	t.Run("presets", func(t *testing.T) {
		for _, trial := range verified {
			t.Run(trial.Route.Name, func(t *testing.T) {
				t.Parallel()
				for _, s := range trial.Samples() {
					t.Run(s.Name, func(t *testing.T) { f.try(t, trial, s) })
				}
			})
		}
	})
	sent := 0
	for _, n := range f.results {
		sent += n
	}
	t.Logf("%d mutants of %d presets were sent: %v", sent, len(verified), f.results)
	if sent < 5000 {
		t.Error("sent fewer than 5000 mutants")
	}
}
