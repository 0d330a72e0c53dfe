package batcher

import (
	"context"
	"time"
)

// maxOvertaking is how many round trips of writes may be under way beside the leader's.
const maxOvertaking = 2

// mayOvertake notes that a call has come, and reports whether it is to make a round trip of its
// own beside the leader's. While most calls find the queue idle it would share none, so waiting
// would only add the rest of another's time to its own. Under more load than that, further round
// trips cost the store more than they save. The caller holds mu.
func (l *batchQueue[Q, A]) mayOvertake() bool {
	l.idleShare -= l.idleShare / memory
	if l.leader == nil {
		l.idleShare += 1.0 / memory
		return false
	}
	return l.overtakers > 0 && l.idleShare > 0.5 && len(l.waiting) == 0
}

// overtake makes that round trip, for which it lets go of mu.
func (l *batchQueue[Q, A]) overtake(requested []Q, until time.Time) (r reply[A]) {
	l.overtakers--
	l.mu.Unlock()
	defer func() { l.mu.Lock(); l.overtakers++ }()
	ctx, cancel := context.WithDeadline(context.Background(), until)
	defer cancel()
	r.answers, r.err = l.send(ctx, requested)
	return r
}
