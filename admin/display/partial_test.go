package display

import (
	"slices"
	"strings"
	"testing"

	"oncegate/admin"
	"oncegate/lock"
	"oncegate/transport/agentproto"
)

func TestUncertainMailOutlivesTheNextRetry(t *testing.T) {
	mail := agentproto.Step{Kind: agentproto.StepMail, Name: "Receipt", Result: agentproto.StepUncertain}
	claim := lock.Record{Flags: lock.FlagPartial, Attempt: 1, Generation: 1}
	for _, retry := range []agentproto.Outcome{
		{Result: agentproto.RolledBack, Ended: true, FailedSend: true, Steps: agentproto.Steps{mail}, Message: "hung up"},
		{Result: agentproto.RolledBack, Ended: true, Message: "no such order"},
	} {
		claim.Attempt++
		claim.Detail = *retry.DetailAfter(&claim)
	}
	attempts := agentproto.AttemptsWithMessages(claim.Detail)
	if got, want := Progress(attempts)[0].String(), "Uncertain: mail Receipt."; got != want {
		t.Errorf("the first fact is %q, want %q", got, want)
	}
	if got, want := attempts[0].Message, "hung up"; got != want {
		t.Errorf("the first message is %q, want %q", got, want)
	}
}

func TestAdviceForSeveralGroupsCoversUnlistedSteps(t *testing.T) {
	killed := agentproto.Attempts{{Partial: true, Ending: agentproto.EndInterrupted}}
	got := HeldAdvice([]admin.Group{{ID: "a", Attempts: killed}, {}})
	if want := "which of the handler's steps took effect"; !strings.Contains(got, want) {
		t.Errorf("the advice is %q, want it to contain %q", got, want)
	}
}

func TestProgressListsWhatWasRolledBack(t *testing.T) {
	steps := agentproto.Steps{
		{Kind: agentproto.StepWrite, Verb: "insert", Name: "orders", Result: agentproto.StepRolledBack},
		{Kind: agentproto.StepMail, Name: "Receipt", Result: agentproto.StepDone},
	}
	facts := Progress(agentproto.Attempts{{Partial: true, Steps: steps}})
	if want := (Fact{"Rolled back", "insert orders"}); !slices.Contains(facts, want) {
		t.Errorf("got %v, want them to include %v", facts, want)
	}
}
