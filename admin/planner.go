package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"oncegate/engine/storedrequest"
	"oncegate/lock"
	"oncegate/lock/decision"
)

// A planner divides a decision's events into groups, and works out what happens to each group.
// [Service.Plan] describes the groups, and [Service.Retry] carries them out.
type planner struct {
	svc *Service
	req *Decision
	// waiting has the selected events that are in no group yet, with the versions that the operator saw.
	waiting map[lock.Key]lock.Version
	// running has the events that earlier groups run, with their versions before that.
	running   map[lock.Key]lock.Version
	confirmed map[Ref]bool // req.Siblings
	bytesRead int          // the size of the stored requests that have been checked
}

func (svc *Service) newPlanner(req *Decision) *planner {
	p := &planner{svc: svc, req: req, waiting: map[lock.Key]lock.Version{}, running: map[lock.Key]lock.Version{}, confirmed: map[Ref]bool{}}
	for _, ref := range req.Events {
		p.waiting[svc.keyOf(ref)] = ref.Version
	}
	for _, ref := range req.Siblings {
		p.confirmed[ref] = true
	}
	return p
}

// isWaiting reports whether this version of the event is selected, and is in no group yet.
func (p *planner) isWaiting(ref Ref) bool {
	version, ok := p.waiting[p.svc.keyOf(ref)]
	return ok && version == ref.Version
}

// A stage is a part of a decision. The stages are planned in this order.
type stage uint8

const (
	stageDue      stage = iota // inbox events whose delay ends
	stageSchedule              // inbox events that are reopened
	stageRequest               // other events that store a request
	stageRest                  // the events that no request has turned out to contain
)

// A turn is an event's place in the order of a decision.
type turn struct {
	index     int // in Decision.Events
	stage     stage
	sends     bool          // the retry needs Service.Resend
	arrival   time.Duration // on the store's clock
	decisions int           // see Event.Decisions
}

// order reads the events' claims, passes each to visit, and returns the order in which to plan them.
// The oldest event of a stage comes first, so that an old state does not overwrite a newer one.
func (p *planner) order(ctx context.Context, visit func(index int, r *lock.Record)) (turns []turn, _ error) {
	for r, err := range p.svc.claims(ctx, p.req.Events) {
		if err != nil {
			return nil, err
		}
		t := turn{index: len(turns), stage: stageRest, arrival: r.Clock - r.FirstSeen, decisions: r.Operator.Count}
		switch verb := p.svc.verb(r, p.req); {
		case verb == decision.Due:
			t.stage = stageDue
		case p.req.NextDelivery:
		case r.Acknowledged():
			t.stage = stageSchedule
		case r.Request != nil:
			t.stage = stageRequest
			t.sends = verb == decision.Resend && p.svc.checkMode(r.Scope) == nil
		}
		visit(t.index, r)
		turns = append(turns, t)
	}
	slices.SortStableFunc(turns, func(a, b turn) int { return cmp.Or(cmp.Compare(a.stage, b.stage), cmp.Compare(a.arrival, b.arrival)) })
	return turns, nil
}

// A target is an event that a decision would change, with the result of that change.
type target struct {
	decision.Result
	claim    *lock.Record // before the change
	decision decision.Decision
	early    bool // the result assumes force, which the decision lacks
}

func (t *target) ref() Ref { return Ref{t.claim.Scope, t.claim.Digest, t.decision.Version} }

// target applies the decision to a copy of the claim r, of which the operator saw the given version.
func (p *planner) target(r *lock.Record, version lock.Version) *target {
	t := &target{claim: r, decision: p.svc.decisionFor(p.req, Ref{r.Scope, r.Digest, version}, p.svc.verb(r, p.req))}
	forced := t.decision
	forced.Force = true
	t.Result = forced.Preview(r)
	t.early = t.Err == nil && t.decision.Verb.Check(r, p.req.Force) != nil
	return t
}

// A group is a stored request with its events. A retry runs all of them or none.
type group struct {
	members  []*target // the selected events; the first one stores the request
	widened  []*target // the siblings that are reopened too
	siblings []Sibling // all events of the request, except the members
	request  []byte

	method     RetryMethod // empty for other actions
	widens     bool        // the retry sends the request, or makes the inbox send it
	wholeBatch bool
	unchecked  Unchecked

	err         error // why the request cannot be sent
	unverified  bool  // no secret verifies the request, and the decision does not sign it again
	unconfirmed int   // the number of siblings with FateHeld that the decision does not confirm
}

// newGroup returns a group with only the selected event whose claim is r.
func (p *planner) newGroup(ref Ref, r *lock.Record) *group {
	delete(p.waiting, r.Key)
	lead := p.target(r, ref.Version)
	g := &group{members: []*target{lead}}
	if p.req.Action != ActionRetry || lead.Err != nil {
		return g
	}
	g.method = methodOf(r, lead.decision.Verb)
	g.widens = g.method != RetryNextDelivery && lead.decision.Verb != decision.Due && !p.req.NextDelivery
	if g.method == RetrySend {
		g.err = p.svc.checkMode(r.Scope)
	}
	return g
}

// plan reads a selected event, and returns its group. It returns only store errors.
func (p *planner) plan(ctx context.Context, ref Ref) (*group, error) {
	records, err := p.svc.Store.Read(ctx, []lock.Key{p.svc.keyOf(ref)})
	if err != nil {
		return nil, err
	}
	r := &records[0]
	r.Key = p.svc.keyOf(ref)
	g := p.newGroup(ref, r)
	if r.Request == nil || g.members[0].Err != nil {
		return g, nil
	}
	return g, p.addBatches(ctx, g)
}

// checkRequest checks the stored request of r, and notes any obstacle in g. If the engine could
// send the request, checkRequest returns the keys of its events.
func (p *planner) checkRequest(g *group, r *lock.Record) []lock.Key {
	p.bytesRead += len(r.Request)
	request, err := lock.Unseal(r.Request)
	if p.req.Resign && err == nil {
		request = storedrequest.Confirm(request)
	}
	switch {
	case err != nil && g.method == RetrySend:
		g.err = unsendable(err)
	case err != nil: // a worker on another replica may have the encryption key
		g.unchecked = UncheckedSignature
	case g.method == RetrySchedule:
		p.checkSignature(g, r.Scope, request)
	case g.method != RetrySend, g.err != nil:
	case p.svc.Forwardable == nil:
		g.unchecked = UncheckedRequest
	default:
		g.request = request
		keys, err := p.svc.Forwardable(r.Key, request)
		if g.unverified = errors.Is(err, storedrequest.ErrUnverified); g.unverified {
			keys, err = p.svc.Forwardable(r.Key, storedrequest.Confirm(request))
		}
		if err == nil {
			return keys
		}
		g.err = unsendable(err)
	}
	return nil
}

func unsendable(why error) error {
	return fmt.Errorf("%w; use --next-delivery (next_delivery in the API) to wait for the sender instead", why)
}

// checkSignature checks an inbox event's request as a worker will.
func (p *planner) checkSignature(g *group, scope string, request []byte) {
	routes := p.svc.routesOf(scope)
	for _, route := range routes {
		if route.LacksSecrets {
			g.unchecked = UncheckedSignature
			return
		}
		d, err := storedrequest.Parse(request)
		if err != nil || !errors.Is(storedrequest.Authorize(route.Verifier, d), storedrequest.ErrUnverified) {
			return
		}
	}
	g.unverified = g.unverified || len(routes) > 0
}

// mayRunFor returns how long the app may still be running an event that g would reopen without
// force, or 0.
func (g *group) mayRunFor() (longest time.Duration) {
	for _, t := range slices.Concat(g.members, g.widened) {
		if t.early {
			longest = max(longest, t.claim.MayRunFor)
		}
	}
	return longest
}

// needs returns the confirmations that the decision lacks for g.
func (g *group) needs() (needs []Need) {
	if g.mayRunFor() > 0 {
		needs = append(needs, NeedForce)
	}
	if g.unverified && g.widens {
		needs = append(needs, NeedResign)
	}
	if g.unconfirmed > 0 {
		needs = append(needs, NeedBatch)
	}
	return needs
}

// explain returns the error message for a confirmation that g lacks.
func (g *group) explain(need Need) string {
	switch need {
	case NeedForce:
		return stillRunning(g.mayRunFor()).Error()
	case NeedResign:
		return "cannot send the stored request: " + storedrequest.ErrUnverified.Error()
	}
	return fmt.Sprintf("the stored request also runs %d held or dead event(s) of its batch; "+
		"check them, and retry with --with-batch (with_batch in the API)", g.unconfirmed)
}

// refusal returns why no confirmation would apply the decision to m, a member of g, as an
// Outcome's Code and Error. Both are empty if there is no such reason.
func (p *planner) refusal(g *group, m *target) (code, message string) {
	if g.err != nil {
		return codeRejected, "rejected: " + g.err.Error()
	}
	o := p.svc.outcomeOf(p.req, &m.decision, &m.Result)
	return o.Code, o.Error
}
