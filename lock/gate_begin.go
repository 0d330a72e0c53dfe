package lock

import (
	"context"
	"crypto/sha256"
	"errors"
	"time"
)

// Begin asks whether a delivery may go through. It returns when that is
// decided, or when the wait or ctx is over; in any case the store has been
// asked once. Where the verdict is Run, the caller must settle the attempt.
func (g *Gate) Begin(ctx context.Context, req *Request) Decision {
	if d, ok := g.remembered(req); ok {
		return d
	}
	if req.Guard.Text != "" {
		through, err := g.throughGuard(req)
		switch {
		case errors.Is(err, errHeld):
			return Decision{Verdict: Held, RetryAfter: heldRetry}
		case err == nil:
			req = through
		case !g.knows(req):
			return unavailable(err)
		default:
			// Begun without its guard, it could run again under another key.
			follow := *req
			follow.Guard, follow.Follow = Item{}, true
			req = &follow
		}
	}
	now := time.Now()
	m := &member{req: req, came: now, until: now.Add(req.Wait)}
	f, first := g.join(m)
	if f == nil {
		// Nothing begins any more, but what is done, or runs, is not to run again
		// where a route would rather forward than refuse.
		q := newAcquisition(g, req.inOrder())
		d := q.acquire(req)
		if d.Verdict == Unavailable && g.knows(req) {
			d = Decision{Verdict: Busy, RetryAfter: d.RetryAfter}
		}
		return q.decisionFor(m, d)
	}
	if first {
		if d := f.acquireAlone(m); d != nil {
			return *d
		}
	}
	wait := time.NewTimer(time.Until(m.until))
	defer wait.Stop()
	select {
	case d := <-m.reply:
		return d
	case <-wait.C:
	case <-ctx.Done():
	}
	f.mu.Lock()
	m.leaving = true
	f.mu.Unlock()
	f.notify()
	return <-m.reply
}

// join puts m into the flight of its events, and makes one if there is none: then m is its
// first, and calls acquireAlone. It returns nil when the Gate is closing.
func (g *Gate) join(m *member) (f *flight, first bool) {
	items := m.req.inOrder()
	id := setID(items)
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.isClosing() {
		return nil, false
	}
	f = g.flights[id]
	if f == nil {
		f = &flight{g: g, id: id, items: items, notified: make(chan struct{}, 1), members: []*member{m}}
		f.acquisition = newAcquisition(g, items)
		g.flights[id] = f
		g.wg.Add(1)
		return f, true
	}
	m.reply = make(chan Decision, 1)
	f.mu.Lock()
	f.members = append(f.members, m)
	f.mu.Unlock()
	f.notify()
	if a := f.dormant; a != nil {
		f.dormant = nil
		g.wg.Go(func() { f.await(a); f.run() })
	}
	return f, false
}

// acquireAlone asks the store for a flight's first member, and returns its decision where
// nobody has joined meanwhile and nothing is to be waited for. Else it returns nil, and the
// flight goes on by itself.
func (f *flight) acquireAlone(m *member) *Decision {
	g := f.g
	defer g.wg.Done()
	returned := false
	defer func() {
		if !returned { // a panic ends the caller's request; its duplicates must not wait for ever
			m.reply = make(chan Decision, 1)
			f.answer(m, Decision{})
			g.wg.Go(f.run)
		}
	}()
	d := f.acquisition.acquire(m.req)
	returned = true
	g.mu.Lock() // without which nobody joins
	defer g.mu.Unlock()
	if len(f.members) > 1 || d.Verdict != Run && d.Verdict != Replay {
		m.reply = make(chan Decision, 1)
		g.wg.Go(func() { f.act(m, d); f.run() })
		return nil
	}
	d = f.acquisition.decisionFor(m, d)
	if d.Verdict == Run {
		f.members, f.parting, f.dormant, d.Attempt.flight = nil, &d, d.Attempt, f
	} else {
		delete(g.flights, f.id)
	}
	return &d
}

// endDormant ends a flight that nobody has joined until its attempt was settled.
func (f *flight) endDormant(a *Attempt) {
	if f == nil {
		return
	}
	f.g.mu.Lock()
	defer f.g.mu.Unlock()
	if f.dormant == a {
		delete(f.g.flights, f.id)
	}
}

// knows reports whether this process has the request's events in flight, or has yet to tell the
// store how that ended.
func (g *Gate) knows(req *Request) bool {
	g.mu.Lock()
	flying := g.flights[setID(req.inOrder())] != nil
	g.mu.Unlock()
	return flying || g.pending.holds(req.Items[0].Key)
}

// setID names a set of items.
func setID(items []Item) Digest {
	b := make([]byte, 0, 256)
	for _, it := range items {
		b = append(append(b, it.Key.Namespace...), 0)
		b = append(append(b, it.Key.Scope...), 0)
		b = append(b, it.Key.Digest[:]...)
	}
	return sha256.Sum256(b)
}

// replayOf makes of a done record the decision to replay it.
func replayOf(r *Record) Decision {
	answer, err := r.StoredAnswer()
	if err != nil {
		return unavailable(err)
	}
	return Decision{Verdict: Replay, Record: *r, Answer: answer}
}

// errHeld says that a newer release's record stands under a guard.
var errHeld = errors.New("a newer release's record stands there")

// throughGuard writes the alias that the request's guard is, and returns the request
// that the delivery is by it: itself, or that of the event which the guard
// already stands for.
func (g *Gate) throughGuard(req *Request) (*Request, error) {
	ctx, cancel := context.WithTimeout(context.Background(), g.timeout)
	defer cancel()
	item := req.Items[0]
	alias := Record{
		Key: req.Guard.Key, Text: item.Text, Role: RoleAlias, Names: item.Key.Digest,
		Version: NewVersion(), Retain: req.Policy.Retention,
	}
	// Of a storm of duplicates one writes it.
	once := string(alias.Digest[:]) + alias.Scope + "\x00" + alias.Namespace + "\x00" + item.Text
	stands, err, _ := g.aliases.Do(once, func() (any, error) {
		results, err := g.apply(ctx, []Change{{Expect: None, Next: alias, Seen: true}})
		if err != nil {
			return nil, err
		}
		return &results[0].Standing, nil
	})
	if err != nil {
		return nil, err
	}
	st := stands.(*Record)
	if st.Newer() {
		return nil, errHeld
	}
	if st.Role != RoleAlias || st.Names == item.Key.Digest {
		return req, nil
	}
	other := *req
	other.Guard = Item{}
	other.Items = []Item{{Key: Key{Namespace: item.Key.Namespace, Scope: item.Key.Scope, Digest: st.Names}, Text: st.Text}}
	return &other, nil
}
