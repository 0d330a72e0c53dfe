package lock

import (
	"context"
	"errors"
	"time"
)

var (
	// ErrEnded says that an attempt can't go on: it has ended, was taken over, or has
	// reached its app limit; one that was found lapsed, the end of its grace too.
	ErrEnded = errors.New("the attempt has ended")

	errClosing = errors.New("oncegate is stopping")
)

// A Ticket is all that a process needs to go on with an Owner's attempt on one item,
// whichever process began it: the fields of its running Record, but for times and blobs.
// It is believed, so whoever lets one out of the process authenticates it.
type Ticket struct {
	Key                             Key
	Text                            string
	Token                           Token
	Mark                            Mark
	Attempt, Unanswered, Deliveries int
	Payload                         Digest
	Tags                            []string
}

// Ticket returns the ticket of an attempt that is in flight.
func (a *Attempt) Ticket() Ticket {
	r := a.began()
	return Ticket{r.Key, r.Text, r.Token, r.Mark, r.Attempt, r.Unanswered, r.Deliveries, r.Payload, r.Tags}
}

// names reports whether r was last written for the ticket's attempt, under this token or
// that of a repeated begin.
func (t *Ticket) names(r *Record) bool {
	return !r.Newer() && (r.Token == t.Token || r.Token.Owner() == t.Token.Owner() && r.Attempt == t.Attempt)
}

// record returns the claim as its holder knows it. Unless it is what stands, its version
// is none that ever stood: a write learns so what has become of it.
func (t *Ticket) record(standing *Record) *Record {
	r := &Record{
		Key: t.Key, Text: t.Text, State: StateRunning, Token: t.Token, Version: NewVersion(), Mark: t.Mark,
		Attempt: t.Attempt, Unanswered: t.Unanswered, Deliveries: t.Deliveries, Payload: t.Payload, Tags: t.Tags,
	}
	if t.names(standing) && heldBy(standing, standing.Token) {
		r.Token, r.Version, r.Request, r.RunsUntil = standing.Token, standing.Version, standing.Request, standing.RunsUntil
	}
	return r
}

// Resume renews the lease of a ticket's attempt, and returns the attempt, which has
// started and must be settled or suspended. Of the app limit it has what the store says
// is left. The error is ErrEnded, or says why the store could not tell.
func (g *Gate) Resume(t *Ticket, p *Policy) (*Attempt, error) {
	standing, err := g.readOne(t.Key)
	if err != nil {
		return nil, err
	}
	if p.ownerSilent(&standing) {
		standing.RunsUntil -= g.grace // which is for saying how it ended, not for working
	}
	if !t.names(&standing) || !t.Token.Owner().holds(&standing) || standing.RunsUntil <= 0 {
		return nil, ErrEnded
	}
	a, err := g.adoptStarted(t.record(&standing), p)
	if err != nil {
		return nil, err
	}
	if err := a.Renew(); err != nil {
		a.Suspend()
		return nil, err
	}
	return a, nil
}

// A Settlement says what became of an Owner's Ending.
type Settlement struct {
	// Result is SettleFenced only where the ending counts for nothing.
	Result SettleResult
	// Late says that done stands although the attempt had been taken over.
	Late bool
	// Repeated says that the ending had been taken before.
	Repeated bool
}

// SettleTicket ends a ticket's attempt, and may be repeated. With an error nothing was
// taken, and its holder is to come again.
func (g *Gate) SettleTicket(t *Ticket, p *Policy, e Ending) (Settlement, error) {
	proof := e.State == StateDone
	if proof && g.pending.provesAttempt(t) {
		return Settlement{Result: SettlePending, Repeated: true}, nil
	}
	standing, err := g.readOne(t.Key)
	named := t.names(&standing)
	switch {
	case err != nil && !proof: // only a proof is worth keeping unseen
		return Settlement{}, err
	case named && standing.State == e.State && (e.State != StateUnknown || standing.Reason == e.Reason):
		return Settlement{Late: standing.Mark&MarkLate != 0, Repeated: true}, nil
	case !proof && !(named && heldBy(&standing, standing.Token)):
		return Settlement{Result: SettleFenced}, nil
	case g.pending.full(), !proof && g.pending.holds(t.Key):
		return Settlement{}, errTooManyPending
	}
	a, err := g.adoptStarted(t.record(&standing), p)
	if err != nil {
		return Settlement{}, err
	}
	return a.SettleOwned(e), nil
}

// SettleOwned is Settle for an attempt on one item, and tells what became of a proof that
// was fenced.
func (a *Attempt) SettleOwned(e Ending) Settlement {
	t := a.Ticket()
	result := a.Settle(e)
	if result != SettleFenced || e.State != StateDone {
		return Settlement{Result: result}
	}
	if a.g.pending.provesAttempt(&t) {
		return Settlement{Result: SettlePending}
	}
	switch r, err := a.g.readOne(t.Key); {
	case err != nil: // it was dealt with, and a repetition will tell how
		return Settlement{Result: SettlePending}
	case r.State == StateDone && r.Token.Owner() == a.token.Owner():
		return Settlement{Late: r.Mark&MarkLate != 0}
	}
	return Settlement{Result: SettleFenced}
}

// Peek says what stands under a key, and what Begin would decide by that alone: Run, with
// no attempt, where the claim is free. It writes nothing, and asks no witness.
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

// adopt puts an attempt in flight whose claim is r, and whose lease counts from sent.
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
	a.own(&claim{g: g, item: item, rec: *r, mine: true}, sent)
	return a, nil
}

// adoptStarted is adopt for an attempt that has been at work for some time.
func (g *Gate) adoptStarted(r *Record, p *Policy) (*Attempt, error) {
	rest := *p
	rest.AppLimit = max(r.RunsUntil, time.Nanosecond) // zero would say that there is none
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

// SharedSecret returns the secret that all processes of a namespace share under a name;
// where the store has none, that becomes the one proposed. It is kept for ever, as a
// record's token, which nothing shows.
func (g *Gate) SharedSecret(namespace, name string, proposed Token) (Token, error) {
	ctx, cancel := context.WithTimeout(context.Background(), g.timeout)
	defer cancel()
	next := Record{Key: KeyOf(namespace, LeaderScope, name), Text: name, Role: RoleLeader, Token: proposed, Version: NewVersion()}
	results, err := g.apply(ctx, []Change{{Expect: None, Next: next}})
	if err != nil {
		return Token{}, err
	}
	return results[0].Standing.Token, nil
}
