package admin

import (
	"context"
	"slices"
	"strings"

	"oncegate/config"
	"oncegate/queue/inbox"
)

// A Control is what an operator says to all replicas of an inbox or a queue.
type Control struct {
	Name string `json:"name"` // a route's, a queue's or a scope's
	// pause: nothing is delivered, and an inbox goes on storing. drain: an inbox stores no
	// more, and delivers what it has. Each ends the other, and resume ends both. try: an open
	// breaker tries an event at once.
	Verb   string `json:"verb"`
	Who    string `json:"who,omitempty"`    // who says it; the API puts the token's name before it
	Reason string `json:"reason,omitempty"` // why; required for pause and drain
}

// The verbs of a Control.
const (
	VerbPause  = "pause"
	VerbResume = "resume"
	VerbDrain  = "drain"
	VerbTry    = "try"
)

type setting struct {
	inbox.Switch
	on bool
}

// switches are those that a verb sets, in order. A paused inbox that drained would send new
// events straight to an app that is to be left alone, so the two never stand together.
func (c *Control) switches() []setting {
	return map[string][]setting{
		VerbPause:  {{inbox.Drain, false}, {inbox.Pause, true}},
		VerbDrain:  {{inbox.Pause, false}, {inbox.Drain, true}},
		VerbResume: {{inbox.Drain, false}, {inbox.Pause, false}},
		VerbTry:    {{inbox.TryNow, true}},
	}[c.Verb]
}

// Control writes it, and returns the scope that it is about. Replicas follow within
// inbox.SwitchDelay, and after a restart. Its error is ErrQuery or the store's.
func (svc *Service) Control(ctx context.Context, c Control) (scope string, err error) {
	switch lasts := c.Verb == VerbPause || c.Verb == VerbDrain; {
	case c.switches() == nil:
		return "", malformed("the verb", "it must be pause, resume, drain or try")
	case c.Who == "", lasts && strings.TrimSpace(c.Reason) == "", len(c.Who)+len(c.Reason) > mostReason:
		return "", malformed("the reason", "say why, in at most %d bytes", mostReason)
	}
	if scope, err = svc.controlled(ctx, &c); err != nil {
		return "", err
	}
	for _, s := range c.switches() {
		if err := s.Set(ctx, svc.Shared(), scope, s.on, c.Who, c.Reason); err != nil {
			return "", err
		}
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), afterwards)
	defer cancel()
	if err := svc.logSwitch(ctx, scope, c.Name, c.Verb, c.Who, c.Reason); svc.Controlled != nil {
		svc.Controlled(scope, c, err)
	}
	return scope, nil
}

// controlled returns the scope of a name. A pause that would hold nothing back is refused:
// somebody would rely on it.
func (svc *Service) controlled(ctx context.Context, c *Control) (string, error) {
	scope := svc.scopeOf(c.Name)
	routes := svc.routesOf(scope)
	queue := slices.ContainsFunc(svc.Settings().Queues, func(q *config.Queue) bool { return q.Scope == scope })
	switch {
	case len(routes) == 0:
		return "", malformed("the name", "no route or queue has it; `oncegate inbox` lists those there are")
	case queue && c.Verb == VerbDrain:
		return "", malformed("the verb", "a queue keeps its messages by itself: pause it")
	case c.Verb == VerbDrain && svc.drainLoses(scope):
		return "", malformed("the drain", "it may refuse events, and their sender never retries; once the inbox is empty, give the route mode: enforce")
	case queue, c.Verb != VerbPause, slices.ContainsFunc(routes, func(r *config.Route) bool { return r.Inbox.On }):
		return scope, nil
	}
	inboxes, err := svc.Inboxes(ctx)
	if err == nil && !slices.ContainsFunc(inboxes, func(in Inbox) bool { return in.Scope == scope && in.Events > 0 }) {
		err = malformed("the pause", "that route is not of mode: inbox, so its deliveries would reach the app all the same")
	}
	return scope, err
}
