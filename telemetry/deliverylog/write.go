package deliverylog

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"oncegate/lock"
)

// run writes buffered entries and purges expired ones until ctx is done.
func (r *Recorder) run(ctx context.Context) {
	tick := time.NewTicker(writeEvery)
	defer tick.Stop()
	writing := failureLog{log: r.o.Log, fails: "cannot write the delivery log; buffering entries in memory", works: "delivery log writes have recovered"}
	purging := failureLog{log: r.o.Log, fails: "cannot purge expired delivery log entries", works: "delivery log purging has recovered"}
	var next time.Time // purge in the first round, which also creates the tables
	for {
		select {
		case <-tick.C:
		case <-r.full:
			tick.Reset(writeEvery)
		case <-ctx.Done():
			return
		}
		work, cancel := context.WithTimeout(ctx, writeTime)
		written, err := r.write(work)
		r.sweep(time.Now())
		if ctx.Err() == nil {
			writing.report(err, "dropped", r.Dropped())
		}
		if now := time.Now(); err == nil && !now.Before(next) {
			more, err := r.purge(work, now, maxPurge+written)
			if ctx.Err() == nil {
				purging.report(err)
			}
			if !more {
				next = now.Add(purgeEvery)
			}
		}
		cancel()
	}
}

// purge deletes up to about limit expired entries and reports whether more may remain.
func (r *Recorder) purge(ctx context.Context, now time.Time, limit int) (more bool, err error) {
	for removed := 0; removed < limit; {
		n, err := r.o.Store.Purge(ctx, r.o.Namespace, now.Add(-r.o.Retention), purgeBatch)
		if err != nil {
			return false, err
		}
		removed += n
		if n < purgeBatch {
			return false, nil
		}
	}
	return true, nil
}

// A failureLog logs once when an operation starts to fail, and once when it recovers.
type failureLog struct {
	log          *slog.Logger
	fails, works string
	failing      bool
}

func (f *failureLog) report(err error, more ...any) {
	switch {
	case err != nil && !f.failing:
		f.log.Warn(f.fails, "error", err)
	case err == nil && f.failing:
		f.log.Info(f.works, more...)
	}
	f.failing = err != nil
}

// write saves the entries that have unwritten changes when it is called, and returns the
// number saved. Changes that arrive meanwhile wait for the next call, because a flood of
// duplicates could otherwise keep write running forever. An entry whose data the database
// rejects is dropped. After any other error, the entries stay buffered.
func (r *Recorder) write(ctx context.Context) (written int, err error) {
	r.mu.Lock()
	gathered := len(r.dirty)
	r.mu.Unlock()
	buf := new([]Entry)
	if gathered >= batch {
		buf = entryLists.Get().(*[]Entry)
		defer func() { clear((*buf)[:cap(*buf)]); entryLists.Put(buf) }()
	}
	for left, limit := gathered, 2*batch; left > 0; {
		taken, entries := r.take(min(left, limit), *buf)
		*buf = entries
		if len(entries) == 0 {
			return written, nil
		}
		switch err := r.o.Store.Write(ctx, entries); {
		case err == nil:
			written, limit = written+len(entries), min(2*limit, 2*batch)
		case !errors.Is(err, ErrBadEntry):
			r.requeue(taken)
			return written, err
		case len(taken) > 1: // halve the batch until the bad entry is isolated
			r.requeue(taken)
			limit = len(taken) / 2
			continue
		default:
			r.giveUp(taken[0], err)
		}
		left -= len(entries)
		r.releaseWritten(taken)
	}
	return written, nil
}

// entryLists pools the slices that write passes to the store, which can occupy several
// megabytes. Only large writes use the pool, so its memory is freed when the load drops.
var entryLists = sync.Pool{New: func() any { return new([]Entry) }}

// take removes up to limit entries from the queue of unwritten entries. It returns the
// entries themselves, and copies in buf that can be used without holding r.mu.
func (r *Recorder) take(limit int, buf []Entry) (taken []*bufferedEntry, entries []Entry) {
	r.mu.Lock()
	n := min(len(r.dirty), limit)
	taken = append(taken, r.dirty[:n]...)
	r.dirty = slices.Delete(r.dirty, 0, n)
	entries = slices.Grow(buf[:0], n)
	for _, e := range taken {
		e.dirty = false
		entries = append(entries, e.Entry)
	}
	r.mu.Unlock()
	for i := range entries {
		e := &entries[i]
		e.Key = lock.KeyOf(e.Key.Namespace, e.Key.Scope, e.Text)
	}
	return taken, entries
}

// requeue puts entries whose write failed back at the front of the queue of unwritten
// entries.
func (r *Recorder) requeue(taken []*bufferedEntry) {
	r.mu.Lock()
	defer r.mu.Unlock()
	again := make([]*bufferedEntry, 0, len(taken)+len(r.dirty))
	for _, e := range taken {
		if !e.dirty { // an entry that changed during the write is already on the list
			e.dirty = true
			r.hold(e)
			again = append(again, e)
		}
	}
	r.dirty = append(again, r.dirty...)
}

// giveUp drops an entry that the store has rejected.
func (r *Recorder) giveUp(e *bufferedEntry, err error) {
	r.badEntry.Do(func() {
		r.o.Log.Warn("dropped a delivery log entry that the database rejected; further drops are only counted", "scope", e.Key.Scope, "error", err)
	})
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.groups[e.group] == e {
		delete(r.groups, e.group)
	}
	if !e.dirty { // an entry that changed during the write is counted when it is rejected again
		r.dropped.Add(int64(e.Count))
	}
}

// releaseWritten frees written entries that no further delivery can be merged into.
func (r *Recorder) releaseWritten(written []*bufferedEntry) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range written {
		if !e.dirty && r.groups[e.group] != e {
			r.drop(e)
		}
	}
}

// sweep frees entries that have been written and are too old for further deliveries to be
// merged into them. If the buffer is more than half full, it frees all written entries, and
// later duplicates start new rows.
func (r *Recorder) sweep(now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	crowded := r.entries > maxEntries/2 || r.bytes > maxBytes/2
	for g, e := range r.groups {
		evictable := crowded || now.Sub(e.First) >= window
		if !e.dirty && evictable {
			delete(r.groups, g)
			r.drop(e)
		}
	}
}
