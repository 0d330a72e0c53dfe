package admin

import (
	"context"
	"slices"
	"strings"

	"oncegate/config"
	"oncegate/lock"
	"oncegate/queue/dispatch"
	"oncegate/telemetry/deliverylog"
)

// A Control changes how all replicas process an inbox or a queue.
type Control struct {
	Name string `json:"name"` // the name of a route, queue or scope
	// With pause, nothing is delivered, but an inbox still stores events. With drain, an
	// inbox delivers its events and stores no new ones. Each cancels the other, and resume
	// cancels both.
	Action string `json:"action"`
	Who    string `json:"who,omitempty"`    // the operator; the API prefixes the token's name
	Reason string `json:"reason,omitempty"` // required for pause and drain

	// Seen, if set, is the state that the operator saw. The change is refused if that has changed.
	Seen *SwitchState `json:"-"`
}

// Values of Control.Action.
const (
	ControlPause  = "pause"
	ControlResume = "resume"
	ControlDrain  = "drain"
)

// maxReason limits the length of an operator's reason, in bytes.
const maxReason = 1000

type setting struct {
	dispatch.Switch
	on bool
}

// switches returns the flags that c.Action turns on or off in the store, in the order to
// write them, or nil for an unknown action. Pause and drain must never both be on: a
// draining inbox sends new events straight to the app, which would defeat the pause.
func (c *Control) switches() []setting {
	return map[string][]setting{
		ControlPause:  {{dispatch.Drain, false}, {dispatch.Pause, true}},
		ControlDrain:  {{dispatch.Pause, false}, {dispatch.Drain, true}},
		ControlResume: {{dispatch.Drain, false}, {dispatch.Pause, false}},
	}[c.Action]
}

// Control pauses, resumes or drains an inbox or queue, and returns the affected scope. The
// change is saved in the store, so it survives restarts, and replicas apply it within
// dispatch.SwitchDelay. The error is ErrQuery, a [SwitchedError] or a store error.
func (svc *Service) Control(ctx context.Context, c Control) (scope string, err error) {
	switch {
	case c.switches() == nil:
		return "", malformed("the action", "it must be pause, resume or drain")
	case c.Who == "":
		return "", malformed("the operator's name", "it must not be empty")
	case c.Action != ControlResume && strings.TrimSpace(c.Reason) == "":
		return "", malformed("the reason", "it must not be blank; explain the %s for the audit log", c.Action)
	case len(c.Who)+len(c.Reason) > maxReason:
		return "", malformed("the reason", "the name and reason must not exceed %d bytes together", maxReason)
	}
	if scope, err = svc.controlScope(ctx, &c); err != nil {
		return "", err
	}
	if err := svc.setSwitches(ctx, scope, &c); err != nil {
		return "", err
	}
	entry := deliverylog.NewDecision(deliverylog.Entry{
		Key: lock.Key{Namespace: svc.Namespace, Scope: scope}, Route: c.Name, Result: c.Action, Details: deliverylog.Details{Who: c.Who, Why: c.Reason},
	})
	if err := svc.writeAuditLog(ctx, []deliverylog.Entry{entry}); svc.Controlled != nil {
		svc.Controlled(scope, c, err)
	}
	return scope, nil
}

// controlScope returns the scope that c.Name refers to, or an error if c.Action does not
// suit that scope. For example, it rejects pausing a route that has no inbox, because the
// operator would wrongly assume that deliveries have stopped.
func (svc *Service) controlScope(ctx context.Context, c *Control) (string, error) {
	scope := svc.scopeOf(c.Name)
	routes := svc.routesOf(scope)
	queue := slices.ContainsFunc(svc.Settings().Queues, func(q *config.Queue) bool { return q.Scope == scope })
	switch {
	case len(routes) == 0:
		return "", malformed("the name", "no route or queue has this name; run `oncegate inbox` to list them")
	case queue && c.Action == ControlDrain:
		return "", malformed("the action", "a queue cannot be drained because the broker stores its messages; pause it instead")
	case c.Action == ControlDrain && svc.drainLoses(scope):
		return "", malformed("the drain", "draining may reject events, and this sender never retries; wait until the inbox is empty, then set mode: enforce")
	case queue, c.Action != ControlPause, slices.ContainsFunc(routes, func(r *config.Route) bool { return r.Handling == config.HandleInbox }):
		return scope, nil
	}
	inboxes, err := svc.Inboxes(ctx)
	if err == nil && !slices.ContainsFunc(inboxes, func(in Inbox) bool { return in.Scope == scope && in.Events > 0 }) {
		err = malformed("the pause", "the route does not use mode: inbox, so its deliveries would still reach the app")
	}
	return scope, err
}
