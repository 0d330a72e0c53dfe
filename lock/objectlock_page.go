package lock

import (
	"context"
	"time"
)

const (
	// MaxPageTurn bounds how long a page has a turn.
	MaxPageTurn = 15 * time.Second
	// Pages ask nothing for so long after the store was slow for one.
	pageBackoff = 5 * time.Second
)

// AwaitPage gets turns for a page of the app, which has no claim, and returns what ends
// them; that may be called more than once. It never fails: a page goes on without a turn when
// the wait or ctx is over, and while the store is slow. Deliveries go first.
func (g *Gate) AwaitPage(ctx context.Context, namespace, name string, turns []Turn) (end func()) {
	if !g.enter() {
		return func() {}
	}
	g.pages.Add(1)
	s := g.newTurnSet(namespace, turns, holderPage+": "+name, &Policy{Lease: MaxPageTurn})
	s.event = EventPageTurn
	since := time.Now()
	for _, t := range s.turns {
		result := s.awaitForPage(ctx, t, since)
		s.count(t, result, time.Since(since))
	}
	held, end := context.WithTimeout(g.shutdown, MaxPageTurn)
	context.AfterFunc(held, func() {
		defer g.wg.Done()
		s.giveBack(s.turns)
		g.pages.Add(-1)
	})
	return end
}

func (s *turnSet) awaitForPage(ctx context.Context, t *turnState, since time.Time) TurnResult {
	for result := TurnTaken; ; result = TurnWaited {
		if slow := s.g.slowForPage.Load(); slow != nil && time.Since(*slow) < pageBackoff || s.g.shutdown.Err() != nil {
			return TurnSkipped
		}
		if !s.g.turnQueues.wanted(t.key) && s.tryForPage(t) != nil {
			return TurnSkipped
		}
		if t.held() {
			return result
		}
		if left := t.Wait - time.Since(since); left <= 0 || !sleep(ctx, min(2*turnPoll, left)) {
			return TurnOvertook
		}
	}
}

// tryForPage takes a turn if it is free, and notes a store that is slow to say.
func (s *turnSet) tryForPage(t *turnState) error {
	slow := time.AfterFunc(s.g.timeout/8, func() { s.g.slowForPage.Store(new(time.Now())) })
	defer slow.Stop()
	if !t.free() {
		if err := s.look(t); err != nil {
			return err
		}
	}
	return s.takeIfFree(t)
}

// enter has Close wait for the caller, who calls g.wg.Done. It reports false once that has begun.
func (g *Gate) enter() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.isClosing() {
		return false
	}
	g.wg.Add(1)
	return true
}
