package pgstore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"oncegate/lock"
	"oncegate/lock/store/internal/sqlstore"
	"oncegate/lock/store/storekit"
)

// maxRounds limits how often Apply tries to write a change. Another try is needed if the
// row that made the write fail has expired, or has changed by the time it is read.
const maxRounds = 6

var errContended = fmt.Errorf("gave up after repeated conflicts with concurrent writers: %w", lock.ErrUnavailable)

// A batchWrite tracks the progress of one batch.
type batchWrite struct {
	s       *Store
	batch   []lock.Change
	results []lock.Result
	pending []int // indexes of the changes that have no result yet, sorted by key
}

// Apply implements lock.Store.
func (s *Store) Apply(ctx context.Context, batch []lock.Change) ([]lock.Result, error) {
	if len(batch) == 0 {
		return nil, nil
	}
	w := &batchWrite{s: s, batch: batch, results: make([]lock.Result, len(batch)), pending: storekit.SortedIndexes(batch)}
	for round := 0; round < maxRounds && len(w.pending) > 0; round++ {
		if err := s.write(ctx, "apply", func(c *pgx.Conn) error { return w.round(ctx, c, round == 0) }); err != nil {
			return nil, err
		}
	}
	for _, i := range w.pending {
		w.results[i] = lock.Result{Err: errContended}
	}
	return w.results, nil
}

// round writes the pending changes, then reads the current row for each rejected change.
func (w *batchWrite) round(ctx context.Context, c *pgx.Conn, first bool) error {
	var writes pgx.Batch
	var rejected []int
	for _, i := range w.pending {
		statement, args := w.s.sql.forChange(&w.batch[i], first)
		writes.Queue(statement, args...).QueryRow(func(row pgx.Row) error {
			var first, last, written time.Time
			err := row.Scan(&first, &last, &written)
			if errors.Is(err, pgx.ErrNoRows) {
				rejected = append(rejected, i)
				return nil
			}
			at := storekit.Moments{First: first.UnixMicro(), Last: last.UnixMicro(), Written: written.UnixMicro()}
			w.results[i].Current = at.Applied(&w.batch[i])
			return err
		})
	}
	// The statements of a pgx.Batch share one round trip and one transaction.
	if err := w.s.send(ctx, c, &writes); err != nil {
		return err
	}
	w.pending = rejected
	if len(rejected) == 0 {
		return nil
	}
	return w.readConflicts(ctx, c)
}

// readConflicts reads the stored row for each change that was not applied. If the row has
// the version that the change expects, the change stays in w.pending to be tried again.
// Otherwise the row is the change's result.
func (w *batchWrite) readConflicts(ctx context.Context, c *pgx.Conn) error {
	rows, err := w.s.rows(ctx, c, storekit.KeysAt(w.batch, w.pending))
	if err != nil {
		return err
	}
	var again []int
	var confirmations pgx.Batch
	for n, i := range w.pending {
		r, matches := rows[n].Against(&w.batch[i])
		w.results[i].Current = r
		if matches {
			again = append(again, i)
		}
		// An earlier call may have timed out while its write waited for a synchronous standby.
		// That matters if it applied this change, or stored an event that the caller is about
		// to acknowledge. Rewrite the row, because only a write waits for the standby. Do so
		// even if another writer has changed the row since it was read.
		resent := r.Version == w.batch[i].Next.Version
		onlyCopy := w.batch[i].Expect == lock.None && r.Acknowledged()
		if resent || onlyCopy {
			confirmations.Queue(w.s.sql.confirm, r.Namespace, r.Scope, r.Digest[:])
		}
	}
	if confirmations.Len() > 0 {
		if err := w.s.send(ctx, c, &confirmations); err != nil {
			return err
		}
	}
	w.pending = again
	return nil
}

// rows returns the row for each key, or a zero Row if there is none.
func (s *Store) rows(ctx context.Context, c *pgx.Conn, keys []lock.Key) ([]sqlstore.Row, error) {
	rows := make([]sqlstore.Row, len(keys))
	var b pgx.Batch
	for i := range keys {
		k := &keys[i]
		b.Queue(s.sql.read, k.Namespace, k.Scope, k.Digest[:]).Query(func(result pgx.Rows) (err error) {
			if rows[i], err = pgx.CollectOneRow(result, scan); errors.Is(err, pgx.ErrNoRows) {
				return nil
			}
			return err
		})
	}
	return rows, s.send(ctx, c, &b)
}

// Read implements lock.Store.
func (s *Store) Read(ctx context.Context, keys []lock.Key) ([]lock.Record, error) {
	if len(keys) == 0 {
		return nil, nil
	}
	records := make([]lock.Record, len(keys))
	err := s.read(ctx, "read", func(c *pgx.Conn) error {
		rows, err := s.rows(ctx, c, keys)
		for i := range rows {
			records[i] = rows[i].Read()
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return records, nil
}
