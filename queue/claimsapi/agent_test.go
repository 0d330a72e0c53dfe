package claimsapi

import (
	"testing"
	"testing/synctest"
	"time"

	"oncegate/lock"
	"oncegate/queue/claimsapi/wire"
	"oncegate/transport/agentproto"
)

const agentScopes = `
namespace: default
scopes:
  jobs: {app_limit: 1m, retention: 2d, agent: transaction}
  jobs/Retried: {on_unknown: retry}
  jobs/Tracked: {agent: track, ignore_tables: [logs]}
  jobs/Plain: {agent: off}
`

func withAgent(t *testing.T, test func(*testing.T, *fixture, client)) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, agentScopes+tokens)
		test(t, f, f.replica().client())
	})
}

func agentJob(scope string) wire.BeginRequest {
	return wire.BeginRequest{Scope: scope, Key: "k", Agent: true, Wait: new(wire.Seconds(300))}
}

// abandon begins an attempt, and waits until its lease and app limit have passed.
func (c client) abandon(b wire.BeginRequest) wire.Reply {
	c.t.Helper()
	run := c.begin(b, wire.Run)
	time.Sleep(3 * time.Minute)
	return run
}

func (c client) report(run wire.Reply, o wire.Outcome, result agentproto.Result) {
	c.t.Helper()
	expect(c.t, c.Settle, wire.SettleRequest{Handle: run.Handle, Outcome: o, Agent: &agentproto.Outcome{Result: result}}, wire.Saved)
}

func TestCrashedTransactionsAreRetriedWithTheSameMarker(t *testing.T) {
	withAgent(t, func(t *testing.T, _ *fixture, c client) {
		first := c.abandon(agentJob("jobs")).Ticket
		for range 5 {
			if run := c.abandon(agentJob("jobs")); run.Ticket.Marker != first.Marker || run.SecondRun {
				t.Fatalf("the retry got %+v with the ticket %+v", run, run.Ticket)
			}
		}
	})
}

func TestTicketNeedsBothTheSettingAndTheClient(t *testing.T) {
	withAgent(t, func(t *testing.T, _ *fixture, c client) {
		for _, b := range []wire.BeginRequest{agentJob("jobs/Plain"), job("jobs", wire.ByClient)} {
			if run := c.abandon(b); run.Ticket != nil {
				t.Errorf("%+v got a ticket", b)
			}
		}
		// The crashed attempt ran without the agent, so a missing marker does not show that
		// it had no effect. The job must be held.
		c.begin(agentJob("jobs"), wire.Held)
	})
}

func TestClientThatCannotReadTheMarkerDoesNotRerunACrashedJob(t *testing.T) {
	withAgent(t, func(_ *testing.T, _ *fixture, c client) {
		c.abandon(agentJob("jobs"))
		c.begin(job("jobs", wire.ByClient), wire.Held)
		c.begin(agentJob("jobs"), wire.Run)
	})
}

func TestMarkerStateResolvesAnEarlierCrash(t *testing.T) {
	for result, want := range map[agentproto.Result]struct {
		outcome wire.Outcome
		state   lock.State
		next    wire.Result
	}{
		agentproto.Committed:  {wire.OutcomeDone, lock.StateDone, wire.Done},
		agentproto.RolledBack: {wire.OutcomeReleased, lock.StateReleased, wire.Run},
		agentproto.Absent:     {wire.OutcomeReleased, lock.StateReleased, wire.Run},
		agentproto.Failed:     {wire.OutcomeReleased, lock.StateUnknown, wire.Run},
		agentproto.Busy:       {wire.OutcomeUnknown, lock.StateUnknown, wire.Run},
		agentproto.Partial:    {wire.OutcomeUnknown, lock.StateUnknown, wire.Held},
	} {
		t.Run(string(result), func(t *testing.T) {
			withAgent(t, func(t *testing.T, f *fixture, c client) {
				c.abandon(agentJob("jobs"))
				f.replica().client().report(c.begin(agentJob("jobs"), wire.Run), want.outcome, result)
				if got := f.record("jobs").State; got != want.state {
					t.Errorf("the claim is %s, want %s", got, want.state)
				}
				c.begin(agentJob("jobs"), want.next)
			})
		})
	}
}

func TestRetryOfPartialJobGetsANewMarker(t *testing.T) {
	withAgent(t, func(t *testing.T, _ *fixture, c client) {
		for generation := range 3 {
			run := c.begin(agentJob("jobs/Retried"), wire.Run)
			if run.Ticket.Generation != generation {
				t.Fatalf("the generation is %d, want %d", run.Ticket.Generation, generation)
			}
			c.report(run, wire.OutcomeUnknown, agentproto.Partial)
		}
	})
}

func TestPruningKeepsTheMarkerOfACrashedJob(t *testing.T) {
	withAgent(t, func(t *testing.T, _ *fixture, c client) {
		const crashedFor = 4 * 24 * time.Hour
		c.abandon(agentJob("jobs"))
		time.Sleep(crashedFor)
		other := agentJob("jobs")
		other.Key = "other"
		if age := c.begin(other, wire.Run).PruneAge.Duration(); age <= crashedFor {
			t.Errorf("the client was asked to prune markers older than %v", age)
		}
		if run := c.begin(agentJob("jobs"), wire.Run); run.PruneAge != 0 {
			t.Error("the client was asked to prune twice in a row")
		}
	})
}

func TestTicketHasTheScopesMode(t *testing.T) {
	withAgent(t, func(t *testing.T, _ *fixture, c client) {
		ticket := c.begin(agentJob("jobs/Tracked"), wire.Run).Ticket
		if ticket.Mode != agentproto.Track || len(ticket.IgnoreTables) != 1 {
			t.Errorf("got the ticket %+v", ticket)
		}
	})
}

func TestClientCanHoldAJobThatWouldBeRetried(t *testing.T) {
	for _, scope := range []string{"jobs/Plain", "jobs/Retried"} {
		for _, result := range []agentproto.Result{agentproto.Partial, agentproto.RolledBack} {
			withAgent(t, func(_ *testing.T, _ *fixture, c client) {
				c.report(c.begin(agentJob(scope), wire.Run), wire.OutcomeHeld, result)
				c.begin(agentJob(scope), wire.Held)
			})
		}
	}
}
