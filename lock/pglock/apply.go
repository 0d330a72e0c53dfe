package pglock

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"oncegate/lock"
	"oncegate/lock/internal/columns"
	"oncegate/lock/internal/recordsort"
)

// rounds bounds how often a change is made again because nobody can say what
// stands: what refused it was gone when it was looked at.
const rounds = 5

var errRestless = fmt.Errorf("what stands changed each time it was looked at: %w", lock.ErrUnavailable)

// A batchWrite is a batch on its way.
type batchWrite struct {
	s       *Store
	batch   []lock.Change
	results []lock.Result
	open    []int // the places that have no result yet, in order of their keys
}

// Apply implements lock.Store.
func (s *Store) Apply(ctx context.Context, batch []lock.Change) ([]lock.Result, error) {
	if len(batch) == 0 {
		return nil, nil
	}
	a := &batchWrite{s: s, batch: batch, results: make([]lock.Result, len(batch)), open: recordsort.Of(batch)}
	for round := 0; round < rounds && len(a.open) > 0; round++ {
		if err := s.write(ctx, "apply", func(c *pgx.Conn) error { return a.round(ctx, c) }); err != nil {
			return nil, err
		}
	}
	for _, i := range a.open {
		a.results[i] = lock.Result{Err: errRestless}
	}
	s.rested.publish(batch, a.results)
	return a.results, nil
}

// round makes the open changes, and then looks at what refused some.
func (a *batchWrite) round(ctx context.Context, c *pgx.Conn) error {
	switch err := a.transact(ctx, c); {
	case err == nil:
		a.open = slices.DeleteFunc(a.open, func(i int) bool { return a.results[i].Standing.Exists() })
	case !noRecord(err):
		return err
	}
	if len(a.open) == 0 {
		return nil
	}
	return a.look(ctx, c)
}

// look finds what stands for the open changes. Those stay open whose expectation holds.
func (a *batchWrite) look(ctx context.Context, c *pgx.Conn) error {
	rows, err := a.s.rows(ctx, c, recordsort.Keys(a.batch, a.open))
	if err != nil {
		return err
	}
	var again []int
	var writes pgx.Batch
	for n, i := range a.open {
		var holds bool
		a.results[i].Standing, holds = rows[n].Against(&a.batch[i])
		if holds {
			again = append(again, i)
		}
		switch r := &rows[n].Record; {
		case r.Version == a.batch[i].Next.Version:
			// An earlier transaction made it, whose caller's time may have been over while
			// it waited for a synchronous standby. Only one that writes waits for that.
			writes.Queue(a.s.sql.confirm, r.Namespace, r.Scope, r.Digest[:], r.Version[:])
		case holds && rows[n].Over:
			writes.Queue(a.s.sql.remove, r.Namespace, r.Scope, r.Digest[:], r.Version[:])
		}
	}
	if writes.Len() > 0 {
		if err := c.SendBatch(ctx, &writes).Close(); err != nil {
			return err
		}
	}
	a.open = again
	return nil
}

// rows returns what lies under each key.
func (s *Store) rows(ctx context.Context, c *pgx.Conn, keys []lock.Key) ([]columns.Row, error) {
	rows := make([]columns.Row, len(keys))
	var b pgx.Batch
	for i := range keys {
		k := &keys[i]
		b.Queue(s.sql.read, k.Namespace, k.Scope, k.Digest[:]).QueryRow(func(row pgx.Row) (err error) {
			if rows[i], err = columns.Scan(row); errors.Is(err, pgx.ErrNoRows) {
				return nil
			}
			return err
		})
	}
	return rows, c.SendBatch(ctx, &b).Close()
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
