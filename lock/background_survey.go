package lock

import (
	"context"
	"maps"
	"time"
)

// A survey is the result of scanning all records in a namespace. That takes minutes in a
// large store, so it runs in its own goroutine and is followed by a pause of surveyPause
// times its duration.
type survey struct {
	counts Counts
	// unfinished counts, by scope, the failed events that their sender has stopped retrying.
	// Each count is at most MaxUnfinished.
	unfinished map[string]int
}

const (
	surveyPause = 20
	// surveyTimeout limits one scan of all records. A slower scan is canceled and reported
	// as failed.
	surveyTimeout = 30 * time.Minute
)

// A surveyor schedules the scans that count all records, one at a time, and keeps the latest
// result. Only the statistics goroutine uses it.
type surveyor struct {
	last    *survey // nil before the first survey finishes
	running bool
	next    time.Time         // earliest start of the next survey
	ended   chan surveyResult // buffered for one result
	wait    time.Duration     // how long a statistics update waits for a survey
}

type surveyResult struct {
	survey *survey
	err    error
	took   time.Duration
}

// survey starts counting all records in the background, if a count is due, and saves a
// finished count in s. It waits up to s.wait, so that the count of a small store is
// available immediately.
func (b *Background) survey(ctx context.Context, s *surveyor) error {
	if !s.running {
		if time.Now().Before(s.next) {
			return nil
		}
		s.running = true
		b.done.Go(func() { s.ended <- b.runSurvey(ctx) })
	}
	short, cancel := context.WithTimeout(ctx, s.wait)
	defer cancel()
	select {
	case end := <-s.ended:
		s.running = false
		if end.err != nil {
			s.next = time.Now().Add(max(b.o.StatsEvery, end.took))
			return end.err
		}
		s.last, s.next = end.survey, time.Now().Add(max(b.o.StatsEvery, surveyPause*end.took))
	case <-short.Done():
	}
	return nil
}

// stats returns the counts from the last scan of all records.
func (s *surveyor) stats() *Stats {
	f := &Stats{Claims: map[ScopeState]int{}, Unfinished: map[string]int{}, Unknown: map[string]time.Duration{}, Surveyed: s.last != nil}
	if s.last == nil {
		return f
	}
	f.Expired = s.last.counts.Expired
	maps.Copy(f.Unfinished, s.last.unfinished)
	for at, n := range s.last.counts.Claims {
		if at.Scope != LeaderScope && at.State != StateNone {
			f.Claims[at] = n
		}
	}
	return f
}

func (b *Background) runSurvey(ctx context.Context) (end surveyResult) {
	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	start := time.Now()
	defer func() { end.took = time.Since(start) }()
	counts, err := b.catalog.Count(ctx, b.o.Namespace)
	if err != nil {
		return surveyResult{err: err}
	}
	found := &survey{counts: counts, unfinished: map[string]int{}}
	for scope, retryWindow := range b.o.RetryWindows {
		if counts.Claims[ScopeState{scope, StateReleased}] == 0 {
			continue
		}
		released, err := b.catalog.List(ctx, Filter{Namespace: b.o.Namespace, Scope: scope, State: StateReleased, NotSeenFor: retryWindow}, Cursor{}, MaxUnfinished)
		if err != nil {
			return surveyResult{err: err}
		}
		found.unfinished[scope] = len(released)
	}
	return surveyResult{survey: found}
}
