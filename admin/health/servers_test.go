package health_test

import (
	"strings"
	"testing"
	"time"

	"oncegate/admin/health"
	"oncegate/config"
	"oncegate/telemetry/fleet"
	"oncegate/transport/agentproto"
)

// server returns a replica that has been running for a day, and has observed own on the route stripe.
func server(host string, own fleet.OwnSignals) fleet.Replica {
	now := time.Now()
	return fleet.Replica{
		Host: host, State: fleet.ReplicaUp, Started: now.Add(-24 * time.Hour), LastSeen: now,
		Load: fleet.Load{Own: map[string]fleet.OwnSignals{"stripe": own}},
	}
}

// evaluateServers evaluates an enforced route whose shared signals show no problem.
func evaluateServers(replicas ...fleet.Replica) *health.Report {
	return evaluateRejections(0, replicas...)
}

// evaluateRejections is like evaluateServers, but wrong signatures in a row have failed with the secrets "old".
func evaluateRejections(wrong int, replicas ...fleet.Replica) *health.Report {
	signals := fleet.Signals{SecretsID: "old"}
	signals.WrongSignatures.Count = wrong
	route := &config.Route{Name: "stripe", Scope: "stripe", Handling: config.HandleDirect}
	route.Agent = agentproto.Track
	return health.Evaluate(&health.Facts{
		Now: time.Now(), Replicas: replicas, Config: &config.Config{Routes: []*config.Route{route}},
		Signals: map[string]fleet.Signals{"stripe": signals},
	})
}

func reasonsOf(report *health.Report) string {
	var reasons []string
	for _, p := range report.AllProblems() {
		reasons = append(reasons, p.Reason)
	}
	return strings.Join(reasons, "\n")
}

func TestServerWithOtherSecretsIsNamed(t *testing.T) {
	const differ = "The secrets on web2 differ from those on web1, web3."
	const fail = differ + " Signatures fail on web2."
	for name, c := range map[string]struct {
		secrets               string        // web2's; the others have "new"
		rotated               time.Duration // how long ago the others loaded theirs
		wrong                 int           // web2's wrong signatures in a row
		want                  string
		wantSent, wantFailure bool
	}{
		"same secrets":                {secrets: "new", rotated: time.Hour, wrong: 1},
		"earlier release":             {rotated: time.Hour},
		"rotation in progress":        {secrets: "old", rotated: time.Minute, want: differ},
		"forgery during the rotation": {secrets: "old", rotated: time.Minute, wrong: 1, want: differ},
		"rejecting during a rotation": {secrets: "old", rotated: time.Minute, wrong: 3, want: fail, wantSent: true, wantFailure: true},
		"forgotten":                   {secrets: "old", rotated: time.Hour, want: differ, wantSent: true},
		"forgotten and rejecting":     {secrets: "old", rotated: time.Hour, wrong: 1, want: fail, wantSent: true, wantFailure: true},
	} {
		t.Run(name, func(t *testing.T) {
			rotated := fleet.OwnSignals{SecretsID: "new", SecretsSince: time.Now().Add(-c.rotated)}
			stale := fleet.OwnSignals{SecretsID: c.secrets}
			report := evaluateRejections(c.wrong, server("web1", rotated), server("web2", stale), server("web3", rotated))
			if got := reasonsOf(report); got != c.want {
				t.Errorf("got the problems %q, want %q", got, c.want)
			}
			if sent := len(report.Notifiable()) > 0; sent != c.wantSent || report.NeedsAttention != c.wantFailure {
				t.Errorf("got notified %v and failing %v, want %v and %v", sent, report.NeedsAttention, c.wantSent, c.wantFailure)
			}
		})
	}
}

func TestRejectionDuringARotationIsNotifiedIfItLosesTheEvent(t *testing.T) {
	signals := fleet.Signals{SecretsID: "old"}
	signals.WrongSignatures.Count = 1
	for _, neverRetries := range []bool{false, true} {
		route := &config.Route{Name: "stripe", Scope: "stripe", Handling: config.HandleDirect}
		route.NeverRetries = neverRetries
		problems := health.Evaluate(&health.Facts{
			Now: time.Now(), Config: &config.Config{Routes: []*config.Route{route}}, Signals: map[string]fleet.Signals{"stripe": signals},
			Replicas: []fleet.Replica{
				server("web1", fleet.OwnSignals{SecretsID: "new", SecretsSince: time.Now()}),
				server("web2", fleet.OwnSignals{SecretsID: "old"}),
			},
		}).AllProblems()
		if len(problems) != 1 || problems[0].Notify != neverRetries {
			t.Errorf("got the problems %+v, want one with Notify = %v", problems, neverRetries)
		}
	}
}

var brokenAgent = fleet.OwnSignals{SecretsID: "old", Agent: fleet.Check{Error: "not loaded"}}

func TestServerWithoutItsAgentIsNamed(t *testing.T) {
	report := evaluateServers(server("web1", fleet.OwnSignals{}), server("web2", brokenAgent))
	want := "The PHP agent is not working on web2, so events cannot run there (not loaded)."
	if route := report.Route("stripe"); route.State != health.Failing || route.Reason != want {
		t.Errorf("the route is %s, because %q; want failing, because %q", route.State, route.Reason, want)
	}
}

func TestRestartEndsAServersOwnProblems(t *testing.T) {
	crashed := server("web2", brokenAgent)
	crashed.LastSeen = time.Now().Add(-10 * time.Second)
	restarted := server("web2", fleet.OwnSignals{SecretsID: "new"})
	restarted.Started = time.Now().Add(-5 * time.Second)
	if got := reasonsOf(evaluateServers(restarted, crashed, server("web1", fleet.OwnSignals{SecretsID: "new"}))); got != "" {
		t.Errorf("got the problems %q, want none", got)
	}
}

func TestRefusalNamesItsServerIfThereAreSeveral(t *testing.T) {
	refusing := server("web2", fleet.OwnSignals{})
	refusing.Refusals = map[string]fleet.Refusal{"stripe": {Reason: "It is invalid.", NextStep: "Fix it."}}
	for want, replicas := range map[string][]fleet.Replica{
		"Fix it.":                    {refusing},
		"Fix it. This affects web2.": {refusing, server("web1", fleet.OwnSignals{})},
	} {
		if got := evaluateServers(replicas...).Route("stripe").NextStep; got != want {
			t.Errorf("the next step is %q, want %q", got, want)
		}
	}
}
