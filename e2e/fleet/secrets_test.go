//go:build integration

package fleet

import (
	"strings"
	"testing"
	"time"

	"github.com/stripe/stripe-go/v87/webhook"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

const waitingEvents = 60

// A splitSite has two healthy replicas, and a third one that still has an old secret.
type splitSite struct {
	*site
	store    *testenv.PostgresServer
	outdated *harness.Gate
}

// newSplitSite returns a site whose paused inbox contains waitingEvents acknowledged events.
func newSplitSite(t *testing.T) *splitSite {
	store := testenv.Postgres(t)
	s := &splitSite{site: newSite(t, 2, "store: "+store.URL("postgres")), store: store}
	oldRoutes := strings.ReplaceAll(routes, harness.Secret, "whsec_replacedOnTheOtherReplicas")
	s.outdated = binary.Serve(t, harness.Config{Upstream: s.app.URL, Top: s.top(), Routes: oldRoutes})
	s.run("inbox", "pause", "inbox", "--reason=test")
	for _, replica := range append([]*harness.Gate{s.outdated}, s.replicas...) {
		testenv.Eventually(t, "the replica pauses", func() bool { return replica.Metric(t, "oncegate_inbox_paused") == 1 })
	}
	s.deliver("/inbox", s.newEvents("/inbox", waitingEvents))
	s.awaitStatus("differ from those on")
	return s
}

func (s *site) awaitStatus(text string) {
	s.t.Helper()
	testenv.Eventually(s.t, "status reports: "+text, func() bool {
		out, _ := s.command("status").Output() // fails if there is a problem
		return strings.Contains(string(out), text)
	})
}

// resumeOnOutdatedReplica resumes the inbox while the healthy replicas are away, and waits until the
// outdated one has failed to verify every event.
func (s *splitSite) resumeOnOutdatedReplica() {
	s.t.Helper()
	s.run("inbox", "resume", "inbox", "--reason=test")
	testenv.Eventually(s.t, "the outdated replica has tried every event", func() bool {
		out, err := s.command("events", "list", "--cause=unverified", "--limit=100").Output()
		return err == nil && strings.Count(string(out), "evt_") == waitingEvents
	})
}

// wantEachEventOnceWithCurrentSecret keeps the outdated replica running until all events have run.
func (s *splitSite) wantEachEventOnceWithCurrentSecret() {
	s.t.Helper()
	testenv.EventuallyWithin(s.t, 5*time.Minute, "all events reach the app", func() bool { return len(s.app.Requests()) >= waitingEvents })
	s.outdated.Stop(s.t)
	s.wantEachEventOnce()
	for _, r := range s.app.Requests() {
		if err := webhook.ValidatePayloadIgnoringTolerance(r.Body, r.Header.Get("Stripe-Signature"), harness.Secret); err != nil {
			s.t.Errorf("the app cannot verify a request with the current secret: %v", err)
		}
	}
}

func TestOutdatedReplicaLosesNothingAfterAStoreOutage(t *testing.T) {
	t.Parallel()
	s := newSplitSite(t)
	s.store.Stop(t)
	time.Sleep(40 * time.Second) // every replica now counts as missing
	// The worst case is that the outdated replica reconnects first.
	for _, replica := range s.replicas {
		replica.Pause(t)
	}
	s.store.Start(t)
	s.resumeOnOutdatedReplica()
	for _, replica := range s.replicas {
		replica.Resume(t)
	}
	s.wantEachEventOnceWithCurrentSecret()
}

func TestOutdatedReplicaLosesNothingWhileTheOthersAreStopped(t *testing.T) {
	t.Parallel()
	s := newSplitSite(t)
	s.sender.Close()
	for _, replica := range s.replicas {
		replica.Stop(t)
	}
	s.resumeOnOutdatedReplica()
	s.awaitStatus("none of the route's secrets verifies them")
	for _, replica := range s.replicas {
		replica.Start(t)
	}
	s.wantEachEventOnceWithCurrentSecret()
}

func TestOutdatedReplicaPreventsSigningAgain(t *testing.T) {
	t.Parallel()
	s := newSplitSite(t)
	out, err := s.command("events", "retry", "--scope=inbox", "--status=pending", "--re-sign", "--reason=test", "--yes").CombinedOutput()
	if err == nil || !strings.Contains(string(out), "the servers have different secrets") {
		t.Fatalf("retry --re-sign: got %v, want a refusal:\n%s", err, out)
	}
	s.run("inbox", "resume", "inbox", "--reason=test")
	s.wantEachEventOnceWithCurrentSecret()
}

// restartWith replaces the replicas one by one with replicas that have the given secret.
func (s *site) restartWith(secret string) {
	s.sender.Close()
	for i, replica := range s.replicas {
		replica.Stop(s.t)
		s.replicas[i] = binary.Serve(s.t, harness.Config{Upstream: s.app.URL, Top: s.top(), Routes: strings.ReplaceAll(routes, harness.Secret, secret)})
	}
}

func TestRestartedReplicasReportEventsThatNeedAnOutdatedSecret(t *testing.T) {
	t.Parallel()
	s := newSite(t, 2, "store: "+testenv.Postgres(t).URL("postgres"))
	s.run("inbox", "pause", "inbox", "--reason=test")
	for _, replica := range s.replicas {
		testenv.Eventually(t, "the replica pauses", func() bool { return replica.Metric(t, "oncegate_inbox_paused") == 1 })
	}
	s.deliver("/inbox", s.newEvents("/inbox", 1))
	s.restartWith("whsec_afterTheRotation")
	s.awaitStatus("--status pending --re-sign")

	s.restartWith(harness.Secret)
	if out, err := s.command("status").Output(); err != nil || strings.Contains(string(out), "--re-sign") {
		t.Errorf("after the repair, got %v, want no failure and no advice to sign again:\n%s", err, out)
	}
	s.run("inbox", "resume", "inbox", "--reason=test")
	s.wantEachEventOnce()
}
