package lock

import (
	"slices"
	"sync"
	"time"
)

const (
	firstPoll = 25 * time.Millisecond
	maxPoll   = 200 * time.Millisecond
	// These constants pace the replays to a large burst of duplicates, so that other events
	// are not delayed. The first wakeAtOnce duplicates get their response together. The rest
	// get it in groups of wakeSlice, wakePause apart. The groups are made larger if there
	// would be more than about wakeSlices of them.
	wakeAtOnce, wakeSlice, wakeSlices = 64, 4, 250
	wakePause                         = time.Millisecond
)

// A flight groups this process's concurrent deliveries of the same event or batch, so that
// they share store calls. The deliveries are called its members. One goroutine at a time
// makes the decisions for all of them.
//
// Most events have no concurrent duplicate, so the first delivery calls the store itself.
// The flight gets its own goroutine only when a delivery has to wait.
type flight struct {
	g     *Gate
	id    Digest
	items []Item // in digest order

	notified chan struct{} // signals that members or woken has changed
	dormant  *Attempt      // the running attempt, while the flight has no goroutine; guarded by Gate.mu

	mu      sync.Mutex // guards members, woken and member.leaving
	members []*member
	woken   bool // a record may have changed and should be reread

	// The fields below need no lock, because only one goroutine at a time makes decisions.

	acquisition acquisition
	// interim is the decision for a delivery that stops waiting now. It is nil until the
	// store has been checked.
	interim *Decision
	poll    time.Duration
	// consulted is true if the previous step asked a witness.
	consulted bool
}

// A member is one of the concurrent deliveries of an event, waiting for its decision.
type member struct {
	req     *Request
	reply   chan Decision // receives exactly one decision
	joined  time.Time
	until   time.Time // when the delivery stops waiting
	leaving bool
	waited  bool // waited for another attempt; used only by the flight's goroutine
}

// notify wakes the goroutine that serves the waiting deliveries. It never blocks.
func (f *flight) notify() {
	select {
	case f.notified <- struct{}{}:
	default:
	}
}

// run decides what happens to each waiting delivery, and returns when none is left.
func (f *flight) run() {
	for {
		lead := f.lead()
		if lead == nil {
			f.acquisition.drop(f.g.deadline(), 0) // no delivery is left to run the attempt
			if f.end() {
				return
			}
			continue
		}
		if f.g.shutdown.Err() != nil {
			f.replyAll(Decision{Verdict: Busy, RetryAfter: time.Second})
			continue
		}
		f.act(lead, f.acquisition.acquire(lead.req))
	}
}

// act carries out decision d, which was made for the delivery lead. It replies to that
// delivery or to all of them, or waits for the claim to change.
func (f *flight) act(lead *member, d Decision) {
	f.interim = &d
	minWait := witnessMinWait
	// Deliveries normally wait at least minWait for a witness. Skip that wait if a witness
	// was just asked: with a slow store, back-to-back queries could otherwise delay them
	// forever.
	if f.consulted {
		minWait = 0
	}
	f.consulted = false
	switch d.Verdict {
	case Run:
		f.reply(lead, d)
		f.await(d.Attempt)
	case Busy, Settling:
		if claims := f.acquisition.needWitness(lead.req.Policy); claims != nil {
			f.witnessRound(claims, lead.req, minWait)
			f.consulted = true
		} else {
			f.sleep(d.RetryAfter)
		}
	case Mismatch:
		f.reply(lead, d)
	case Closing:
		// A route may forward a delivery without a claim when it gets Closing. Give that
		// verdict to only one of the duplicates, so that they are not all forwarded.
		f.reply(lead, d)
		f.replyAll(Decision{Verdict: Busy, RetryAfter: d.RetryAfter})
	default:
		f.replyAll(d)
	}
	f.interim = nil
}

// lead replies to the deliveries that should stop waiting, and returns the delivery that
// would make the next attempt, or nil if none remain. It prefers deliveries without
// Request.Follow, because those with it may not start an attempt.
func (f *flight) lead() *member {
	f.dismiss()
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, m := range f.members {
		if !m.req.Follow {
			return m
		}
	}
	if len(f.members) > 0 {
		return f.members[0]
	}
	return nil
}

// end removes this group of deliveries from the Gate once it is empty. It returns false if
// another delivery has joined in the meantime.
func (f *flight) end() bool {
	f.g.mu.Lock()
	defer f.g.mu.Unlock()
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.members) > 0 {
		return false
	}
	delete(f.g.flights, f.id)
	return true
}

// await waits until the attempt is settled. In the meantime, it replies to the deliveries
// that should stop waiting.
func (f *flight) await(a *Attempt) {
	f.interim = &Decision{Verdict: Busy, Record: f.interim.Record, RetryAfter: a.req.Policy.Lease}
	defer func() { f.interim = nil }()
	// Check a.settled first, so that a delivery that arrives after the attempt has ended is
	// not told that the event is busy.
	for !isClosed(a.settled) {
		f.dismiss()
		select {
		case <-a.settled:
		case <-f.notified:
		}
	}
	f.markWaited(a.ended)
	f.acquisition.noteSettled(a)
	f.poll = 0
}

// sleep waits until the claims may have changed: for the growing poll interval, for the
// duration until, or for a signal from the Gate, whichever comes first. Meanwhile, it
// replies to the deliveries that stop waiting.
func (f *flight) sleep(until time.Duration) {
	f.poll = min(max(f.poll*3/2, firstPoll), maxPoll)
	pause := f.poll
	if until > 0 {
		pause = min(pause, until+time.Millisecond)
	}
	f.g.addWaiter(f)
	defer f.g.removeWaiter(f)
	defer func() { f.markWaited(time.Now()) }()
	timer := time.NewTimer(pause)
	defer timer.Stop()
	for f.dismiss() > 0 {
		select {
		case <-timer.C:
			return
		case <-f.g.shutdown.Done():
			return
		case <-f.notified:
			if f.takeWoken() {
				f.poll = 0
				return
			}
		}
	}
}

func (f *flight) takeWoken() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	woken := f.woken
	f.woken = false
	return woken
}

// markWaited records that the deliveries that arrived before the given time have waited for
// another attempt.
func (f *flight) markWaited(before time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, m := range f.members {
		m.waited = m.waited || m.joined.Before(before)
	}
}

// dismiss replies to the deliveries that should stop waiting: those that have given up, have
// a different payload from the claim's, or will time out before the claim can change. It
// returns how many are still waiting.
func (f *flight) dismiss() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.interim == nil {
		return len(f.members)
	}
	stay := f.members[:0]
	for _, m := range f.members {
		switch {
		case m.req.mismatch(&f.interim.Record):
			m.reply <- f.acquisition.decisionFor(m, Decision{Verdict: Mismatch, Record: f.interim.Record})
		case m.leaving, m.until.Before(f.interim.notBefore):
			m.reply <- f.acquisition.decisionFor(m, *f.interim)
		default:
			stay = append(stay, m)
		}
	}
	clear(f.members[len(stay):])
	f.members = stay
	return len(stay)
}

// reply sends decision d to delivery m and removes m from the waiting deliveries.
func (f *flight) reply(m *member, d Decision) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for i := range f.members {
		if f.members[i] == m {
			f.members = append(f.members[:i], f.members[i+1:]...)
			break
		}
	}
	m.reply <- f.acquisition.decisionFor(m, d)
}

// replyAll sends d to all waiting deliveries and removes them. It pauses between groups of
// replays, so that a burst of responses does not delay other events.
func (f *flight) replyAll(d Decision) {
	f.mu.Lock()
	all := f.members
	f.members = nil
	f.mu.Unlock()
	slice := max(wakeSlice, len(all)/wakeSlices)
	for i, m := range all {
		if i >= wakeAtOnce && i%slice == 0 && d.Verdict == Replay && !f.g.isClosing() {
			time.Sleep(wakePause)
		}
		if m.req.mismatch(&d.Record) {
			m.reply <- f.acquisition.decisionFor(m, Decision{Verdict: Mismatch, Record: d.Record})
			continue
		}
		if d.Verdict == Replay && len(f.items) > 1 {
			d = f.acquisition.replay(m.req) // deliveries may list the events in different orders
		}
		m.reply <- f.acquisition.decisionFor(m, d)
	}
}

// decisionFor adds to d whether delivery m had to wait, and whether its payload differs from
// the stored one.
func (q *acquisition) decisionFor(m *member, d Decision) Decision {
	d.Waited = m.waited
	d.Differs = m.req.differs(&d.Record)
	if len(q.claims) > 1 {
		done := make(map[Key]*Record, len(q.claims))
		for _, c := range q.claims {
			if !c.mine && c.rec.State == StateDone {
				done[c.rec.Key] = &c.rec
			}
		}
		d.Differs = slices.ContainsFunc(m.req.Items, func(it Item) bool {
			return done[it.Key] != nil && m.req.itemDiffers(&it, done[it.Key])
		})
	}
	return d
}
