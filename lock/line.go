package lock

import (
	"context"
	"slices"
	"sync"
	"time"
)

// A line contains this process's concurrent deliveries of one event or batch. They take
// turns to use a single acquisition, so a burst of duplicates costs the store no more than
// one delivery. The delivery that has the turn shares what it finds with the others.
//
// The turn always has exactly one owner: a delivery, its running attempt, or a goroutine
// that cleans up after it. The line ends when its owner finds nobody to pass the turn to.
type line struct {
	lines *lines
	id    Digest

	// These fields are guarded by lines.mu.

	waiting []*place // in order of arrival, without the owner of the turn
	// interim is the answer for a delivery that stops waiting now. It is nil while the store
	// is being asked.
	interim *answer
}

// lines contains the lines of a Gate. The zero value is ready for use.
type lines struct {
	mu   sync.Mutex
	open map[Digest]*line // by SetID
}

// startLocked returns a new line, which later deliveries join instead of any older one.
func (ls *lines) startLocked(id Digest) *line {
	if ls.open == nil {
		ls.open = make(map[Digest]*line)
	}
	l := &line{lines: ls, id: id}
	ls.open[id] = l
	return l
}

// closeLocked stops deliveries from joining l.
func (l *line) closeLocked() {
	if l.lines.open[l.id] == l {
		delete(l.lines.open, l.id)
	}
}

func (ls *lines) has(id Digest) bool {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	return ls.open[id] != nil
}

func (ls *lines) empty() bool {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	return len(ls.open) == 0
}

// A place is one delivery's position in a line.
type place struct {
	g     *Gate
	line  *line
	req   *Request
	until time.Time // when the delivery stops waiting

	// claims is not nil while the delivery has the turn.
	claims *acquisition
	// called receives one value when the place is removed from line.waiting.
	called chan call

	// These fields are guarded by lines.mu while the place is in line.waiting.

	waited    bool // the delivery has waited for another attempt
	impatient bool // its wait has ended, so it accepts the next interim answer
}

// A call ends a delivery's wait in a line. Exactly one field is set.
type call struct {
	turn   *acquisition
	answer *answer
}

// joinLine adds a delivery to the line for its events. The first delivery has the turn. The
// caller must call leave.
func (g *Gate) joinLine(req *Request) *place {
	items := req.inOrder()
	id := SetID(items)
	p := &place{g: g, req: req, until: time.Now().Add(req.Wait), called: make(chan call, 1)}

	all := &g.lines
	all.mu.Lock()
	defer all.mu.Unlock()
	p.line = all.open[id]
	switch {
	case p.line == nil:
		p.line = all.startLocked(id)
		p.claims = newAcquisition(g, items)
	case p.line.interim != nil && p.settlesFor(p.line.interim):
		p.called <- call{answer: p.line.interim}
	default:
		p.waited = p.line.interim != nil
		p.line.waiting = append(p.line.waiting, p)
	}
	return p
}

// leadLine starts a line for a delivery that has acquired its claims outside any line, and gives it
// the turn. The deliveries in an older line continue on their own.
func (g *Gate) leadLine(req *Request, claims *acquisition) *place {
	id := SetID(req.inOrder())
	g.lines.mu.Lock()
	defer g.lines.mu.Unlock()
	return &place{g: g, line: g.lines.startLocked(id), req: req, claims: claims}
}

// awaitTurn waits until the delivery has the turn, and returns the acquisition. If another
// delivery finds the answer first, awaitTurn returns nil and the decision. When ctx ends, it
// still waits for the result of a store call that is in progress.
func (p *place) awaitTurn(ctx context.Context) (*acquisition, Decision) {
	if p.claims != nil && p.keepTurn() {
		return p.claims, Decision{}
	}
	var c call
	select {
	case c = <-p.called:
	case <-ctx.Done():
		c = p.stopWaiting()
	case <-p.g.shutdown.Done():
		c = p.stopWaiting()
	}
	if c.answer != nil {
		return nil, p.decision(c.answer)
	}
	p.claims = c.turn
	return p.claims, Decision{}
}

// keepTurn reports whether the owner of the turn makes the next lookup. A delivery that may
// not start an attempt gives way to one that may.
func (p *place) keepTurn() bool {
	l := p.line
	l.lines.mu.Lock()
	defer l.lines.mu.Unlock()
	l.interim = nil
	if !p.req.Follow || !slices.ContainsFunc(l.waiting, (*place).mayRun) {
		return true
	}
	l.waiting = append(l.waiting, p)
	l.passLocked(p.claims, firstToArrive)
	p.claims = nil
	return false
}

func (p *place) mayRun() bool { return !p.req.Follow }

// stopWaiting returns the interim answer, or else the next call.
func (p *place) stopWaiting() call {
	l := p.line
	l.lines.mu.Lock()
	p.impatient = true
	if i := slices.Index(l.waiting, p); i >= 0 && l.interim != nil {
		l.waiting = slices.Delete(l.waiting, i, i+1)
		p.called <- call{answer: l.interim}
	}
	l.lines.mu.Unlock()
	return <-p.called
}

// settlesFor reports whether the delivery should stop waiting, given the interim answer a.
func (p *place) settlesFor(a *answer) bool {
	return p.impatient || p.req.Mismatches(&a.Record) || p.runsOutBefore(&a.Decision)
}

// runsOutBefore reports whether the delivery's wait ends before d can change.
func (p *place) runsOutBefore(d *Decision) bool { return p.until.Before(d.notBefore) }

func (p *place) decision(a *answer) Decision {
	d := a.to(p.req)
	d.Waited = p.waited
	return d
}

// share tells the other deliveries what the owner of the turn has found, and returns the
// owner's own decision.
func (p *place) share(d Decision) Decision {
	l := p.line
	a := p.claims.answer(d)
	switch d.Verdict {
	case Run:
		l.announce(&answer{Decision{Verdict: Busy, Record: d.Record, RetryAfter: p.req.Policy.Lease}, a.done})
	case Busy, Settling:
		l.announce(a)
	case Mismatch:
		l.reject(a)
	case Closing:
		// A route may forward a delivery without a claim when it gets Closing. Give that
		// verdict to only one of the duplicates, so that they are not all forwarded.
		p.claims = nil
		l.end(&answer{Decision: Decision{Verdict: Busy, RetryAfter: d.RetryAfter}})
	default:
		p.claims = nil
		l.end(a)
	}
	return p.decision(a)
}

// announce sets the interim answer, and gives it to the deliveries that should stop waiting.
func (l *line) announce(a *answer) {
	l.lines.mu.Lock()
	defer l.lines.mu.Unlock()
	l.interim = a
	l.dismissLocked(a, func(p *place) bool { return p.settlesFor(a) })
	for _, p := range l.waiting {
		p.waited = true
	}
}

// reject gives a to the deliveries whose payload does not match the claim's.
func (l *line) reject(a *answer) {
	l.lines.mu.Lock()
	defer l.lines.mu.Unlock()
	l.dismissLocked(a, func(p *place) bool { return p.req.Mismatches(&a.Record) })
}

// end gives a to all deliveries. A delivery that arrives later starts a new line.
func (l *line) end(a *answer) {
	l.lines.mu.Lock()
	defer l.lines.mu.Unlock()
	l.dismissLocked(a, func(*place) bool { return true })
	l.closeLocked()
}

func (l *line) dismissLocked(a *answer, leaves func(*place) bool) {
	l.waiting = slices.DeleteFunc(l.waiting, func(p *place) bool {
		if !leaves(p) {
			return false
		}
		p.called <- call{answer: a}
		return true
	})
}

// lendTurn gives the turn to the delivery's attempt, so that duplicates wait for the attempt
// without polling the store.
func (p *place) lendTurn(a *Attempt) {
	claims := p.claims
	p.claims = nil
	a.onEnd = func(records []Record, saved bool, sent time.Time) {
		claims.learn(records, saved, sent)
		p.line.pass(claims, firstToArrive)
	}
}

// leave removes the delivery from the line, and passes the turn on if the delivery has it.
//
// Each new owner makes a lookup, so the turn goes to the delivery that can keep it longest.
// Otherwise a stream of duplicates that time out one by one would each call the store.
func (p *place) leave() {
	claims := p.claims
	switch {
	case claims == nil:
	case claims.attempt == nil:
		p.line.pass(claims, lastToLeave)
	default:
		// Do not make the sender wait while its claims are given back.
		p.g.wg.Go(func() {
			claims.giveBackAll(p.g.client.Deadline())
			p.line.pass(claims, lastToLeave)
		})
	}
}

// A preference compares two deliveries that could receive the turn. The lesser one gets it,
// or the earlier one if they are equal.
type preference func(a, b *place) int

func firstToArrive(_, _ *place) int { return 0 }

func lastToLeave(a, b *place) int { return b.until.Compare(a.until) }

// pass gives the turn to the preferred delivery. Deliveries that may start an attempt always
// come before those that may not.
func (l *line) pass(claims *acquisition, prefer preference) {
	l.lines.mu.Lock()
	defer l.lines.mu.Unlock()
	l.passLocked(claims, prefer)
}

func (l *line) passLocked(claims *acquisition, prefer preference) {
	l.interim = nil
	if len(l.waiting) == 0 {
		l.closeLocked()
		return
	}
	next := slices.MinFunc(l.waiting, func(a, b *place) int {
		switch {
		case a.mayRun() == b.mayRun():
			return prefer(a, b)
		case a.mayRun():
			return -1
		}
		return 1
	})
	l.waiting = slices.DeleteFunc(l.waiting, func(p *place) bool { return p == next })
	next.called <- call{turn: claims}
}

// An answer is a decision about a set of events that several deliveries can share. It is
// not modified.
type answer struct {
	Decision
	done map[Key]*Record // the done claims of a batch; nil for a single event
}

// to returns the decision for one delivery. Duplicates may have different payloads, and may
// list the events of a batch in different orders.
func (a *answer) to(req *Request) Decision {
	d := a.Decision
	if len(req.Items) == 1 {
		if d.Verdict != Run && req.Mismatches(&d.Record) {
			return mismatchDecision(&d.Record)
		}
		d.Differs = req.Differs(&req.Items[0], &d.Record)
		return d
	}
	if first := req.Items[0].Key; d.Verdict == Replay && d.Record.Key != first {
		d = replayDecision(a.done[first])
	}
	d.Differs = slices.ContainsFunc(req.Items, func(item Item) bool {
		r := a.done[item.Key]
		return r != nil && req.Differs(&item, r)
	})
	return d
}

// watchers wakes the deliveries that wait for a claim when this process changes it. Changes
// by other processes are found by polling. The zero value is ready for use.
type watchers struct {
	mu    sync.Mutex
	byKey map[Key][]chan struct{}
}

// watch returns a channel that receives a value when one of the claims changes. The caller
// must call stop.
func (w *watchers) watch(keys []Key) (changed <-chan struct{}, stop func()) {
	c := make(chan struct{}, 1)
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.byKey == nil {
		w.byKey = make(map[Key][]chan struct{})
	}
	for _, k := range keys {
		w.byKey[k] = append(w.byKey[k], c)
	}
	return c, func() { w.remove(keys, c) }
}

func (w *watchers) remove(keys []Key, c chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, k := range keys {
		w.byKey[k] = slices.DeleteFunc(w.byKey[k], func(other chan struct{}) bool { return other == c })
		if len(w.byKey[k]) == 0 {
			delete(w.byKey, k)
		}
	}
}

func (w *watchers) wake(k Key) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range w.byKey[k] {
		signal(c)
	}
}
