package e2e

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
	"oncegate/config"
	"oncegate/delivery"
	"oncegate/e2e/harness"
	"oncegate/provider"
)

var mutantsEvery = flag.Int("mutants.every", 5, "send every n-th of the mutants in which something signed was changed; the others are all sent")

// trials returns one of each preset.
func trials(t *testing.T) (all []*providercheck.Trial) {
	t.Helper()
	presets, err := provider.All()
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range presets {
		trial, err := providercheck.NewTrial(p)
		if err != nil {
			t.Fatalf("%s: %v", p.Name, err)
		}
		all = append(all, trial)
	}
	return all
}

// pasted is the route that `oncegate providers NAME` gives, with the trial's values for
// its variables.
func pasted(trial *providercheck.Trial) string {
	p := trial.Route.Preset
	return os.Expand(config.ExampleRoute(p), func(variable string) string {
		if example, ok := p.ExampleParams()[strings.ToLower(strings.TrimPrefix(variable, "_")[len(p.Name)+1:])]; ok {
			return fmt.Sprintf("%q", example)
		}
		return fmt.Sprintf("%q", trial.Secret)
	})
}

// TestPresets holds the built-in presets to the proof that files of one's own get.
func TestPresets(t *testing.T) {
	file := filepath.Join(t.TempDir(), "oncegate.yaml")
	for _, trial := range trials(t) {
		t.Run("P09 the route to paste is complete: "+trial.Route.Name, func(t *testing.T) {
			if err := os.WriteFile(file, []byte("upstream: http://127.0.0.1:1\nstate_dir: /srv\n"+pasted(trial)), 0o600); err != nil {
				t.Fatal(err)
			}
			if _, err := config.Load(config.Options{Path: file}); err != nil {
				t.Error(err)
			}
		})
		t.Run("P10 proven: "+trial.Route.Name, func(t *testing.T) {
			report, err := providercheck.Check(t.Context(), trial.Route.Preset)
			if err != nil {
				t.Fatal(err)
			}
			for _, f := range report {
				if f.Level == providercheck.Fault {
					t.Errorf("%s: %s", f.Field, f.Text)
				}
			}
		})
	}
}

// enforcedRoute is the trial's route, enforced whatever its preset says.
func enforcedRoute(trial *providercheck.Trial) string {
	_, route, _ := strings.Cut(pasted(trial), "routes:")
	route = strings.Replace(route, "/webhooks/", "/", 1) + "    mode: enforce\n"
	if trial.TestKey != "" {
		route += fmt.Sprintf("    test_key: %q\n", trial.TestKey)
	}
	if len(trial.Route.Preset.Key) == 0 { // all is one event, and the signature alone is tried
		route += "    key: {header: User-Agent}\n    on_mismatch: replay\n"
	}
	return route
}

// A mutantRig is oncegate with a route for each preset, before an app that counts.
type mutantRig struct {
	url    string
	sender *harness.Sender
	runs   map[string]*atomic.Int64 // by path

	mu      sync.Mutex     // guards results
	results map[string]int // of the mutants that were sent
}

// send returns a delivery's result, and whether it reached the app.
func (r *mutantRig) send(t *testing.T, d *delivery.Delivery) (result string, ran bool) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), d.Method, r.url+d.Target, bytes.NewReader(d.Body))
	if err != nil {
		t.Fatal(err)
	}
	req.Header = d.Header
	before := r.runs[req.URL.Path].Load()
	answer := r.sender.Do(req)
	if answer.Err != nil {
		t.Fatal(answer.Err)
	}
	return answer.Result(), r.runs[req.URL.Path].Load() != before
}

// try delivers a sample, and then its mutants.
func (r *mutantRig) try(t *testing.T, trial *providercheck.Trial, s providercheck.Sample) {
	d, err := trial.Sign(s.Sample, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	genuine, _ := r.send(t, d)
	if genuine != "fresh" && genuine != "replay" && genuine != "handshake" {
		t.Fatalf("what is genuine is %s", genuine)
	}
	signed := 0
	for m := range trial.Mutants(t.Context(), d) {
		if m.Signed {
			signed++
			if signed%*mutantsEvery != 0 {
				continue
			}
		}
		result, ran := r.send(t, m.Delivery)
		r.mu.Lock()
		r.results[result]++
		r.mu.Unlock()
		switch {
		case m.Signed && (ran || result != "unverified" && result != "malformed"):
			t.Errorf("%s: %s, although that is signed", m, result)
		case ran && !m.Rekeys && genuine != "handshake":
			t.Errorf("%s: %s, and the app ran the event again", m, result)
		}
	}
}

// TestMutants: of what somebody can make of a genuine delivery, nothing is accepted in
// which something signed was changed, and nothing runs again, but where the provider
// leaves the key unsigned and that was changed.
func TestMutants(t *testing.T) {
	r := &mutantRig{sender: harness.NewSender(), runs: map[string]*atomic.Int64{}, results: map[string]int{}}
	defer r.sender.Close()
	var routes strings.Builder
	var verified []*providercheck.Trial
	for _, trial := range trials(t) {
		if trial.Route.Verifier != nil {
			routes.WriteString(enforcedRoute(trial))
			verified, r.runs[trial.Route.Path] = append(verified, trial), new(atomic.Int64)
		}
	}
	app := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, req *http.Request) { r.runs[req.URL.Path].Add(1) }))
	defer app.Close()
	const top = "log_level: error\nprobe_interval: 0s\nstore_timeout: 30s\npublic_url: " + provider.ExampleURL
	r.url = binary.Serve(t, harness.Config{Upstream: app.URL, Top: top, Routes: routes.String()}).URL
	t.Run("of", func(t *testing.T) {
		for _, trial := range verified {
			t.Run(trial.Route.Name, func(t *testing.T) {
				t.Parallel()
				for _, s := range trial.Samples() {
					t.Run(s.Name, func(t *testing.T) { r.try(t, trial, s) })
				}
			})
		}
	})
	sent := 0
	for _, n := range r.results {
		sent += n
	}
	t.Logf("%d mutants of %d presets were sent: %v", sent, len(verified), r.results)
	if sent < 5000 {
		t.Error("fewer than 5000")
	}
}
