package lock

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"oncegate/internal/sleep"
)

// A Stamp orders the events of one object. It is a timestamp or sequence number with nine
// decimal places.
type Stamp struct {
	Whole int64 `json:"whole"`
	Nanos int   `json:"nanos,omitempty"`
}

func (s Stamp) compare(other Stamp) int {
	return cmp.Or(cmp.Compare(s.Whole, other.Whole), cmp.Compare(s.Nanos, other.Nanos))
}

// Older reports whether a newer event for the same object has already taken effect,
// according to the ordering record under k. If not, it adds the attempt's single event to
// that record.
//
// Call it between Await and Start. It returns the same errors as Await, including
// ErrObjectLocked if a newer event is still running after wait.
func (a *Attempt) Older(k Key, stamp Stamp, wait time.Duration) (older bool, err error) {
	event := a.req.Items[0].Key
	for until := time.Now().Add(wait); ; {
		ctx, cancel := a.seriesContext()
		err = a.g.updateSeries(ctx, k, a.req.Policy.Retention, a.req.Due != nil, func(s *series) (write bool, err error) {
			older, err = a.g.compare(ctx, s, event, stamp)
			return !older, err
		})
		cancel()
		if !errors.Is(err, ErrObjectLocked) || !time.Now().Before(until) {
			return older, err
		}
		if err := a.markWaiting(); err != nil {
			return false, err
		}
		if !sleep.For(a.g.shutdown, lockPoll) {
			return false, ErrClosing
		}
	}
}

// compare reports whether event is older than one that has taken effect. If not, it adds
// event to s.Candidates, the object's recent events. It reads those events' claims only if
// one of them is newer or the list needs pruning.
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
				s.NewestDone, settled = &c.Stamp, i+1
			}
			undecided = undecided || newer(c) && mayBeRunning(&claims[i])
		}
		s.Candidates = s.Candidates[settled:]
	}
	switch {
	case s.NewestDone != nil && s.NewestDone.compare(stamp) > 0:
		return true, nil
	case undecided:
		return false, ErrObjectLocked
	}
	s.Candidates = append(s.Candidates, candidate{stamp, event.Digest})
	slices.SortStableFunc(s.Candidates, func(a, b candidate) int { return a.Stamp.compare(b.Stamp) })
	return false, nil
}

func tookEffect(r *Record) bool {
	return r.State == StateDone && !strings.HasPrefix(r.Reason, ReasonOperator+": discard ")
}

// mayBeRunning reports whether the app may be working on r, or its holder may still report a
// success.
func mayBeRunning(r *Record) bool {
	if r.State == StateRunning {
		return r.Reason != ReasonWaiting
	}
	return r.RunsUntil > 0
}

// Reopened reports whether an operator has allowed the attempt's first event to run again.
func (a *Attempt) Reopened() bool { return a.firstRecord().Mark&markDecisions != 0 }
