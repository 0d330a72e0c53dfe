package queue

import (
	"encoding/json"
	"maps"
	"strings"
	"testing"
)

// These tests run the same workload with and without oncegate, and compare the effects. The
// workloads are in testdata/overlay/differential.

// counts runs a query with one column, and returns how often each value occurs.
func (f *laravelFixture) counts(query string) (counts map[string]int) {
	f.t.Helper()
	text := f.query(`SELECT coalesce(json_object_agg(v, n), '{}') FROM (SELECT v, count(*) n FROM (` + query + `) q(v) GROUP BY v) c`)
	check(f.t, json.Unmarshal([]byte(text), &counts))
	return counts
}

func (f *laravelFixture) effects() map[string]int { return f.counts("SELECT line FROM ledger") }

func (f *laravelFixture) heldFeatures() map[string]int {
	return f.counts(`SELECT payload::json->>'feature' FROM (SELECT replace(payload, '\u0000', '') payload FROM failed_jobs WHERE exception LIKE 'Oncegate_Worker_Held%') f`)
}

func (f *laravelFixture) wantNothingHeld() {
	f.t.Helper()
	list := f.operate("events", "list", "--needs-attention")
	f.wantExit(list, 0)
	if output := string(list.Output().Bytes()); strings.Contains(output, "jobs") {
		f.t.Errorf("events need attention:\n%s", output)
	}
}

// runQueueFeatures runs the queue workload, killing the worker once per job at the given
// point. If scopes is empty, it runs without oncegate.
func runQueueFeatures(t *testing.T, scopes, kill string) *laravelFixture {
	f := newLaravelFixture(t, "database")
	if scopes == "" {
		f.artisan = "artisan"
	} else {
		f.serve(scopes)
	}
	f.onBoot(`require 'differential/worker.php';`)
	f.run(`require 'differential/queue.php';`)
	f.env = append(f.env, "KILL="+kill)
	f.wantExit(f.worker(noTimeout, "--tries=50", "--queue=high,default"), 0)
	return f
}

func TestQueueFeaturesMatchTheAppAlone(t *testing.T) {
	t.Parallel()
	control := runQueueFeatures(t, "", "")
	control.want(`SELECT coalesce(min(exception), '') FROM failed_jobs WHERE payload NOT LIKE '%"feature":"failing %'`, "")
	healthy := control.effects()

	t.Run("no kill", func(t *testing.T) {
		t.Parallel()
		f := runQueueFeatures(t, holding, "")
		f.want(ledger, control.query(ledger))
		f.wantNothingHeld()
	})
	for _, kill := range []string{"before effect", "before delete"} {
		t.Run("kill "+kill, func(t *testing.T) {
			t.Parallel()
			alone := runQueueFeatures(t, "", kill).effects()
			if kill == "before delete" && alone["job/a"] != 2 {
				t.Fatalf("the kills repeated nothing without oncegate: %v", alone)
			}
			// Ignore effects that only a kill causes, such as running out of tries.
			maps.DeleteFunc(alone, func(effect string, _ int) bool { return healthy[effect] == 0 })
			for _, policy := range []string{"hold", "retry"} {
				t.Run(policy, func(t *testing.T) {
					t.Parallel()
					f := runQueueFeatures(t, "scopes: {jobs: {app_limit: 1s, wait: 0s, on_unknown: "+policy+"}}", kill)
					f.wantEffectsOrHeld(alone)
					if policy == "hold" {
						f.wantAtMost(healthy)
					} else {
						f.wantNothingHeld()
					}
				})
			}
		})
	}
}

func (f *laravelFixture) wantEffectsOrHeld(want map[string]int) {
	f.t.Helper()
	got, held := f.effects(), f.heldFeatures()
	f.t.Logf("comparing %d effects; held features: %v", len(want), held)
	for effect := range want {
		if feature, _, _ := strings.Cut(effect, "/"); got[effect] == 0 && held[feature] == 0 {
			f.t.Errorf("%q happened only without oncegate, and its job is not held", effect)
		}
	}
}

func (f *laravelFixture) wantAtMost(want map[string]int) {
	f.t.Helper()
	got := f.effects()
	for effect, n := range want {
		// Laravel still retries jobs that fail, so their effects may repeat.
		if got[effect] > n && !strings.HasPrefix(effect, "failing ") {
			f.t.Errorf("%q happened %d times, want at most %d", effect, got[effect], n)
		}
	}
}
