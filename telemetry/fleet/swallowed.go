package fleet

import (
	"maps"
	"slices"
	"time"

	"oncegate/transport/agentproto"
)

// maxTargets limits [Signals.Swallowed]. An app may call a different host for each customer, and
// further hosts share the entry otherTargets.
const (
	maxTargets   = 10
	otherTargets = "*"
)

// refusals are the reasons with which the agent reports that a host turned the app away. Other 4xx
// statuses are about one request, and handlers often expect them.
var refusals = []string{"status 401", "status 403", "status 429"}

// swallowed returns the steps of a successful attempt that may have left work undone: the last call
// to a host, or the last mail of a class, if it was uncertain, not sent or refused. They are keyed by
// the host, or by "mail".
func swallowed(steps agentproto.Steps) map[string]agentproto.Step {
	last := map[string]agentproto.Step{}
	for _, s := range steps {
		// A POST counts as a read if it only fetches an OAuth token or verifies the webhook.
		refusedLogin := s.Kind == agentproto.StepRead && s.Verb == "POST" && slices.Contains(refusals, s.Reason)
		if s.Kind == agentproto.StepCall || s.Kind == agentproto.StepMail || refusedLogin {
			last[s.Name] = s
		}
	}
	failed := map[string]agentproto.Step{}
	for name, s := range last {
		if s.Kind == agentproto.StepMail {
			name = string(s.Kind)
		}
		oftenExpected := s.Kind == agentproto.StepCall && s.Result == agentproto.StepRejected && !slices.Contains(refusals, s.Reason)
		if s.Failed() && !oftenExpected {
			failed[name] = s
		}
	}
	return failed
}

func (s *Signals) addSwallowed(newer map[string]Tally) {
	if len(newer) == 0 {
		return
	}
	if s.Swallowed == nil {
		s.Swallowed = map[string]Tally{}
	}
	maps.DeleteFunc(s.Swallowed, func(_ string, t Tally) bool { return !t.Active(time.Now()) })
	for target, added := range newer {
		if _, known := s.Swallowed[target]; !known && len(s.Swallowed) >= maxTargets {
			target = otherTargets
		}
		sum := s.Swallowed[target]
		sum.merge(&added)
		s.Swallowed[target] = sum
	}
}
