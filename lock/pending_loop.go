package lock

import (
	"context"
	"errors"
	"slices"
	"time"
)

const (
	firstFlushPause = 50 * time.Millisecond
	mostFlushPause  = 500 * time.Millisecond // see graceOf
	// mostFlushed bounds the writes of one round trip.
	mostFlushed = 256
)

// flush writes until nothing is pending.
func (o *pendingWrites) flush() {
	pause := firstFlushPause
	for {
		timer := time.NewTimer(pause)
		select {
		case <-timer.C:
		case <-o.g.contact.back: // somebody else in this process had an answer
			o.proofsFirst()
		case <-o.ctx.Done():
			timer.Stop()
			return
		}
		timer.Stop()
		if o.round() == 0 {
			pause = min(pause*2, mostFlushPause)
		} else {
			pause = firstFlushPause
		}
		o.mu.Lock()
		if len(o.writes) == 0 {
			o.flushing = false
			o.mu.Unlock()
			return
		}
		o.mu.Unlock()
	}
}

// round tries to flush all that is pending, and says how much it wrote. It ends with
// the first round trip that fails: then the next round's round trips are smaller and begin
// with other writes, so that one that the store will not take keeps none from
// being written.
func (o *pendingWrites) round() (flushed int) {
	tried, renews := make(map[*pendingWrite]bool), true
	for batch := o.untried(tried); len(batch) > 0; batch = o.untried(tried) {
		ctx, cancel := o.g.unhurried(o.ctx)
		left, err := o.g.flush(ctx, batch)
		cancel()
		o.reportFenced(batch)
		o.remove(batch, left)
		flushed += len(batch) - len(left)
		if err != nil {
			if len(left) == 1 && refused(err) && left[0].lighten() {
				o.g.lightened(&left[0].key)
			}
			o.postpone(left)
			o.renew()
			return flushed
		}
		o.most = min(o.most*2, mostFlushed)
		if o.most < mostFlushed && renews {
			// After an outage the rest would wait for round trips to grow, beyond their grace. But a
			// renewal has its request with it, and one that is too much must not be in their way again.
			renews = o.renew()
		}
		select {
		case <-o.g.contact.back:
			o.proofsFirst()
		default:
		}
	}
	return flushed
}

// untried returns what one round trip of the round takes next: each key once, and nothing
// that was tried.
func (o *pendingWrites) untried(tried map[*pendingWrite]bool) (batch []*pendingWrite) {
	o.mu.Lock()
	defer o.mu.Unlock()
	inBatch := make(map[Key]bool)
	for _, d := range o.writes {
		if len(batch) == o.most {
			break
		}
		if !tried[d] && !inBatch[d.key] {
			batch = append(batch, d)
			tried[d], inBatch[d.key] = true, true
		}
	}
	return batch
}

// proofsFirst puts what says that an event is done before all else, when the store
// answers again: each that comes after its grace is over may mean a second run. What
// the store would not take while it took others keeps its place, so that it does
// not stand in the way of the rest.
func (o *pendingWrites) proofsFirst() {
	o.mu.Lock()
	defer o.mu.Unlock()
	slices.SortStableFunc(o.writes, func(a, b *pendingWrite) int { return a.rank() - b.rank() })
}

// reportFenced tells of the writes that were found to be of an attempt that is fenced.
func (o *pendingWrites) reportFenced(batch []*pendingWrite) {
	for _, d := range batch {
		if d.fenced && !d.reported {
			d.reported = true
			o.g.observe(Event{Kind: EventFenced, Scope: d.key.Scope})
		}
	}
}

// refused reports whether the store answered that it will not take this very write.
// One that takes none, for it is read-only or full for a moment, is waited for.
func refused(err error) bool {
	return !errors.Is(err, ErrUnavailable) && !errors.Is(err, ErrUnfit) && !errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, context.Canceled)
}

// batches cuts what is pending into round trips of at most so many, each key once in a
// round trip.
func (o *pendingWrites) batches(most int) (batches [][]*pendingWrite) {
	o.mu.Lock()
	defer o.mu.Unlock()
	var batch []*pendingWrite
	inBatch := make(map[Key]bool)
	for _, d := range o.writes {
		if len(batch) == most || inBatch[d.key] {
			batches, batch = append(batches, batch), nil
			clear(inBatch)
		}
		batch = append(batch, d)
		inBatch[d.key] = true
	}
	return append(batches, batch)
}

// renew renews the claims whose end is pending, and reports whether the store let it.
func (o *pendingWrites) renew() bool {
	for _, batch := range o.batches(mostFlushed) {
		ctx, cancel := o.g.unhurried(o.ctx)
		err := o.g.renewPending(ctx, batch)
		cancel()
		if err != nil {
			return false // which was reported
		}
	}
	return true
}

// postpone puts writes that failed behind the others.
func (o *pendingWrites) postpone(failed []*pendingWrite) {
	last := make(map[*pendingWrite]bool, len(failed))
	for _, d := range failed {
		last[d] = true
	}
	written := o.g.contact.writes()
	o.mu.Lock()
	if len(failed) == 1 {
		failed[0].stuck = failed[0].stuck || failed[0].failed && written > failed[0].written
		failed[0].failed, failed[0].written = true, written
	}
	first := make([]*pendingWrite, 0, len(o.writes))
	for _, d := range o.writes {
		if !last[d] {
			first = append(first, d)
		}
	}
	o.writes = append(first, failed...)
	o.mu.Unlock()
	o.most = max(1, o.most/2)
}
