package lock

import (
	"context"
	"errors"
	"time"
)

// Figures are how many records there are.
type Figures struct {
	// Claims that are running or unknown are as of now (but see Filter.SoFar); of a scope that has a
	// retry window at most MostUnfinished of each state are counted, or as many as the
	// last survey found. All others are the last survey's, and missing before it.
	Claims map[ScopeState]int
	// Surveyed says that all records have been looked at, once at least. In a large
	// store that is done rarely: after twenty times as long as it took.
	Surveyed bool
	// Over is how many records were past their retention then.
	Over int
	// Unfinished claims by scope, of the scopes that have a retry window; of each
	// state at most MostUnfinished are counted. Released ones are the survey's. What an
	// inbox will try again is not among them: it waits for no sender.
	Unfinished map[string]int
	// Unknown is how long ago the claim that is unknown the longest became so,
	// by scope, of the scopes that have a retry window; at most MostUnfinished are
	// looked at.
	Unknown map[string]time.Duration
}

// MostUnfinished bounds how many claims of one scope and state are looked at.
const MostUnfinished = 10_000

// startFigures has figures taken from now on, unless they are. That is done beside the
// rounds: of many scopes, or in a slow store, it takes longer than one may.
func (b *Background) startFigures() {
	if b.stopFigures != nil {
		return
	}
	ctx, cancel := context.WithCancel(b.shutdown)
	ended := make(chan struct{})
	b.stopFigures = func() { cancel(); <-ended }
	b.done.Go(func() {
		defer close(ended)
		s := &surveyor{ended: make(chan surveyResult, 1), wait: b.o.Lease / 8}
		for {
			if err := b.figures(ctx, s); err != nil && ctx.Err() == nil {
				b.failed(err)
			}
			select {
			case <-time.After(b.o.FiguresEvery):
			case <-ctx.Done():
				return
			}
		}
	})
}

// dropFigures takes back the figures, also those of a Background before this one.
func (b *Background) dropFigures() {
	if b.stopFigures != nil {
		b.stopFigures()
		b.stopFigures = nil
	}
	b.o.Figures(nil)
}

// figures takes the figures. What is open is looked at each time, also where the
// survey of all the rest fails.
func (b *Background) figures(ctx context.Context, s *surveyor) error {
	unsurveyed := b.survey(ctx, s)
	f := s.figures()
	for scope, retryWindow := range b.o.RetryWindows {
		for _, state := range []State{StateRunning, StateUnknown} {
			if err := b.countOpen(ctx, f, ScopeState{scope, state}, retryWindow); err != nil {
				return errors.Join(unsurveyed, err)
			}
		}
	}
	b.o.Figures(f)
	return unsurveyed
}

// countOpen puts into f what is running or unknown in a scope.
func (b *Background) countOpen(ctx context.Context, f *Figures, at ScopeState, retryWindow time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, b.o.Lease/2)
	defer cancel()
	found, err := b.catalog.List(ctx, Filter{Namespace: b.o.Namespace, Scope: at.Scope, State: at.State, SoFar: true}, Cursor{}, MostUnfinished)
	if err != nil {
		return err
	}
	f.Unfinished[at.Scope] += 0
	f.Unknown[at.Scope] += 0
	for i := range found {
		if found[i].LastSeen >= retryWindow && !found[i].Scheduled() {
			f.Unfinished[at.Scope]++
		}
		if at.State == StateUnknown {
			f.Unknown[at.Scope] = max(f.Unknown[at.Scope], found[i].Written)
		}
	}
	switch n := len(found); {
	case n == 0:
		delete(f.Claims, at)
	case n < MostUnfinished || n > f.Claims[at]:
		f.Claims[at] = n
	}
	return nil
}
