package storecheck

import (
	"slices"
	"time"

	"oncegate/lock"
)

// shortagePeriod is how long a shortage is remembered if no further claim is attempted.
const shortagePeriod = time.Minute

// A shortage is the evidence that a store has no room for new claims, although it can still update
// its records, as PostgreSQL can on a full disk. Its fields never change once it is shared.
type shortage struct {
	err error     // why the latest claim failed
	at  time.Time // when it failed
	// updated is true if another record has been written since a claim failed. certain is true if a
	// claim failed after that too, which rules out a single outage.
	updated, certain bool
}

func (s *shortage) recent() bool { return s != nil && time.Since(s.at) < shortagePeriod }

// noteShortage updates s.shortage with the result of a write. failure is nil unless the write
// found the store unavailable or unusable.
func (s *Store) noteShortage(batch []lock.Change, results []lock.Result, failure error) {
	known := s.shortage.Load()
	if failure != nil && slices.ContainsFunc(batch, func(c lock.Change) bool { return c.Seen }) {
		updated := known.recent() && known.updated
		s.shortage.Store(&shortage{err: failure, at: time.Now(), updated: updated, certain: updated})
		return
	}
	if failure != nil || !known.recent() {
		return
	}
	for i := range results {
		switch {
		case !results[i].Applied(batch[i]):
		case batch[i].Seen:
			s.shortage.Store(nil)
			return
		case !known.updated:
			s.shortage.CompareAndSwap(known, &shortage{err: known.err, at: known.at, updated: true})
		}
	}
}
