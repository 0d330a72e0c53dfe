package health_test

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"oncegate/admin"
	"oncegate/admin/health"
	"oncegate/config"
	"oncegate/config/configfile"
	"oncegate/lock"
	"oncegate/telemetry/fleet"
)

func TestInboxProblems(t *testing.T) {
	routed, note := []string{"stripe"}, &fleet.Note{Who: "alice"}
	if got := health.InboxProblems(&admin.Inbox{Routes: routed, Events: 2, Full: 79, Overdue: 60}); got != nil {
		t.Errorf("a healthy inbox has problems: %+v", got)
	}
	for _, c := range []struct {
		in      admin.Inbox
		warning bool
		text    string
	}{
		{admin.Inbox{Routes: routed, Full: 80}, false, "80 % full"},
		{admin.Inbox{Events: 2, Unknown: 1, Dead: 1}, false, "1 event that cannot be delivered"},
		{admin.Inbox{Routes: routed, Paused: note}, true, "paused by alice"},
		{admin.Inbox{Routes: routed, Paused: note, Overdue: 3600}, false, "paused by alice"},
		{admin.Inbox{Routes: routed, Overdue: 3600}, false, "no replica is delivering"},
		{admin.Inbox{Routes: routed, Events: 5, BreakerOpen: []string{"pod"}}, true, "open circuit breaker on pod"},
	} {
		got := health.InboxProblems(&c.in)
		if len(got) != 1 {
			t.Fatalf("problems = %+v, want only %q", got, c.text)
		}
		if got[0].Warning != c.warning {
			t.Errorf("%s: Warning = %v, want %v", c.text, got[0].Warning, c.warning)
		}
		if !strings.Contains(got[0].Reason, c.text) {
			t.Errorf("reason = %q, want it to contain %q", got[0].Reason, c.text)
		}
	}
}

func TestOpenQueueBreakerNamesEachCause(t *testing.T) {
	q := &admin.QueueStatus{Consumers: []admin.Consumer{{Queue: fleet.Queue{State: fleet.QueueBreakerOpen}}}}
	advice := health.QueueProblems(q, time.Now())[0].NextStep
	for _, cause := range []string{"app", "store", "held", "key rule"} {
		if !strings.Contains(advice, cause) {
			t.Errorf("the advice omits the %s: %s", cause, advice)
		}
	}
}

func TestOpenQueueBreakerOnlyWarnsDuringShortDeploy(t *testing.T) {
	for seconds, want := range map[float64]bool{25: true, 300: false} {
		q := &admin.QueueStatus{Consumers: []admin.Consumer{{Queue: fleet.Queue{State: fleet.QueueBreakerOpen, OpenFor: seconds}}}}
		if got := health.QueueProblems(q, time.Now())[0].Warning; got != want {
			t.Errorf("after %v seconds: Warning = %t, want %t", seconds, got, want)
		}
	}
}

func TestQueuesAndJobScopesHaveStates(t *testing.T) {
	file := filepath.Join(t.TempDir(), "oncegate.yaml")
	if err := os.WriteFile(file, []byte("{state_dir: /state, claims: 'unix:/run/claims.sock', scopes: {jobs: {app_limit: 1m}}}"), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := configfile.Load(configfile.Options{Path: file})
	if err != nil {
		t.Fatal(err)
	}
	c.Queues = []*config.Queue{{Route: &config.Route{Name: "orders", Scope: "orders"}}}
	f := &health.Facts{Now: time.Now(), Config: c, Replicas: []fleet.Replica{{State: fleet.ReplicaUp}}}
	want := func(state health.State) {
		t.Helper()
		if report := health.Evaluate(f); report.Route("orders").State != state || report.Route("jobs").State != state {
			t.Errorf("want %s; got %+v", state, report)
		}
	}
	want(health.Unconfirmed)
	f.Signals = map[string]fleet.Signals{"orders": {Succeeded: f.Now}, "jobs": {Succeeded: f.Now}}
	want(health.Protected)
	f.Queues = []admin.QueueStatus{{Name: "orders", Consumers: []admin.Consumer{{Queue: fleet.Queue{State: fleet.QueueDisconnected}}}}}
	f.Events.Groups = []admin.Group{{Scope: "jobs", Status: admin.StatusHeld, Sum: admin.Sum{Count: 1}}}
	want(health.Failing)
}

// queueReport evaluates a queue that has the given consumers.
func queueReport(q config.Queue, consumers ...fleet.Queue) *health.Report {
	return health.Evaluate(queueFacts(q, consumers...))
}

// queueFacts describes a queue whose last success was an hour ago. Each consumer has its own replica.
func queueFacts(q config.Queue, consumers ...fleet.Queue) *health.Facts {
	q.Route = cmp.Or(q.Route, new(config.Route))
	q.Name = "orders"
	status := admin.QueueStatus{Name: "orders"}
	var replicas []fleet.Replica
	for _, c := range consumers {
		c.Name = "orders"
		c.State = cmp.Or(c.State, fleet.QueueConsuming)
		status.Consumers = append(status.Consumers, admin.Consumer{Queue: c})
		replicas = append(replicas, fleet.Replica{State: fleet.ReplicaUp, Load: fleet.Load{Queues: []fleet.Queue{c}}})
	}
	return &health.Facts{
		Now: time.Now(), Config: &config.Config{Queues: []*config.Queue{&q}}, Queues: []admin.QueueStatus{status},
		Replicas: replicas, Signals: map[string]fleet.Signals{"orders": {Succeeded: time.Now().Add(-time.Hour)}},
	}
}

func TestQueueHealthFollowsItsMessages(t *testing.T) {
	now, old := time.Now(), time.Now().Add(-25*time.Hour)
	slow := config.Queue{Route: new(config.Route)}
	slow.AppLimit = time.Hour
	for name, c := range map[string]struct {
		queue     config.Queue
		consumers []fleet.Queue
		notifies  health.Kind
		fails     bool
	}{
		"one dead letter":     {consumers: []fleet.Queue{{Dead: 1, DeadInARow: 1, LastDead: now}}, notifies: health.KindDeadLetters},
		"only dead letters":   {consumers: []fleet.Queue{{Dead: 50, DeadInARow: 50, LastDead: now}}, notifies: health.KindDeadLetters, fails: true},
		"old dead letters":    {consumers: []fleet.Queue{{Dead: 50, DeadInARow: 50, LastDead: old}}},
		"deleted records":     {consumers: []fleet.Queue{{Deleted: 50, LastDeleted: now}}, notifies: health.KindDeleted, fails: true},
		"skipped records":     {consumers: []fleet.Queue{{Gaps: []string{"a"}, LastGap: now}}, notifies: health.KindDeleted, fails: true},
		"old skipped records": {consumers: []fleet.Queue{{Gaps: []string{"a"}, LastGap: old}}},
		"no progress":         {consumers: []fleet.Queue{{Idle: 400}, {Idle: 900}}, notifies: health.KindQueue, fails: true},
		"one idle replica":    {consumers: []fleet.Queue{{Idle: 9000}, {Idle: 1}}},
		"one stuck partition": {consumers: []fleet.Queue{{Oldest: 1000}, {}}, notifies: health.KindQueue, fails: true},
		"a slow handler":      {queue: slow, consumers: []fleet.Queue{{Idle: 3000, Oldest: 3000}}},
	} {
		report := queueReport(c.queue, c.consumers...)
		var notifies health.Kind
		for _, p := range report.Notifiable() {
			notifies += p.Kind
		}
		if notifies != c.notifies {
			t.Errorf("%s: notifies about %q, want %q", name, notifies, c.notifies)
		}
		if fails := report.Route("orders").State == health.Failing; fails != c.fails {
			t.Errorf("%s: failing = %t, want %t", name, fails, c.fails)
		}
	}
}

func TestSlowMessageWithoutAppLimitWarnsBeforeItFails(t *testing.T) {
	q := config.Queue{Route: &config.Route{Provenance: config.Provenance{FromBroker: true}}}
	q.AppLimit = 2 * time.Minute
	for minutes, want := range map[float64]struct{ problems, failures int }{4: {0, 0}, 6: {1, 0}, 24: {1, 0}, 26: {1, 1}} {
		report := queueReport(q, fleet.Queue{InFlight: 1, Oldest: 60 * minutes})
		if got := report.Route("orders").Problems; len(got) != want.problems || len(report.Failures()) != want.failures {
			t.Errorf("after %v minutes, the problems are %+v, want %+v", minutes, got, want)
		}
	}
}

func TestDeletedAndSkippedRecordsAreBothNamedOnce(t *testing.T) {
	skipped := fleet.Queue{Gaps: []string{"offsets 0 to 19 of partition 2"}, LastGap: time.Now()}
	got := queueReport(config.Queue{}, skipped, skipped, fleet.Queue{Deleted: 50, LastDeleted: time.Now()}).Failures()
	const want = "deleted 50 records that the queue had not read. The queue skipped offsets 0 to 19 of partition 2, because"
	if len(got) != 1 || !strings.Contains(got[0].Reason, want) {
		t.Errorf("failures = %+v, want one with %q", got, want)
	}
}

func TestRestartKeepsDeadLettersAndDeletedRecords(t *testing.T) {
	for _, state := range []string{fleet.ReplicaStopped, fleet.ReplicaMissing} {
		for kind, before := range map[health.Kind]fleet.Queue{
			health.KindDeadLetters: {Name: "orders", Dead: 50, DeadInARow: 50, LastDead: time.Now()},
			health.KindDeleted:     {Name: "orders", Deleted: 50, LastDeleted: time.Now()},
		} {
			f := queueFacts(config.Queue{}, fleet.Queue{})
			f.Replicas = append(f.Replicas, fleet.Replica{State: state, Load: fleet.Load{Queues: []fleet.Queue{before}}})
			if got := health.Evaluate(f).Failures(); len(got) != 1 || got[0].Kind != kind || got[0].Count != 50 {
				t.Errorf("with a %s replica: failures = %+v, want %s with a count of 50", state, got, kind)
			}
		}
	}
}

func TestSuccessOnAnotherReplicaEndsRunOfDeadLetters(t *testing.T) {
	beforeSuccess := time.Now().Add(-2 * time.Hour)
	report := queueReport(config.Queue{}, fleet.Queue{Dead: 50, DeadInARow: 50, LastDead: beforeSuccess}, fleet.Queue{Done: 1})
	if got := report.Notifiable(); len(got) != 1 || !got[0].Warning {
		t.Errorf("problems = %+v, want one warning", got)
	}
}

func TestDisconnectedQueueShowsItsError(t *testing.T) {
	report := queueReport(config.Queue{}, fleet.Queue{State: fleet.QueueDisconnected, Error: "the group changed"})
	if reason := report.Route("orders").Reason; !strings.Contains(reason, "the group changed") {
		t.Errorf("the reason omits the error: %s", reason)
	}
}

func TestDeadLetterIsAWarningUntilTheRetryWindowHasPassed(t *testing.T) {
	withSite(t, func(s *site) {
		s.config.Routes = nil
		s.config.Queues = []*config.Queue{{Route: s.route}}
		r := lock.Record{Key: lock.KeyOf("shop", "stripe", "m1"), Version: lock.NewVersion(), State: lock.StateReleased, Schedule: lock.Schedule{Exhausted: true}}
		if _, err := s.Apply(s.t.Context(), []lock.Change{{Next: r}}); err != nil {
			s.t.Fatal(err)
		}
		for _, warning := range []bool{true, false} {
			problems := health.Check(s.t.Context(), s.service).AllProblems()
			i := slices.IndexFunc(problems, func(p health.Problem) bool { return p.Kind == health.KindDead })
			if i < 0 || problems[i].Warning != warning {
				s.t.Errorf("got %+v, want dead events that are a warning: %t", problems, warning)
			}
			time.Sleep(retryWindow + time.Hour)
		}
	})
}

func TestInboxWithAFailureIsFailing(t *testing.T) {
	for name, in := range map[string]admin.Inbox{
		"no secret verifies an event": {Unverified: true},
		"an hour behind":              {Overdue: time.Hour.Seconds()},
		"full":                        {Full: 100},
	} {
		in.Routes = []string{"stripe"}
		in.Replicas = 1
		if got := health.InboxState(&in); got != "failing" {
			t.Errorf("%s: the inbox is %s, want failing", name, got)
		}
	}
}
