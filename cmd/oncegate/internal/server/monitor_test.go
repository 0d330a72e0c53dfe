package server

import (
	"log/slog"
	"os"
	"regexp"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/admin/health"
	"oncegate/admin/notify"
	"oncegate/config"
	"oncegate/lock/store/memstore"
	"oncegate/telemetry/fleet"
)

func TestHealthIntervalGrowsWithRunningReplicas(t *testing.T) {
	stopped := slices.Repeat([]fleet.Replica{{State: fleet.ReplicaStopped}, {State: fleet.ReplicaMissing}}, 50)
	for running, want := range map[int]time.Duration{1: 15 * time.Second, 30: 30 * time.Second, 200: 45 * time.Second} {
		up := slices.Repeat([]fleet.Replica{{State: fleet.ReplicaUp}}, running)
		facts := &health.Facts{Config: &config.Config{}, Replicas: slices.Concat(up, stopped)}
		if got := new(monitor).interval(facts); got != want {
			t.Errorf("interval with %d running replicas = %v, want %v", running, got, want)
		}
	}
}

func TestOnlyTheNotifierEvaluatesHealthOften(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		channel, err := config.ParseChannel("http://127.0.0.1:1")
		if err != nil {
			t.Fatal(err)
		}
		c := &config.Config{StateDir: t.TempDir(), Notify: []config.Channel{channel}}
		registry := fleet.Registry{Store: memstore.New(), Namespace: "shop"}
		first := &monitor{notifier: notify.New(registry, "first", slog.New(slog.DiscardHandler))}
		second := &monitor{notifier: notify.New(registry, "second", slog.New(slog.DiscardHandler))}
		wantInterval := func(m *monitor, want time.Duration) {
			t.Helper()
			m.notifier.Update(t.Context(), c, &health.Report{})
			if got := m.interval(&health.Facts{Config: c}); got != want {
				t.Errorf("interval = %v, want %v", got, want)
			}
		}
		wantInterval(first, 5*time.Second)
		wantInterval(second, 15*time.Second)
		first.notifier.Release(t.Context())
		time.Sleep(15 * time.Second)
		wantInterval(second, 5*time.Second)
	})
}

func TestAlertsThatWaitSeeSeveralEvaluations(t *testing.T) {
	rules, err := os.ReadFile("../../../../deploy/prometheus/oncegate.rules.yml")
	if err != nil {
		t.Fatal(err)
	}
	waits := regexp.MustCompile(`(?m)^ +for: (\S+)`).FindAllStringSubmatch(string(rules), -1)
	if len(waits) == 0 {
		t.Fatal(`found no alert with "for"`)
	}
	for _, match := range waits {
		if wait, err := time.ParseDuration(match[1]); err != nil || wait <= maxMetricsInterval {
			t.Errorf("an alert waits for %s, want more than %v", match[1], maxMetricsInterval)
		}
	}
}

func TestOneSlowEvaluationDoesNotDelayTheNext(t *testing.T) {
	var m monitor
	m.rest(time.Millisecond)
	if rest := m.rest(10 * time.Second); rest > notifyInterval {
		t.Errorf("after one slow evaluation, the pause is %v, want at most %v", rest, notifyInterval)
	}
	if rest := m.rest(10 * time.Second); rest != maxRest {
		t.Errorf("after two slow evaluations, the pause is %v, want %v", rest, maxRest)
	}
}
