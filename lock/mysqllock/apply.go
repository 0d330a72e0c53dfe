package mysqllock

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"

	"oncegate/lock"
	"oncegate/lock/internal/columns"
	"oncegate/lock/internal/recordsort"
	"oncegate/lock/internal/timestamps"
)

// rounds bounds how often the changes of a batch are made again because others
// were at work on the same rows at the same time.
const rounds = 8

var errRestless = fmt.Errorf("others changed the same records each time: %w", lock.ErrUnavailable)

// Apply implements lock.Store. A batch that is too large for one statement is cut.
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

func (s *Store) apply(ctx context.Context, batch []lock.Change) ([]lock.Result, error) {
	if len(batch) == 0 {
		return nil, nil
	}
	a := &batchWrite{s: s, batch: batch, results: make([]lock.Result, len(batch)), open: recordsort.Of(batch)}
	for round := 0; len(a.open) > 0; round++ {
		if round == rounds {
			for _, i := range a.open {
				a.results[i] = lock.Result{Err: errRestless}
			}
			break
		}
		if err := a.round(ctx, round); err != nil {
			return nil, err
		}
	}
	return a.results, nil
}

// A batchWrite is a batch on its way.
type batchWrite struct {
	s       *Store
	batch   []lock.Change
	results []lock.Result
	open    []int // the places that have no result yet, in order of their keys
}

// round makes the open changes, and then looks at what refused some.
func (a *batchWrite) round(ctx context.Context, round int) error {
	refused := a.open
	err := a.s.write(ctx, "apply", func() (err error) {
		refused, err = a.write(ctx, round)
		if raced(err) {
			refused, err = a.open, nil // nothing was changed
		}
		return err
	})
	if err != nil || len(refused) == 0 {
		a.open = nil
		return err
	}
	var stand []columns.Row
	err = a.s.write(ctx, "apply", func() (err error) {
		stand, err = a.s.rows(ctx, recordsort.Keys(a.batch, refused))
		return err
	})
	if err != nil {
		return err
	}
	a.open = nil
	for n, i := range refused {
		var holds bool
		a.results[i].Standing, holds = stand[n].Against(&a.batch[i])
		if holds {
			a.open = append(a.open, i)
		}
	}
	return nil
}

// write hopes in the first round that every expectation holds, which takes one statement.
func (a *batchWrite) write(ctx context.Context, round int) (refused []int, err error) {
	begins := !slices.ContainsFunc(a.open, func(i int) bool { return a.batch[i].Expect != lock.None })
	turns := slices.ContainsFunc(a.open, func(i int) bool { return a.batch[i].Next.Role == lock.RoleTurn }) // whose rows stay
	switch {
	case round == 0 && (!begins || turns) && a.s.learned.returning.Load():
		return a.upsertAll(ctx)
	case round == 0 && begins:
		return a.insertAll(ctx)
	}
	return a.change(ctx)
}

// insertAll makes a batch of nothing but begins, all of keys that are new.
func (a *batchWrite) insertAll(ctx context.Context) (refused []int, err error) {
	q := a.newStatement()
	for _, i := range a.open {
		c := &a.batch[i]
		a.results[i].Standing = q.row("INSERT", c, timestamps.Moments{}, 0).Applied(c)
	}
	return nil, a.s.exec(ctx, a.s.db, q)
}

func (a *batchWrite) newStatement() *statement {
	q := new(statement)
	q.Grow(1536 + 768*len(a.open))
	return q
}

// change makes those changes whose expectation holds, in one transaction, and returns the
// others. Each statement is sent by itself: with several in one text, a Galera cluster's
// histories are not linearizable.
func (a *batchWrite) change(ctx context.Context) (refused []int, err error) {
	err = a.s.transact(ctx, func(tx *sql.Tx) error {
		stand, at, err := a.lock(ctx, tx)
		if err != nil {
			return err
		}
		inserts, replaces := a.newStatement(), a.newStatement()
		for _, i := range a.open {
			c := &a.batch[i]
			switch old, there := stand[c.Next.Key]; {
			case !old.admits(c):
				refused = append(refused, i)
			case there:
				a.results[i].Standing = replaces.row("REPLACE", c, old.at, at).Applied(c)
			default:
				a.results[i].Standing = inserts.row("INSERT", c, old.at, at).Applied(c)
			}
		}
		if err := a.s.exec(ctx, tx, inserts); err != nil {
			return err
		}
		return a.s.exec(ctx, tx, replaces)
	})
	return refused, err
}

// A lockedRow is locked by the transaction that looked at it. The zero value is no row.
type lockedRow struct {
	version lock.Version
	over    bool
	at      timestamps.Moments // First, Last and Expires
}

// admits reports whether what c expects holds.
func (h *lockedRow) admits(c *lock.Change) bool {
	switch {
	case h.version == c.Next.Version:
		return false
	case h.over:
		return c.Expect == lock.None
	}
	return h.version == c.Expect
}

// lock locks the rows that are there under the open keys. At is the
// server's time, where there is any such row.
func (a *batchWrite) lock(ctx context.Context, tx *sql.Tx) (stand map[lock.Key]lockedRow, at int64, err error) {
	rows, err := tx.QueryContext(ctx, `SELECT `+columns.Key+`, version, role, state, mark, coalesce(expires_at, 0), first_seen, last_seen, `+
		now+` FROM `+byKey+` WHERE `+whereKeys(recordsort.Keys(a.batch, a.open))+` FOR UPDATE`)
	if err != nil {
		return nil, 0, err
	}
	defer rows.Close()
	stand = make(map[lock.Key]lockedRow, len(a.open))
	var r lock.Record
	var m timestamps.Moments
	var role, state, mark int64
	var digest, version sql.RawBytes
	for rows.Next() {
		if err := rows.Scan(&r.Namespace, &r.Scope, &digest, &version, &role, &state, &mark, &m.Expires, &m.First, &m.Last, &at); err != nil {
			return nil, 0, err
		}
		copy(r.Digest[:], digest)
		copy(r.Version[:], version)
		r.Role, r.State, r.Mark = lock.RoleOf(role), lock.StateOf(state), lock.MarkOf(mark)
		stand[r.Key] = lockedRow{r.Version, m.Over(at) && !r.Newer(), m}
	}
	return stand, at, rows.Err()
}
