package lock

import (
	"context"
	"crypto/sha256"
	"errors"
	"time"
)

// Begin decides whether a delivery may be forwarded to the app. If another attempt is
// running, it waits until req.Wait has passed or ctx ends. It always completes one lookup,
// even if ctx has already ended. If the verdict is Run, the caller must settle the attempt.
func (g *Gate) Begin(ctx context.Context, req *Request) Decision {
	if d, ok := g.fromCache(req); ok {
		return d
	}
	if req.Alias.Text != "" {
		resolved, err := g.resolveAlias(req)
		switch {
		case errors.Is(err, errNewer):
			return Decision{Verdict: Held, RetryAfter: heldRetry}
		case err == nil:
			req = resolved
		case !g.knows(req):
			return unavailable(err)
		default:
			// The event's second key (req.Alias) was not saved, so only wait for the
			// existing attempt. If the event started now, a duplicate that matches only the
			// second key could run it again.
			follow := *req
			follow.Alias, follow.Follow = Item{}, true
			req = &follow
		}
	}
	now := time.Now()
	m := &member{req: req, joined: now, until: now.Add(req.Wait)}
	f, first := g.join(m)
	if f == nil {
		// The Gate is shutting down, but we still check the store. Some routes forward a
		// delivery without a claim if its verdict is Closing, so a done or running event
		// must not get that verdict.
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

// join adds the delivery m to a flight, the group of concurrent deliveries of the same
// events. If there is no such flight, join creates one and reports that m is first; the
// caller must then call acquireAlone. It returns nil if the Gate is closing.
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

// acquireAlone tries to claim the events for m, the first delivery to arrive, on the
// caller's goroutine. It returns the decision if the verdict is Run or Replay and no
// duplicate has arrived meanwhile. Otherwise it starts a goroutine that serves all the
// waiting deliveries and returns nil; m's decision then arrives on m.reply.
func (f *flight) acquireAlone(m *member) *Decision {
	g := f.g
	defer g.wg.Done()
	returned := false
	defer func() {
		// If acquire panicked, start the goroutine that serves this delivery's duplicates,
		// so that they do not wait forever.
		if !returned {
			m.reply = make(chan Decision, 1)
			f.reply(m, Decision{})
			g.wg.Go(f.run)
		}
	}()
	d := f.acquisition.acquire(m.req)
	returned = true
	g.mu.Lock() // prevents new members from joining
	defer g.mu.Unlock()
	if len(f.members) > 1 || d.Verdict != Run && d.Verdict != Replay {
		m.reply = make(chan Decision, 1)
		g.wg.Go(func() { f.act(m, d); f.run() })
		return nil
	}
	d = f.acquisition.decisionFor(m, d)
	if d.Verdict == Run {
		f.members, f.interim, f.dormant, d.Attempt.flight = nil, &d, d.Attempt, f
	} else {
		delete(g.flights, f.id)
	}
	return &d
}

// endDormant removes f, the group of concurrent deliveries, from the Gate if no duplicate
// arrived during attempt a. If one did arrive, the goroutine that serves the duplicates
// removes f later. f may be nil.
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

// knows reports whether this process is already handling a delivery of the request's events,
// or is still retrying a write to their claims.
func (g *Gate) knows(req *Request) bool {
	g.mu.Lock()
	flying := g.flights[setID(req.inOrder())] != nil
	g.mu.Unlock()
	return flying || g.pending.holds(req.Items[0].Key)
}

// setID returns a hash of the items' keys, in the given order.
func setID(items []Item) Digest {
	b := make([]byte, 0, 256)
	for _, it := range items {
		b = append(append(b, it.Key.Namespace...), 0)
		b = append(append(b, it.Key.Scope...), 0)
		b = append(b, it.Key.Digest[:]...)
	}
	return sha256.Sum256(b)
}

// replayOf returns the Replay decision for a done record.
func replayOf(r *Record) Decision {
	response, err := r.StoredResponse()
	if err != nil {
		return unavailable(err)
	}
	return Decision{Verdict: Replay, Record: *r, Response: response}
}

// errNewer means that a supporting record, such as an event's second key or an object's
// queue, is in a format that this release does not understand. See Record.Newer.
var errNewer = errors.New("the record was written by a newer version of oncegate; upgrade this replica")

// resolveAlias stores req.Alias as a second key of the request's event and returns req. If
// the alias already points to another event, it returns a copy of req for that event.
func (g *Gate) resolveAlias(req *Request) (*Request, error) {
	ctx, cancel := context.WithTimeout(context.Background(), g.timeout)
	defer cancel()
	item := req.Items[0]
	alias := Record{
		Key: req.Alias.Key, Text: item.Text, Role: RoleAlias, AliasOf: item.Key.Digest,
		Version: NewVersion(), Retain: req.Policy.Retention,
	}
	// Concurrent duplicates share one write.
	once := string(alias.Digest[:]) + alias.Scope + "\x00" + alias.Namespace + "\x00" + item.Text
	current, err, _ := g.aliases.Do(once, func() (any, error) {
		results, err := g.apply(ctx, []Change{{Expect: None, Next: alias, Seen: true}})
		if err != nil {
			return nil, err
		}
		return &results[0].Current, nil
	})
	if err != nil {
		return nil, err
	}
	st := current.(*Record)
	if st.Newer() {
		return nil, errNewer
	}
	if st.Role != RoleAlias || st.AliasOf == item.Key.Digest {
		return req, nil
	}
	other := *req
	other.Alias = Item{}
	other.Items = []Item{{Key: Key{Namespace: item.Key.Namespace, Scope: item.Key.Scope, Digest: st.AliasOf}, Text: st.Text}}
	return &other, nil
}
