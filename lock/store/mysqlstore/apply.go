package mysqlstore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"

	"oncegate/lock"
	"oncegate/lock/store/internal/sqlstore"
	"oncegate/lock/store/storekit"
)

// maxRounds limits how often a write is tried after conflicts with concurrent writers.
const maxRounds = 8

// A small batch is inserted without reading first. For duplicates, sending more rows or bytes would
// cost more than the round trip that new events save. An event with a secondary key has two rows.
const (
	smallBatchRows  = 2
	smallBatchBytes = 16 << 10
)

var errContended = fmt.Errorf("gave up after repeated conflicts with concurrent writers: %w", lock.ErrUnavailable)

// Apply implements lock.Store. It splits a batch that is too large for one statement.
func (s *Store) Apply(ctx context.Context, batch []lock.Change) ([]lock.Result, error) {
	results, err := s.apply(ctx, batch)
	if len(batch) < 2 || !errors.Is(err, lock.ErrTooLarge) {
		return results, err
	}
	half := len(batch) / 2
	if results, err = s.Apply(ctx, batch[:half]); err != nil {
		return nil, err
	}
	rest, err := s.Apply(ctx, batch[half:])
	if err != nil {
		return nil, err
	}
	return append(results, rest...), nil
}

// apply writes the batch with one statement if it can, and otherwise in a transaction.
func (s *Store) apply(ctx context.Context, batch []lock.Change) ([]lock.Result, error) {
	if len(batch) == 0 {
		return nil, nil
	}
	w := &batchWrite{s: s, batch: batch, results: make([]lock.Result, len(batch)), pending: storekit.SortedIndexes(batch)}
	err := s.write(ctx, "apply", func() error {
		if !s.stalled.Load() {
			done, err := w.withoutTransaction(ctx)
			if done || err != nil && !isConflict(err) {
				return err
			}
		}
		return retryConflicts(func() error { return w.inTransaction(ctx) })
	})
	if err != nil {
		return nil, err
	}
	return w.results, nil
}

// retryConflicts repeats f while it conflicts with other writers. f must fail once its
// context ends.
//
// Deadlocks do not count toward maxRounds. Galera reports one each time another node writes
// a row of the transaction, so a healthy cluster can report any number of them. Lock wait
// timeouts must count, because a node without quorum reports one immediately.
func retryConflicts(f func() error) error {
	for rounds := 0; rounds < maxRounds; {
		err := f()
		if !isConflict(err) {
			return err
		}
		if errorNumber(err) != deadlock {
			rounds++
		}
	}
	return errContended
}

// A batchWrite tracks the progress of one batch. It sends each statement separately, because
// multi-statement queries are not linearizable on a Galera cluster.
type batchWrite struct {
	s       *Store
	batch   []lock.Change
	results []lock.Result
	pending []int // indexes of the changes whose result is not final, sorted by key
}

// A plan contains the writes for the changes whose expected version matches.
type plan struct {
	matched           []int // indexes of the changes, sorted by key
	created, replaced []rowWrite
}

// compare checks the pending changes against the stored rows. It sets their results to what they
// are once the plan has been written.
func (w *batchWrite) compare(stored map[lock.Key]sqlstore.Row) (p plan) {
	for _, i := range w.pending {
		c := &w.batch[i]
		row, exists := stored[c.Next.Key]
		current, matches := row.Against(c)
		if !matches {
			w.results[i].Current = current
			continue
		}
		p.matched = append(p.matched, i)
		write := rowWrite{change: c, old: row.Record.Version}
		if exists {
			write.at = storekit.MomentsOf(c, row.At, row.Record.Clock.Microseconds())
			p.replaced = append(p.replaced, write)
		} else {
			write.at = storekit.MomentsOf(c, row.At, insertTime)
			p.created = append(p.created, write)
		}
		w.results[i].Current = write.at.Applied(c)
	}
	return p
}

// read compares the pending changes with their rows. It locks the rows even outside a transaction,
// so that it waits for commits in progress, and so that no proxy sends it to a replica.
func (w *batchWrite) read(ctx context.Context, from querier) (plan, error) {
	stored, err := readRows(ctx, from, storekit.KeysAt(w.batch, w.pending), ` FOR UPDATE`)
	if err != nil {
		return plan{}, err
	}
	return w.compare(stored), nil
}

// withoutTransaction tries to finish the batch with one statement that writes either all of its
// rows or none: an INSERT, or an UPDATE of one row. An UPDATE of several rows could change only some,
// and would not report which.
func (w *batchWrite) withoutTransaction(ctx context.Context) (done bool, err error) {
	onlyCreates := !slices.ContainsFunc(w.batch, func(c lock.Change) bool { return c.Expect != lock.None })
	if !onlyCreates && len(w.batch) > 1 {
		return false, nil
	}
	if onlyCreates && isSmall(w.batch) {
		done, err := w.autocommit(ctx, w.compare(nil))
		if errorNumber(err) != duplicateKey {
			return done, err
		}
	}
	p, err := w.read(ctx, w.s.db)
	if err != nil {
		return false, err
	}
	w.pending = p.matched
	return w.autocommit(ctx, p)
}

func isSmall(batch []lock.Change) bool {
	bytes := 0
	for i := range batch {
		bytes += batch[i].Size()
	}
	return len(batch) <= smallBatchRows && bytes <= smallBatchBytes
}

// autocommit writes p if that takes at most one statement, and no row has changed since it was read.
func (w *batchWrite) autocommit(ctx context.Context, p plan) (done bool, err error) {
	switch {
	case len(p.replaced) == 0:
		err = w.s.create(ctx, w.s.db, p.created)
		done = err == nil
	case len(p.matched) == 1:
		done, err = w.s.replaceIfUnchanged(ctx, p.replaced[0])
	}
	if err != nil && ctx.Err() != nil {
		w.s.stalled.Store(true)
	}
	return done, err
}

// inTransaction locks the pending rows and writes the changes whose expected version matches.
// A missing row cannot be locked. If another writer creates it first, the INSERT fails with a
// duplicate key.
func (w *batchWrite) inTransaction(ctx context.Context) error {
	var p plan
	err := w.s.transact(ctx, func(tx *sql.Conn) (err error) {
		if p, err = w.read(ctx, tx); err != nil {
			return err
		}
		if err := w.s.create(ctx, tx, p.created); err != nil {
			return err
		}
		return w.s.replaceLocked(ctx, tx, p.replaced)
	})
	wroteInTime := err == nil && len(p.matched) > 0 && ctx.Err() == nil
	if wroteInTime {
		w.s.stalled.Store(false)
	}
	return err
}
