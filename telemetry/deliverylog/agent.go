package deliverylog

import (
	"time"

	"oncegate/lock"
	"oncegate/telemetry/outcome"
	"oncegate/transport/agentproto"
)

// An AgentReport describes what the PHP agent reported about an attempt.
type AgentReport struct {
	Result    agentproto.Result `json:"result"`              // committed, rolled_back, partial or busy
	Earlier   bool              `json:"earlier,omitempty"`   // the result is that of an earlier attempt, so the handler did not run again
	Steps     string            `json:"steps,omitempty"`     // a summary of the attempt's steps
	Exception string            `json:"exception,omitempty"` // the class and location of the uncaught exception
}

func agentReportOf(o *agentproto.Outcome) *AgentReport {
	if o == nil {
		return nil
	}
	return &AgentReport{Result: o.Result, Earlier: o.Earlier, Steps: o.Steps.String(), Exception: o.Exception.String()}
}

// String returns a phrase such as "stopped halfway, after these steps: update orders", or "" if a is nil.
func (a *AgentReport) String() string {
	if a == nil {
		return ""
	}
	var text string
	switch a.Result {
	case agentproto.Busy:
		return "blocked by another run"
	case agentproto.Committed:
		text = "finished"
	case agentproto.Partial:
		text = "stopped halfway"
		if a.Steps != "" {
			text += ", after these steps"
		}
	default:
		text = "left no changes"
	}
	if a.Earlier {
		text = "an earlier attempt " + text
	}
	if a.Steps != "" {
		text += ": " + a.Steps
	}
	if a.Exception != "" {
		text += "; threw " + a.Exception
	}
	return text
}

// RecordMarker buffers a log entry for a claim that was resolved by reading its marker. It
// does no I/O.
func (r *Recorder) RecordMarker(e *lock.Event) {
	if r.o.Store == nil {
		return
	}
	found := agentproto.OutcomeOf(e.Answer)
	report := outcome.Report{Result: outcome.Result(found.Result), Agent: found, At: time.Now()}
	r.add(group{kind: KindMarker, scope: e.Key.Scope, key: e.Text, result: report.Result, attempt: e.Attempt}, &report)
}
