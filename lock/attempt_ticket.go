package lock

import (
	"context"
	"errors"
	"time"
)

var (
	// ErrEnded means that an attempt cannot continue because it was settled, was taken over
	// or has reached its app limit. An attempt whose lease expired can continue until its
	// grace period has also ended.
	ErrEnded = errors.New("the attempt has ended")

	errClosing = errors.New("oncegate is stopping")
)

// A Ticket identifies an attempt that an external client, such as a queue worker, is
// running. Any replica can use the ticket to renew or settle that attempt. It contains the
// fields of the running Record, except for times and bodies. The Gate trusts tickets, so a
// caller that sends one outside the process must authenticate it.
type Ticket struct {
	Key                              Key
	Text                             string
	Token                            Token
	Mark                             Mark
	Attempt, NoResponses, Deliveries int
	Unknowns, Generation             int
	Payload                          Digest
	Tags                             []string
}

// Ticket returns the ticket of an attempt that is in flight.
func (a *Attempt) Ticket() Ticket {
	r := a.firstRecord()
	return Ticket{r.Key, r.Text, r.Token, r.Mark, r.Attempt, r.NoResponses, r.Deliveries, r.Unknowns, r.Generation, r.Payload, r.Tags}
}

// matches reports whether r belongs to the ticket's attempt. The tokens may differ, because
// a client that repeats its request for a claim gets a new token for the same attempt.
func (t *Ticket) matches(r *Record) bool {
	return !r.Newer() && (r.Token == t.Token || r.Token.Owner() == t.Token.Owner() && r.Attempt == t.Attempt)
}

// record rebuilds the running claim from the ticket. current is the record in the store. If
// current no longer belongs to the ticket's attempt, the result has a random version, so
// that a write based on it fails its compare-and-set instead of overwriting current.
func (t *Ticket) record(current *Record) *Record {
	r := &Record{
		Key: t.Key, Text: t.Text, State: StateRunning, Token: t.Token, Version: NewVersion(), Mark: t.Mark,
		Attempt: t.Attempt, NoResponses: t.NoResponses, Deliveries: t.Deliveries, Payload: t.Payload, Tags: t.Tags,
		Unknowns: t.Unknowns, Generation: t.Generation,
	}
	if t.matches(current) && heldBy(current, current.Token) {
		r.Token, r.Version, r.Request, r.RunsUntil = current.Token, current.Version, current.Request, current.RunsUntil
	}
	return r
}

// Resume renews the lease of a ticket's attempt and returns the attempt, already started.
// The caller must settle or suspend it. Its remaining app limit comes from the store. Resume
// returns ErrEnded if the attempt cannot continue.
func (g *Gate) Resume(t *Ticket, p *Policy) (*Attempt, error) {
	current, err := g.readOne(t.Key)
	if err != nil {
		return nil, err
	}
	if p.ownerSilent(&current) {
		// RunsUntil includes a grace period in which the client may still report its
		// outcome. Subtract that period, because the client must not use it for more work.
		current.RunsUntil -= g.grace
	}
	if !t.matches(&current) || !t.Token.Owner().holds(&current) || current.RunsUntil <= 0 {
		return nil, ErrEnded
	}
	a, err := g.adoptStarted(t.record(&current), p)
	if err != nil {
		return nil, err
	}
	if err := a.Renew(); err != nil {
		a.Suspend()
		return nil, err
	}
	return a, nil
}

// A Settlement is the result of settling an attempt that an external client ran.
type Settlement struct {
	// Result is SettleFenced only if the outcome was ignored.
	Result SettleResult
	// Late is true if the event was marked done although the attempt had been taken over.
	Late bool
	// Repeated is true if the same outcome had already been received.
	Repeated bool
}

// SettleTicket settles a ticket's attempt. It is idempotent. If it returns an error, nothing
// was recorded and the holder should try again.
func (g *Gate) SettleTicket(t *Ticket, p *Policy, e Outcome) (Settlement, error) {
	succeeded := e.State == StateDone
	if succeeded && g.pending.marksAttemptDone(t) {
		return Settlement{Result: SettlePending, Repeated: true}, nil
	}
	current, err := g.readOne(t.Key)
	named := t.matches(&current)
	switch {
	// If the claim cannot be read, only a success is queued to be saved later. The client
	// must report any other outcome again.
	case err != nil && !succeeded:
		return Settlement{}, err
	case named && current.State == e.State && (e.State != StateUnknown || current.Reason == e.Reason):
		return Settlement{Late: current.Mark&MarkLate != 0, Repeated: true}, nil
	case !succeeded && !(named && heldBy(&current, current.Token)):
		return Settlement{Result: SettleFenced}, nil
	case g.pending.full(), !succeeded && g.pending.holds(t.Key):
		return Settlement{}, errTooManyPending
	}
	a, err := g.adoptStarted(t.record(&current), p)
	if err != nil {
		return Settlement{}, err
	}
	return a.SettleOwned(e), nil
}

// SettleOwned is like Settle for an attempt on one event. If the attempt succeeded after its
// claim was taken over, it also reports whether the success was recorded anyway.
func (a *Attempt) SettleOwned(e Outcome) Settlement {
	t := a.Ticket()
	result := a.Settle(e)
	if result != SettleFenced || e.State != StateDone {
		return Settlement{Result: result}
	}
	if a.g.pending.marksAttemptDone(&t) {
		return Settlement{Result: SettlePending}
	}
	switch r, err := a.g.readOne(t.Key); {
	// Settle has finished, but we cannot read whether it recorded the success. The client
	// can find out by settling again.
	case err != nil:
		return Settlement{Result: SettlePending}
	case r.State == StateDone && r.Token.Owner() == a.token.Owner():
		return Settlement{Late: r.Mark&MarkLate != 0}
	}
	return Settlement{Result: SettleFenced}
}

// Peek returns the record under key and the verdict that Begin would derive from it. For a
// free claim that is Run, with a nil Attempt. Peek never writes or asks a witness.
func (g *Gate) Peek(key Key, p *Policy) Decision {
	pending := g.pending.holds(key)
	r, err := g.readOne(key)
	if err != nil {
		return unavailable(err)
	}
	m, until := decide(&r, p)
	switch {
	case m == meansReplay:
		return replayOf(&r)
	case pending:
	case m == meansBegin:
		return Decision{Verdict: Run, Record: r}
	case m == meansWait:
		return Decision{Verdict: Busy, Record: r, RetryAfter: until}
	case m == meansHeld:
		return Decision{Verdict: Held, Record: r, RetryAfter: heldRetry}
	case m == meansAccepted:
		return Decision{Verdict: Accepted, Record: r}
	}
	return Decision{Verdict: Settling, Record: r, RetryAfter: max(until, pendingRetry)}
}

func (g *Gate) readOne(key Key) (Record, error) {
	ctx, cancel := context.WithTimeout(context.Background(), g.timeout)
	defer cancel()
	records, err := g.read(ctx, []Key{key})
	if err != nil {
		return Record{}, err
	}
	return records[0], nil
}

// adopt returns an in-flight attempt for the existing claim r. Its lease starts at sent.
func (g *Gate) adopt(r *Record, p *Policy, sent time.Time) (*Attempt, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.isClosing() {
		return nil, errClosing
	}
	g.wg.Add(1)
	g.inFlight.Add(1)
	item := Item{Key: r.Key, Text: r.Text}
	a := newAttempt(g, &Request{Items: []Item{item}, Policy: p})
	a.token = r.Token
	a.addClaim(&claim{g: g, item: item, rec: *r, mine: true}, sent)
	return a, nil
}

// adoptStarted is like adopt for an attempt whose work has already started.
func (g *Gate) adoptStarted(r *Record, p *Policy) (*Attempt, error) {
	rest := *p
	rest.AppLimit = max(r.RunsUntil, time.Nanosecond) // zero would mean no app limit
	now := time.Now()
	a, err := g.adopt(r, &rest, now)
	if err != nil {
		return nil, err
	}
	a.mu.lock()
	defer a.mu.unlock()
	a.firstByte = now
	return a, nil
}

// SharedSecret returns the named secret that all processes in a namespace share. If none
// exists, it stores and returns proposed. The secret never expires. It is stored as a
// record's token, because tokens are never displayed.
func (g *Gate) SharedSecret(namespace, name string, proposed Token) (Token, error) {
	ctx, cancel := context.WithTimeout(context.Background(), g.timeout)
	defer cancel()
	next := Record{Key: KeyOf(namespace, LeaderScope, name), Text: name, Role: RoleLeader, Token: proposed, Version: NewVersion()}
	results, err := g.apply(ctx, []Change{{Expect: None, Next: next}})
	if err != nil {
		return Token{}, err
	}
	return results[0].Current.Token, nil
}
