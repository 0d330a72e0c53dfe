package agentproto

import (
	"slices"
	"testing"
)

// stored returns the attempts that a claim keeps if those in first are followed by ten that threw.
func stored(first ...Attempt) (all Attempts) {
	threw := Attempt{Ending: EndThrew, Partial: true}
	for i, a := range slices.Concat(first, slices.Repeat([]Attempt{threw}, 10)) {
		a.Number = i + 1
		a.Generation = i + 1
		all = all.with(a)
	}
	return all
}

func TestStoredAttemptsAreLimited(t *testing.T) {
	interrupted := Attempt{Ending: EndInterrupted, Partial: true}
	if got := len(stored(slices.Repeat([]Attempt{interrupted}, 10)...)); got != maxAttempts {
		t.Errorf("got %d attempts, want %d", got, maxAttempts)
	}
}

func TestLaterAttemptsDoNotHideAnInterruptedOne(t *testing.T) {
	all := stored(Attempt{Ending: EndThrew, Partial: true}, Attempt{Ending: EndInterrupted, Partial: true})
	if !slices.ContainsFunc(all, func(a Attempt) bool { return a.Ending == EndInterrupted }) {
		t.Errorf("attempts = %+v, want an interrupted one", all)
	}
}

func TestDroppedStepsAreCountedOnAPartialAttempt(t *testing.T) {
	withSteps := Attempt{Ending: EndThrew, Partial: true, Steps: make(Steps, 2)}
	partial := stored(Attempt{Ending: EndSucceeded}, withSteps, withSteps).Partial()
	if got := len(partial.Steps()) + partial[0].Omitted; got != 4 {
		t.Errorf("got %d listed or omitted steps, want 4", got)
	}
}

func TestCallIsUncertainIfTheHandlerThrewRightAfterIt(t *testing.T) {
	call := func(times int) Step { return Step{Kind: StepCall, Name: "carrier", Result: StepDone, Times: times} }
	write := func(times int) Step { return Step{Kind: StepWrite, Name: "orders", Result: StepSaved, Times: times} }
	for name, c := range map[string]struct {
		steps   Steps
		inDoubt string
	}{
		"the call was last":        {Steps{write(0), call(0)}, "carrier"},
		"a write followed":         {Steps{call(0), write(0)}, ""},
		"a mail failed afterwards": {Steps{call(2), {Kind: StepMail, Result: StepNotSent}}, ""},
		"a loop ended at the call": {Steps{call(3), write(2)}, "carrier"},
		"a loop finished":          {Steps{call(3), write(3)}, ""},
	} {
		o := Outcome{Result: Partial, Ended: true, Exception: &Exception{Class: "Oops"}, Steps: c.steps}
		if got := o.attempt().Steps.Where(Step.InDoubt).Join(Step.Action); got != c.inDoubt {
			t.Errorf("%s: the uncertain steps are %q, want %q", name, got, c.inDoubt)
		}
	}
}
