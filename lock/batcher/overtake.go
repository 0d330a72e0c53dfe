package batcher

import (
	"context"
	"time"
)

// maxOvertaking is the number of writes that may be sent to the store while a batch is in
// progress.
const maxOvertaking = 2

// mayOvertake reports whether a new call should go to the store now, in parallel with the
// batch in progress. That is allowed only under light load, when waiting for the next batch
// would add latency and rarely save a commit. mayOvertake also updates the load estimate,
// l.idleShare. The caller must hold l.mu.
func (l *batchQueue[Q, A]) mayOvertake() bool {
	l.idleShare -= l.idleShare / averageWindow
	if l.leader == nil {
		l.idleShare += 1.0 / averageWindow
		return false
	}
	return l.overtakers > 0 && l.idleShare > 0.5 && len(l.waiting) == 0
}

// overtake sends the requested items to the store now, without waiting for the batch in
// progress. The caller must hold l.mu, which is unlocked during the store call.
func (l *batchQueue[Q, A]) overtake(requested []Q, until time.Time) (r reply[A]) {
	l.overtakers--
	l.mu.Unlock()
	defer func() { l.mu.Lock(); l.overtakers++ }()
	ctx, cancel := context.WithDeadline(context.Background(), until)
	defer cancel()
	r.results, r.err = l.send(ctx, requested)
	return r
}
