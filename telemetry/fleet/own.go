package fleet

import (
	"maps"
	"sync"
	"time"

	"oncegate/telemetry/outcome"
)

// OwnSignals are what one replica has observed about a route, queue or job scope since it started.
// The shared [Signals] cannot show a fault of one replica, because the others' successes reset them.
type OwnSignals struct {
	// SecretsID is the value that this replica contributes to [Signals.SecretsID], so it reveals
	// nothing more to a reader of the store. SecretsSince is when the replica loaded those secrets.
	SecretsID    string    `json:"secrets_id,omitempty"`
	SecretsSince time.Time `json:"secrets_since,omitzero"`
	// Agent is the PHP agent's latest failure. It is zero once the agent has worked again.
	Agent Check `json:"agent,omitzero"`
}

// An OwnTracker keeps this replica's [OwnSignals] in memory. The zero value is ready to use. It is
// safe for concurrent use.
type OwnTracker struct {
	mu     sync.Mutex
	routes map[string]OwnSignals // names come from the configuration, so the map is bounded
}

// Record notes the agent's result of one delivery or attempt.
func (t *OwnTracker) Record(report *outcome.Report) {
	if report.AgentResponded || report.AgentError != "" {
		t.SetAgent(report.Route, report.AgentError)
	}
}

// SetAgent notes the result of checking a route's PHP agent. failure is empty if the agent works.
func (t *OwnTracker) SetAgent(route, failure string) {
	t.update(route, func(s OwnSignals) OwnSignals {
		if failure == "" {
			s.Agent = Check{}
		} else {
			s.Agent = s.Agent.Merge(NewCheck(failure))
		}
		return s
	})
}

// SetSecrets notes the ID of the secrets that the replica has loaded for a route.
func (t *OwnTracker) SetSecrets(route, id string) {
	t.update(route, func(s OwnSignals) OwnSignals {
		if id == s.SecretsID {
			return s
		}
		return OwnSignals{SecretsID: id, SecretsSince: time.Now().UTC(), Agent: s.Agent}
	})
}

// Signals returns a copy of the signals, by the name of the route, queue or job scope.
func (t *OwnTracker) Signals() map[string]OwnSignals {
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.routes)
}

func (t *OwnTracker) update(route string, change func(OwnSignals) OwnSignals) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.routes == nil {
		t.routes = map[string]OwnSignals{}
	}
	t.routes[route] = change(t.routes[route])
}
