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

// run writes what gathers, and removes what is past retention, until ctx is
// over.
func (r *Recorder) run(ctx context.Context) {
	tick := time.NewTicker(writeEvery)
	defer tick.Stop()
	writing := failureLog{log: r.o.Log, fails: "evidence can't be written; it is gathered in memory as far as there is room", works: "evidence is written again"}
	purging := failureLog{log: r.o.Log, fails: "evidence past its retention can't be removed", works: "evidence past its retention is removed again"}
	var next time.Time // the first round purges, and so makes the table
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
			writing.reported(err, "dropped", r.Dropped())
		}
		if now := time.Now(); err == nil && !now.Before(next) {
			more, err := r.purge(work, now, purgeMost+written)
			if ctx.Err() == nil {
				purging.reported(err)
			}
			if !more {
				next = now.Add(purgeEvery)
			}
		}
		cancel()
	}
}

// purge removes what is past retention, about most entries, and reports
// whether there is more.
func (r *Recorder) purge(ctx context.Context, now time.Time, most int) (more bool, err error) {
	for removed := 0; removed < most; {
		n, err := r.o.Store.Purge(ctx, r.o.Namespace, now.Add(-r.o.Retention), purgeBatch)
		if err != nil {
			return false, err
		}
		r.purged.Store(time.Now().UnixNano())
		removed += n
		if n < purgeBatch {
			return false, nil
		}
	}
	return true, nil
}

// A failureLog says once that something fails, and once that it works again.
type failureLog struct {
	log          *slog.Logger
	fails, works string
	now          bool
}

func (f *failureLog) reported(err error, more ...any) {
	switch {
	case err != nil && !f.now:
		f.log.Warn(f.fails, "error", err)
	case err == nil && f.now:
		f.log.Info(f.works, more...)
	}
	f.now = err != nil
}

// write writes what has gathered up to now, and says how
// much. What could not be written is written with the next call, and so is what comes
// meanwhile: in a storm that is the same entry, again and again.
func (r *Recorder) write(ctx context.Context) (written int, err error) {
	r.mu.Lock()
	gathered := len(r.dirty)
	r.mu.Unlock()
	room := new([]Entry)
	if gathered >= batch {
		room = entryLists.Get().(*[]Entry)
		defer func() { clear((*room)[:cap(*room)]); entryLists.Put(room) }()
	}
	for left, most := gathered, 2*batch; left > 0; {
		taken, entries := r.take(min(left, most), *room)
		*room = entries
		if len(entries) == 0 {
			return written, nil
		}
		switch err := r.o.Store.Write(ctx, entries); {
		case err == nil:
			written, most = written+len(entries), min(2*most, 2*batch)
		case !errors.Is(err, ErrBadEntry):
			r.giveBack(taken)
			return written, err
		case len(taken) > 1: // halved until the one at fault is alone
			r.giveBack(taken)
			most = len(taken) / 2
			continue
		default:
			r.giveUp(taken[0], err)
		}
		left -= len(entries)
		r.tidy(taken)
	}
	return written, nil
}

// entryLists are megabytes each. Only a rush uses them, so that they are let go after it.
var entryLists = sync.Pool{New: func() any { return new([]Entry) }}

// take takes up to most of what has to be written, and copies it into room as it stands.
func (r *Recorder) take(most int, room []Entry) (taken []*bufferedEntry, entries []Entry) {
	r.mu.Lock()
	n := min(len(r.dirty), most)
	taken = append(taken, r.dirty[:n]...)
	r.dirty = slices.Delete(r.dirty, 0, n)
	entries = slices.Grow(room[:0], n)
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

// giveBack makes a batch that could not be written the next one.
func (r *Recorder) giveBack(taken []*bufferedEntry) {
	r.mu.Lock()
	defer r.mu.Unlock()
	again := make([]*bufferedEntry, 0, len(taken)+len(r.dirty))
	for _, e := range taken {
		if !e.dirty { // else it came again meanwhile, and is on the list
			e.dirty = true
			r.hold(e)
			again = append(again, e)
		}
	}
	r.dirty = append(again, r.dirty...)
}

// giveUp counts an entry that the store will never take as dropped.
func (r *Recorder) giveUp(e *bufferedEntry, err error) {
	r.badEntry.Do(func() {
		r.o.Log.Warn("evidence that the store refuses is dropped; this is said once", "scope", e.Key.Scope, "error", err)
	})
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.groups[e.group] == e {
		delete(r.groups, e.group)
	}
	if !e.dirty { // else it came again meanwhile, and is counted when it is refused again
		r.dropped.Add(int64(e.Count))
	}
}

// tidy lets go of what was written and has been replaced meanwhile.
func (r *Recorder) tidy(written []*bufferedEntry) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range written {
		if !e.dirty && r.groups[e.group] != e {
			r.drop(e)
		}
	}
}

// sweep lets go of what is written and takes in nothing more; where memory is
// half full, of all that is written: what is alike and comes later gets another
// row.
func (r *Recorder) sweep(now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	crowded := r.entries > mostEntries/2 || r.bytes > mostBytes/2
	for g, e := range r.groups {
		if !e.dirty && (crowded || now.Sub(e.First) >= e.group.window()) {
			delete(r.groups, g)
			r.drop(e)
		}
	}
}
