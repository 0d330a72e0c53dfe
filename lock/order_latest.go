package lock

import (
	"errors"
	"sync/atomic"
	"time"
)

// A run serves the notifications of one series that wait in this process.
type run struct {
	last  atomic.Pointer[position] // of the one whose request is sent
	ended chan struct{}

	// Once it is ready, it has turns and is to be made, or it has an answer or an error.
	turns  *turnSet
	answer *Answer
	err    error
}

// A SendFunc sends a notification to the app. It calls start right before the first byte, and
// sends nothing if that fails. Its Ending has an Answer whatever its state.
type SendFunc func(start func() error) Ending

// RunLatest has a notification served, and returns the answer of the run that did, be that a
// success or not. While one runs, those that come wait; then one further run, of the last of
// them, answers them all. perform is called, on the caller's goroutine, only if this is that
// one. After an error, which is ErrNoTurn, ErrClosing or the store's, it was not called.
func (g *Gate) RunLatest(n *Notification, perform SendFunc) (*Answer, error) {
	if !g.enter() {
		return nil, ErrClosing
	}
	defer g.wg.Done()
	g.inFlight.Add(1)
	defer g.inFlight.Add(-1)
	due := time.Now().Add(max(n.Delay, 0))
	me, err := g.arrive(n.Series, n.retention(), Digest{})
	if err != nil {
		return nil, err
	}
	if left := time.Until(due); left > 0 && !sleep(g.shutdown, left) {
		return nil, ErrClosing
	}
	for {
		group, first := g.runs.join(n.Series, func(r *run) {
			if last := r.last.Load(); last == nil || last.series != me.series || last.number < me.number {
				r.last.Store(&me)
			}
		})
		r := &group.value
		if first {
			g.prepareRun(n, r, due)
			close(group.ready)
		}
		<-group.ready
		switch {
		case r.turns != nil && r.last.Load() == &me:
			g.makeRun(n, r, perform)
		case r.turns != nil:
			<-r.ended
		case errors.Is(r.err, ErrNoTurn) && !first:
			continue // it was the first one's wait that was over
		}
		return r.answer, r.err
	}
}

// retention is longer than a notification waits for its run.
func (n *Notification) retention() time.Duration { return time.Hour + n.Policy.AppLimit }

// prepareRun waits for a run's turns, while others join it.
func (g *Gate) prepareRun(n *Notification, r *run, since time.Time) {
	turns := g.newTurnSet(n.Series.Namespace, n.Turns, holderDelivery+": "+n.Scope, n.Policy)
	s, err := g.readUnder(turns, n.Series, since)
	if last := r.last.Load(); err == nil && s.Arrived > last.number && s.answerTo(last) == nil {
		// A later one waits elsewhere, and its run would serve these too. It gets one chance.
		turns.giveBack(turns.turns)
		time.Sleep(4 * turnPoll)
		s, err = g.readUnder(turns, n.Series, time.Now())
	}
	g.runs.seal(n.Series)
	r.err = err
	if err == nil {
		r.answer = s.answerTo(r.last.Load())
		if r.answer == nil {
			r.turns, r.ended = turns, make(chan struct{})
			return
		}
	}
	turns.giveBack(turns.turns)
}

// readUnder reads a series once it has the turns.
func (g *Gate) readUnder(turns *turnSet, k Key, since time.Time) (*series, error) {
	if err := turns.await(since, func() error { return nil }); err != nil {
		return nil, err
	}
	return g.readSeries(g.deadline(), k)
}

// answerTo returns the answer of a run that has served a notification; nil if none has.
func (s *series) answerTo(p *position) *Answer {
	if s.record.Token != p.series || s.Answered < p.number {
		return nil
	}
	if answer, err := s.record.StoredAnswer(); err == nil {
		return answer
	}
	return &Answer{Status: s.record.AnswerStatus, Stub: true} // under a key that this process lacks
}

// makeRun sends the last request, and tells all who wait, here and elsewhere, what came of it.
func (g *Gate) makeRun(n *Notification, r *run, perform SendFunc) {
	ending, last := Ending{State: StateUnknown}, r.last.Load()
	r.err = ErrNoTurn // with the ending, what a panic leaves
	defer func() {
		g.releaseLater(r.turns.end(&ending))
		close(r.ended)
	}()
	ending = perform(r.turns.start)
	r.answer, r.err = ending.Answer, nil
	// Where this fails, which is counted, those who wait elsewhere make a run of their own.
	_ = g.updateSeries(g.deadline(), n.Series, n.retention(), false, func(s *series) (bool, error) {
		if s.record.Token != last.series || s.Answered >= last.number {
			return false, nil
		}
		s.Succeeded, s.Answered = s.lastSuccess(), last.number
		r.answer.Put(&s.record)
		return true, nil
	})
}
