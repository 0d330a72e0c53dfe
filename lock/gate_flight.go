package lock

import (
	"slices"
	"sync"
	"time"
)

const (
	firstPoll = 25 * time.Millisecond
	maxPoll   = 200 * time.Millisecond
	// The first wakeAtOnce waiters are woken together. The rest are woken in groups, with a
	// pause in between, so that their responses do not delay other deliveries. A group has
	// wakeSlice waiters, or more if there would be over wakeSlices groups.
	wakeAtOnce, wakeSlice, wakeSlices = 64, 4, 250
	wakePause                         = time.Millisecond
)

// A flight groups the concurrent deliveries of one set of events in this process, so that
// they share store calls. One goroutine at a time runs the flight and makes all decisions.
// Members only join, wait and leave.
//
// Most events have no concurrent duplicate. The first member therefore calls the store
// itself, and the flight is dormant while its attempt runs. The flight gets a goroutine only
// when a member has to wait.
type flight struct {
	g     *Gate
	id    Digest
	items []Item // in digest order

	notified chan struct{} // signals that members or woken has changed
	dormant  *Attempt      // the running attempt while dormant; guarded by Gate.mu

	mu      sync.Mutex // guards members, woken and member.leaving
	members []*member
	woken   bool // a record may have changed and should be reread

	// The fields below are used only by the goroutine that runs the flight.

	acquisition acquisition
	// interim is the decision for a member that stops waiting now. It is nil until the store
	// has been checked.
	interim *Decision
	poll    time.Duration
	// consulted is true if the previous step asked a witness.
	consulted bool
}

// A member is one delivery in a flight.
type member struct {
	req     *Request
	reply   chan Decision // receives exactly one decision
	joined  time.Time
	until   time.Time // when the member stops waiting
	leaving bool
	waited  bool // waited for another attempt; used only by the flight's goroutine
}

// notify makes the flight check its members again.
func (f *flight) notify() {
	select {
	case f.notified <- struct{}{}:
	default:
	}
}

// run makes decisions until the flight has no members.
func (f *flight) run() {
	for {
		lead := f.lead()
		if lead == nil {
			f.acquisition.drop(f.g.deadline(), 0) // no member is left to run the attempt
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

// act handles the decision for the lead member by replying to members or by waiting.
func (f *flight) act(lead *member, d Decision) {
	f.interim = &d
	minWait := witnessMinWait
	// With a slow store, witness rounds follow each other directly. If each round delayed
	// the members, they could never leave.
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
// would make the next attempt.
//
// It prefers the first member without Request.Follow, and returns nil if no members remain.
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

// end removes the flight from the Gate. It returns false if a member has joined in the
// meantime.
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
	// Check first, so that a member that joins after the settle does not get Busy.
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

// sleep waits until the claims may have changed, and dismisses departing members in the
// meantime. It returns after the growing poll interval, after until, or when the Gate wakes
// the flight, whichever comes first.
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

// markWaited records that the members who joined before the given time have waited for
// another attempt.
func (f *flight) markWaited(before time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, m := range f.members {
		m.waited = m.waited || m.joined.Before(before)
	}
}

// dismiss replies to the members that should stop waiting: those that are leaving, have a
// mismatched payload, or will time out before the claim can change. It returns the number of
// remaining members.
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

// reply sends d to m and removes m from the flight.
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

// replyAll sends d to all members and removes them. Replays are paced; see wakeAtOnce.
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
			d = f.acquisition.replay(m.req) // members may list the events in different orders
		}
		m.reply <- f.acquisition.decisionFor(m, d)
	}
}

// decisionFor returns d with Waited and Differs set for m.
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
