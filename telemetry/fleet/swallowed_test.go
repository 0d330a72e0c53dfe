package fleet

import (
	"testing"

	"oncegate/transport/agentproto"
)

func TestWhichRefusalsCountAsSwallowed(t *testing.T) {
	step := func(kind agentproto.StepKind, verb string, result agentproto.StepResult, reason string) agentproto.Step {
		return agentproto.Step{Kind: kind, Verb: verb, Name: "carrier.example", Result: result, Reason: reason}
	}
	rejected := func(reason string) agentproto.Step {
		return step(agentproto.StepCall, "POST", agentproto.StepRejected, reason)
	}
	done := step(agentproto.StepCall, "POST", agentproto.StepDone, "")
	for name, test := range map[string]struct {
		steps agentproto.Steps
		want  int
	}{
		"expired key":           {agentproto.Steps{rejected("status 401")}, 1},
		"no permission":         {agentproto.Steps{done, rejected("status 403")}, 1},
		"rate limit":            {agentproto.Steps{rejected("status 429")}, 1},
		"refused mail":          {agentproto.Steps{step(agentproto.StepMail, "", agentproto.StepRejected, "SMTP 450")}, 1},
		"refused OAuth token":   {agentproto.Steps{step(agentproto.StepRead, "POST", agentproto.StepFailed, "status 401")}, 1},
		"successful retry":      {agentproto.Steps{rejected("status 401"), done}, 0},
		"not found":             {agentproto.Steps{rejected("status 404")}, 0},
		"already exists":        {agentproto.Steps{rejected("status 409")}, 0},
		"refused GET":           {agentproto.Steps{step(agentproto.StepRead, "GET", agentproto.StepFailed, "status 401")}, 0},
		"refused by a database": {agentproto.Steps{step(agentproto.StepWrite, "insert", agentproto.StepRejected, "duplicate key")}, 0},
	} {
		if got := swallowed(test.steps); len(got) != test.want {
			t.Errorf("%s: got the steps %v, want %d", name, got, test.want)
		}
	}
}
