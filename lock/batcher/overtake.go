package batcher

import (
	"context"
	"time"
)

// maxOvertaking is the number of write round trips that may run in parallel with the
// leader's.
const maxOvertaking = 2

// mayOvertake records a new call and reports whether it should run in parallel with the
// leader's round trip. When most calls find the queue idle, waiting adds latency and rarely
// saves a commit. Under more load, batching is faster. The caller must hold l.mu.
func (l *batchQueue[Q, A]) mayOvertake() bool {
	l.idleShare -= l.idleShare / averageWindow
	if l.leader == nil {
		l.idleShare += 1.0 / averageWindow
		return false
	}
	return l.overtakers > 0 && l.idleShare > 0.5 && len(l.waiting) == 0
}

// overtake runs a parallel round trip. It unlocks l.mu for the duration.
func (l *batchQueue[Q, A]) overtake(requested []Q, until time.Time) (r reply[A]) {
	l.overtakers--
	l.mu.Unlock()
	defer func() { l.mu.Lock(); l.overtakers++ }()
	ctx, cancel := context.WithDeadline(context.Background(), until)
	defer cancel()
	r.results, r.err = l.send(ctx, requested)
	return r
}
