package lock

import (
	"context"
	"errors"
	"time"

	"oncegate/internal/sleep"
)

// Stats contains counts of the records in a namespace.
type Stats struct {
	// Claims counts claims by scope and state, as of the last scan of all records. For the
	// scopes in BackgroundOptions.RetryWindows, running and unknown claims are also
	// recounted on every update. A recount may miss running claims (see Filter.Partial). If
	// it stops at MaxUnfinished, the higher of the two counts is used.
	Claims map[ScopeState]int
	// Surveyed is true once a scan of all records has finished. A large store is rarely
	// scanned: the pause after each scan is twenty times its duration.
	Surveyed bool
	// Expired is the number of records past their retention at the last full scan.
	Expired int
	// Unfinished counts, by scope, the events that are not done and that their sender has
	// stopped retrying. Events that the inbox will retry are excluded. At most MaxUnfinished
	// are counted per state, and the number of released claims comes from the last scan of
	// all records.
	Unfinished map[string]int
	// Unknown is the age of the oldest unknown outcome in each scope that has a retry
	// window. At most MaxUnfinished claims are examined.
	Unknown map[string]time.Duration
}

// MaxUnfinished limits how many claims of one scope and state are examined for Stats.
const MaxUnfinished = 10_000

// startStats starts the goroutine that collects statistics, unless it is already running.
// With many scopes or a slow store, collecting takes too long to be part of the main
// maintenance loop.
func (b *Background) startStats() {
	if b.stopStats != nil {
		return
	}
	ctx, cancel := context.WithCancel(b.shutdown)
	ended := make(chan struct{})
	b.stopStats = func() { cancel(); <-ended }
	b.done.Go(func() {
		defer close(ended)
		s := &surveyor{ended: make(chan surveyResult, 1), wait: b.o.Lease / 8}
		for {
			if err := b.stats(ctx, s); err != nil && ctx.Err() == nil {
				b.failed(err)
			}
			if !sleep.For(ctx, b.o.StatsEvery) {
				return
			}
		}
	})
}

// dropStats stops collecting and clears the published statistics, including those of an
// earlier Background.
func (b *Background) dropStats() {
	if b.stopStats != nil {
		b.stopStats()
		b.stopStats = nil
	}
	b.o.Stats(nil)
}

// stats collects and publishes the statistics. Running and unknown claims are counted
// separately, so their numbers are updated even if the scan of all records fails.
func (b *Background) stats(ctx context.Context, s *surveyor) error {
	surveyErr := b.survey(ctx, s)
	f := s.stats()
	for scope, retryWindow := range b.o.RetryWindows {
		for _, state := range []State{StateRunning, StateUnknown} {
			if err := b.countOpen(ctx, f, ScopeState{scope, state}, retryWindow); err != nil {
				return errors.Join(surveyErr, err)
			}
		}
	}
	b.o.Stats(f)
	return surveyErr
}

// countOpen updates f with the running or unknown claims of one scope.
func (b *Background) countOpen(ctx context.Context, f *Stats, at ScopeState, retryWindow time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, b.o.Lease/2)
	defer cancel()
	found, err := b.catalog.List(ctx, Filter{Namespace: b.o.Namespace, Scope: at.Scope, State: at.State, Partial: true}, Cursor{}, MaxUnfinished)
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
	case n < MaxUnfinished || n > f.Claims[at]:
		f.Claims[at] = n
	}
	return nil
}
