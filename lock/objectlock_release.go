package lock

import (
	"context"
	"slices"
	"sync"
	"time"
)

const (
	// While so many releases wait for the store, none is added of a turn that may never
	// have been taken.
	maxUnsureReleases = 4096
	releaseBatch      = 128
	// lateTake is for how long a take that had no reply is kept from arriving.
	lateTake = time.Minute
)

// A release ends a turn. Unlike the end of an attempt it is no pending write: it is not
// journaled and holds up no claim, for a turn that nobody ends ends by itself.
type release struct {
	turnState
	appUntil time.Time // the turn lasts until then: the app may be running
	useless  time.Time // it has ended by itself then
	done     bool
}

func (r *release) change() Change {
	next := freeTurn(r.key, expireNow)
	if left := time.Until(r.appUntil); left > expireNow && r.held() {
		next = r.standing
		next.Version, next.Retain = NewVersion(), left
	} else if r.unsure {
		next.Retain = lateTake
	}
	return Change{Expect: r.standing.Version, Next: next, Drains: r.held()}
}

// detach makes releases of some of the set's turns, which may then be asked for again.
func (s *turnSet) detach(turns []*turnState, appUntil time.Time) (releases []*release) {
	for _, t := range turns {
		if !t.held() {
			s.g.turnQueues.leave(t)
		}
		if t.held() || t.unsure {
			releases = append(releases, &release{turnState: *t, appUntil: appUntil, useless: time.Now().Add(s.lease + s.appLimit)})
		}
		*t = turnState{Turn: t.Turn, key: t.key, token: NewToken()}
	}
	return releases
}

// giveBack ends turns under which nothing runs, and does not wait for that.
func (s *turnSet) giveBack(turns []*turnState) { s.g.releaseLater(s.detach(turns, time.Time{})) }

// end returns the releases that follow from how the holder's work ended. A nil set has none.
func (s *turnSet) end(e *Ending) []*release {
	if s == nil {
		return nil
	}
	if s.stopRenewing != nil {
		s.stopRenewing()
	}
	var appUntil time.Time
	if e.State == StateUnknown && !e.Answered {
		appUntil = s.firstByte.Add(s.appLimit)
	}
	return s.detach(s.turns, appUntil)
}

// release tries releases, no two of one turn. Other changes go in the same round trip, and
// their results are returned.
func (g *Gate) release(ctx context.Context, others []Change, releases []*release) ([]Result, error) {
	batch := slices.Clip(others)
	for _, r := range releases {
		batch = append(batch, r.change())
	}
	results, err := g.apply(ctx, batch)
	for _, r := range releases {
		g.turnQueues.leave(&r.turnState)
	}
	if err != nil {
		return nil, err
	}
	for i, r := range releases {
		at, wasDelivery := len(others)+i, r.held() && !r.heldByPage()
		r.standing = results[at].Standing
		r.done = results[at].Applied(batch[at]) || !r.held()
		if wasDelivery && !r.held() && !r.free() {
			g.observe(Event{Kind: EventTurn, Scope: r.Kind, TurnResult: TurnLost})
		}
	}
	return results[:len(others)], nil
}

// A releaser keeps the releases that nobody waits for. One goroutine makes them, and runs
// while there are any.
type releaser struct {
	mu      sync.Mutex // guards what follows
	waiting []*release
	running bool
}

// releaseLater sees to those releases that are not done. The Gate's Close waits for its caller.
func (g *Gate) releaseLater(releases []*release) {
	if len(releases) == 0 {
		return
	}
	l := &g.releaser
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range releases {
		if !r.done && time.Now().Before(r.useless) && (r.held() || len(l.waiting) < maxUnsureReleases) {
			l.waiting = append(l.waiting, r)
		} else {
			g.turnQueues.leave(&r.turnState)
		}
	}
	if len(l.waiting) > 0 && !l.running {
		l.running = true
		g.wg.Go(g.releaseAll)
	}
}

func (g *Gate) releaseAll() {
	for batch := g.releaser.next(); len(batch) > 0; batch = g.releaser.next() {
		if _, err := g.release(g.deadline(), nil, batch); err != nil && !sleep(g.shutdown, mostTryPause) {
			return
		}
		g.releaseLater(batch)
	}
}

// next takes a batch off the list. Where that is empty, the goroutine must end.
func (l *releaser) next() (batch []*release) {
	l.mu.Lock()
	defer l.mu.Unlock()
	keys := map[Key]bool{}
	l.waiting = slices.DeleteFunc(l.waiting, func(r *release) bool {
		fits := len(batch) < releaseBatch && !keys[r.key]
		if fits {
			batch, keys[r.key] = append(batch, r), true
		}
		return fits
	})
	l.running = len(batch) > 0
	return batch
}
