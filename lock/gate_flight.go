package lock

import (
	"slices"
	"sync"
	"time"
)

const (
	firstPoll = 25 * time.Millisecond
	mostPoll  = 200 * time.Millisecond
	// So many waiters are woken at once, and the rest a slice after each pause: all at once, their
	// answers would be in the way of every other delivery. Slices grow where they would be more.
	wakeAtOnce, wakeSlice, wakeSlices = 64, 4, 250
	wakePause                         = time.Millisecond
)

// A flight is all that one process does at one time about one set of events. A
// thousand duplicates are its members, and one request to the store. One
// goroutine at a time runs it and alone decides; members only join, leave and wait.
//
// Most events have no duplicate beside them. So the first member asks the store itself,
// and the flight lies dormant while that member's attempt runs: it gets a goroutine only
// when there is somebody to wait.
type flight struct {
	g     *Gate
	id    Digest
	items []Item // in digest order

	notified chan struct{} // look at the members again
	dormant  *Attempt      // what it would be waiting for; guarded by the Gate's mutex

	mu      sync.Mutex // guards what follows, and leaving of every member
	members []*member
	woken   bool // a record may have changed: look at the claims again

	// What follows is touched by the flight's goroutine alone.

	acquisition acquisition
	// parting is what a member is told that leaves now; nothing before the
	// store was asked.
	parting *Decision
	poll    time.Duration
	// consulted says that the last thing it did was to ask a witness.
	consulted bool
}

// A member is one delivery in a flight.
type member struct {
	req     *Request
	reply   chan Decision // receives exactly one
	came    time.Time     // when it joined
	until   time.Time     // when its wait is over
	leaving bool
	waited  bool // it waited for another's attempt; touched by the flight alone
}

// notify makes the flight look at its members again.
func (f *flight) notify() {
	select {
	case f.notified <- struct{}{}:
	default:
	}
}

// run decides for the members until there are none.
func (f *flight) run() {
	for {
		lead := f.lead()
		if lead == nil {
			f.acquisition.drop(f.g.deadline(), 0) // nobody wants it any more
			if f.end() {
				return
			}
			continue
		}
		if f.g.shutdown.Err() != nil { // nobody waits any longer
			f.answerAll(Decision{Verdict: Busy, RetryAfter: time.Second})
			continue
		}
		f.act(lead, f.acquisition.acquire(lead.req))
	}
}

// act does what the store's answer to the lead's request calls for.
func (f *flight) act(lead *member, d Decision) {
	f.parting = &d
	soon := witnessSoon
	if f.consulted { // on a slow store one round follows another, and nobody would ever leave
		soon = 0
	}
	f.consulted = false
	switch d.Verdict {
	case Run:
		f.answer(lead, d)
		f.await(d.Attempt)
	case Busy, Settling:
		if claims := f.acquisition.doubtful(lead.req.Policy); claims != nil {
			f.witnessRound(claims, lead.req, soon)
			f.consulted = true
		} else {
			f.sleep(d.RetryAfter)
		}
	case Mismatch:
		f.answer(lead, d)
	case Closing: // on which a route may forward: not each of them
		f.answer(lead, d)
		f.answerAll(Decision{Verdict: Busy, RetryAfter: d.RetryAfter})
	default:
		f.answerAll(d)
	}
	f.parting = nil
}

// lead serves those who leave and returns the member whose delivery would be
// the next attempt: the first that may become one, else the first; nil if there
// is none.
func (f *flight) lead() *member {
	f.serve()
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

// end takes the flight off the Gate's list. It reports false when somebody has
// joined in the meantime.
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

// await serves the members until the attempt has settled.
func (f *flight) await(a *Attempt) {
	f.parting = &Decision{Verdict: Busy, Record: f.parting.Record, RetryAfter: a.req.Policy.Lease}
	defer func() { f.parting = nil }()
	for !isClosed(a.settled) { // who comes after that is not told that it runs
		f.serve()
		select {
		case <-a.settled:
		case <-f.notified:
		}
	}
	f.markWaited(a.ended)
	f.acquisition.learn(a)
	f.poll = 0
}

// sleep serves the members until the claims may have changed: within a poll,
// which grows; when `until` is over; or when the Gate hears of it.
func (f *flight) sleep(until time.Duration) {
	f.poll = min(max(f.poll*3/2, firstPoll), mostPoll)
	pause := f.poll
	if until > 0 {
		pause = min(pause, until+time.Millisecond)
	}
	f.g.addWaiter(f)
	defer f.g.removeWaiter(f)
	defer func() { f.markWaited(time.Now()) }()
	timer := time.NewTimer(pause)
	defer timer.Stop()
	for f.serve() > 0 {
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

// markWaited notes of those who came before the moment given that they waited
// for another's attempt.
func (f *flight) markWaited(before time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, m := range f.members {
		m.waited = m.waited || m.came.Before(before)
	}
}

// serve answers the members who leave, those whose payload the route refuses,
// and those whose wait ends before anything can change, by what is known now.
// It returns how many stay.
func (f *flight) serve() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.parting == nil {
		return len(f.members)
	}
	stay := f.members[:0]
	for _, m := range f.members {
		switch {
		case m.req.mismatch(&f.parting.Record):
			m.reply <- f.acquisition.decisionFor(m, Decision{Verdict: Mismatch, Record: f.parting.Record})
		case m.leaving, m.until.Before(f.parting.notBefore):
			m.reply <- f.acquisition.decisionFor(m, *f.parting)
		default:
			stay = append(stay, m)
		}
	}
	clear(f.members[len(stay):])
	f.members = stay
	return len(stay)
}

// answer gives one member its decision and lets it go.
func (f *flight) answer(m *member, d Decision) {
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

// answerAll gives all members the same decision, a slice at a time.
func (f *flight) answerAll(d Decision) {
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
			d = f.acquisition.replay(m.req) // each has a first item of its own
		}
		m.reply <- f.acquisition.decisionFor(m, d)
	}
}

// decisionFor makes of the set's decision a member's own.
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
