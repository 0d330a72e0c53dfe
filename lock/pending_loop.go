package lock

import (
	"context"
	"errors"
	"slices"
	"time"
)

const (
	firstFlushPause = 50 * time.Millisecond
	maxFlushPause   = 500 * time.Millisecond // see gracePeriod
	// maxFlushBatch limits the number of writes in one round trip.
	maxFlushBatch = 256
)

// flush retries the writes that have not reached the store, with backoff, until none remain.
func (o *pendingWrites) flush() {
	pause := firstFlushPause
	for {
		timer := time.NewTimer(pause)
		select {
		case <-timer.C:
		case <-o.g.contact.recovered: // the store is responding again
			o.doneFirst()
		case <-o.ctx.Done():
			timer.Stop()
			return
		}
		timer.Stop()
		if o.round() == 0 {
			pause = min(pause*2, maxFlushPause)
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

// round sends each unsaved write to the store and returns how many it completed. It stops at
// the first failed round trip. The next round then uses smaller batches and starts with
// other writes, so that one rejected write cannot block the rest.
func (o *pendingWrites) round() (flushed int) {
	tried, renews := make(map[*pendingWrite]bool), true
	for batch := o.untried(tried); len(batch) > 0; batch = o.untried(tried) {
		ctx, cancel := o.g.backgroundContext(o.ctx)
		left, err := o.g.flush(ctx, batch)
		cancel()
		o.reportFenced(batch)
		o.remove(batch, left)
		flushed += len(batch) - len(left)
		if err != nil {
			if len(left) == 1 && isRejection(err) && left[0].shrink() {
				o.g.reportBodyDropped(&left[0].key)
			}
			o.postpone(left)
			o.renew()
			return flushed
		}
		o.batchSize = min(o.batchSize*2, maxFlushBatch)
		if o.batchSize < maxFlushBatch && renews {
			// Batches are small after an outage, so saving all outcomes takes a while. Renew
			// the remaining leases, so that no other replica takes those claims over. Stop
			// renewing after a failure: a renewal includes the request, and an oversized one
			// would delay every batch.
			renews = o.renew()
		}
		select {
		case <-o.g.contact.recovered:
			o.doneFirst()
		default:
		}
	}
	return flushed
}

// untried returns the next batch of writes that are not in tried, with distinct keys, and
// adds them to tried.
func (o *pendingWrites) untried(tried map[*pendingWrite]bool) (batch []*pendingWrite) {
	o.mu.Lock()
	defer o.mu.Unlock()
	inBatch := make(map[Key]bool)
	for _, d := range o.writes {
		if len(batch) == o.batchSize {
			break
		}
		if !tried[d] && !inBatch[d.key] {
			batch = append(batch, d)
			tried[d], inBatch[d.key] = true, true
		}
	}
	return batch
}

// doneFirst moves writes that mark an event done to the front when the store recovers. If
// such a write is late, another replica may run the event again. Writes that keep failing
// while others succeed are not moved, so that they cannot block the rest.
func (o *pendingWrites) doneFirst() {
	o.mu.Lock()
	defer o.mu.Unlock()
	slices.SortStableFunc(o.writes, func(a, b *pendingWrite) int { return a.rank() - b.rank() })
}

// reportFenced reports EventFenced once for each write whose attempt has lost its claim.
func (o *pendingWrites) reportFenced(batch []*pendingWrite) {
	for _, d := range batch {
		if d.fenced && !d.reported {
			d.reported = true
			o.g.observe(Event{Kind: EventFenced, Scope: d.key.Scope})
		}
	}
}

// isRejection reports whether the store rejected this particular write. It returns false if
// the store is unreachable, read-only or full, since a retry may then succeed.
func isRejection(err error) bool {
	return !errors.Is(err, ErrUnavailable) && !errors.Is(err, ErrUnusable) && !errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, context.Canceled)
}

// batches splits the unsaved writes into batches of limited size with distinct keys.
func (o *pendingWrites) batches(limit int) (batches [][]*pendingWrite) {
	o.mu.Lock()
	defer o.mu.Unlock()
	var batch []*pendingWrite
	inBatch := make(map[Key]bool)
	for _, d := range o.writes {
		if len(batch) == limit || inBatch[d.key] {
			batches, batch = append(batches, batch), nil
			clear(inBatch)
		}
		batch = append(batch, d)
		inBatch[d.key] = true
	}
	return append(batches, batch)
}

// renew renews the leases of claims whose outcome is not saved yet, and reports whether it
// succeeded.
func (o *pendingWrites) renew() bool {
	for _, batch := range o.batches(maxFlushBatch) {
		ctx, cancel := o.g.backgroundContext(o.ctx)
		err := o.g.renewPending(ctx, batch)
		cancel()
		if err != nil {
			return false // the store call has already reported the error
		}
	}
	return true
}

// postpone moves failed writes to the back of the list and halves the batch size.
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
	o.batchSize = max(1, o.batchSize/2)
}
