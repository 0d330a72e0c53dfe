package lock

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"
)

// A Stamp says how new an event is among those of its object: a number with nine places.
type Stamp struct {
	Whole int64 `json:"whole"`
	Nanos int   `json:"nanos,omitempty"`
}

func (s Stamp) compare(other Stamp) int {
	return cmp.Or(cmp.Compare(s.Whole, other.Whole), cmp.Compare(s.Nanos, other.Nanos))
}

// Older reports whether an event of the series with a later stamp has taken effect. If none
// has, the attempt's one event is noted there. It is called between Await and Start, and has
// Await's errors: ErrNoTurn where a newer event has not ended within the wait.
func (a *Attempt) Older(k Key, stamp Stamp, wait time.Duration) (older bool, err error) {
	event := a.req.Items[0].Key
	for until := time.Now().Add(wait); ; {
		ctx, cancel := a.seriesContext()
		err = a.g.updateSeries(ctx, k, a.req.Policy.Retention, a.req.Due != nil, func(s *series) (write bool, err error) {
			older, err = a.g.compare(ctx, s, event, stamp)
			return !older, err
		})
		cancel()
		if !errors.Is(err, ErrNoTurn) || !time.Now().Before(until) {
			return older, err
		}
		if err := a.markWaiting(); err != nil {
			return false, err
		}
		if !sleep(a.g.shutdown, turnPoll) {
			return false, ErrClosing
		}
	}
}

// compare reports whether an event is older than what has taken effect, and makes it a
// candidate if not. Claims are read only where that hangs on them, or to make room.
func (g *Gate) compare(ctx context.Context, s *series, event Key, stamp Stamp) (older bool, err error) {
	s.Candidates = slices.DeleteFunc(s.Candidates, func(c candidate) bool { return c.Digest == event.Digest })
	newer := func(c candidate) bool { return c.Stamp.compare(stamp) > 0 }
	undecided := false
	if len(s.Candidates) >= maxCandidates/2 || slices.ContainsFunc(s.Candidates, newer) {
		claims, err := g.claimsOf(ctx, event, s.Candidates)
		if err != nil {
			return false, err
		}
		settled := 0
		for i, c := range s.Candidates {
			if tookEffect(&claims[i]) {
				s.Took, settled = &c.Stamp, i+1
			}
			undecided = undecided || newer(c) && mayBeRunning(&claims[i])
		}
		s.Candidates = s.Candidates[settled:]
	}
	switch {
	case s.Took != nil && s.Took.compare(stamp) > 0:
		return true, nil
	case undecided:
		return false, ErrNoTurn
	}
	s.Candidates = append(s.Candidates, candidate{stamp, event.Digest})
	slices.SortStableFunc(s.Candidates, func(a, b candidate) int { return a.Stamp.compare(b.Stamp) })
	return false, nil
}

func tookEffect(r *Record) bool {
	return r.State == StateDone && !strings.HasPrefix(r.Reason, ReasonOperator+": discard ")
}

// mayBeRunning reports whether the app may be working on a claim, or its holder may be about
// to say that it is done.
func mayBeRunning(r *Record) bool {
	if r.State == StateRunning {
		return r.Reason != ReasonWaiting
	}
	return r.RunsUntil > 0
}

// Reopened reports whether an operator has decided that the attempt's first event is to run.
func (a *Attempt) Reopened() bool { return a.began().Mark&markDecisions != 0 }
