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

// maxRounds limits how often a batch is retried after conflicts with concurrent writers.
const maxRounds = 8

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

func (s *Store) apply(ctx context.Context, batch []lock.Change) ([]lock.Result, error) {
	if len(batch) == 0 {
		return nil, nil
	}
	a := &batchWrite{s: s, batch: batch, results: make([]lock.Result, len(batch)), pending: recordsort.Of(batch)}
	for round := 0; len(a.pending) > 0; round++ {
		if round == maxRounds {
			for _, i := range a.pending {
				a.results[i] = lock.Result{Err: errContended}
			}
			break
		}
		if err := a.round(ctx, round); err != nil {
			return nil, err
		}
	}
	return a.results, nil
}

// A batchWrite tracks the progress of one batch.
type batchWrite struct {
	s       *Store
	batch   []lock.Change
	results []lock.Result
	pending []int // indexes of the changes that have no result yet, sorted by key
}

// round makes one try at writing the changes that have no result yet. It then reads the
// stored row for each change that was not applied. If the row has the version that the
// change expects, the change stays in a.pending for the next round. Otherwise the row is the
// change's result.
func (a *batchWrite) round(ctx context.Context, round int) error {
	rejected := a.pending
	err := a.s.write(ctx, "apply", func() (err error) {
		rejected, err = a.write(ctx, round)
		if isConflict(err) {
			rejected, err = a.pending, nil // nothing was changed
		}
		return err
	})
	if err != nil || len(rejected) == 0 {
		a.pending = nil
		return err
	}
	var current []columns.Row
	err = a.s.write(ctx, "apply", func() (err error) {
		current, err = a.s.rows(ctx, recordsort.Keys(a.batch, rejected))
		return err
	})
	if err != nil {
		return err
	}
	a.pending = nil
	for n, i := range rejected {
		var matches bool
		a.results[i].Current, matches = current[n].Against(&a.batch[i])
		if matches {
			a.pending = append(a.pending, i)
		}
	}
	return nil
}

// write tries to apply the changes in a.pending, and returns the indexes of those that were
// not applied. On the first try (round 0) it uses a single statement where possible, which
// succeeds only if all expected versions match. Otherwise it uses a slower transaction that
// checks each row.
func (a *batchWrite) write(ctx context.Context, round int) (rejected []int, err error) {
	begins := !slices.ContainsFunc(a.pending, func(i int) bool { return a.batch[i].Expect != lock.None })
	// An object lock usually still has an expired row from its previous use, so a plain
	// INSERT would fail with a duplicate key.
	objectLocks := slices.ContainsFunc(a.pending, func(i int) bool { return a.batch[i].Next.Role == lock.RoleObject })
	switch {
	case round == 0 && (!begins || objectLocks) && a.s.server.returning.Load():
		return a.upsertAll(ctx)
	case round == 0 && begins:
		return a.insertAll(ctx)
	}
	return a.writeInTransaction(ctx)
}

// insertAll inserts all pending changes. It fails if any of the keys exists.
func (a *batchWrite) insertAll(ctx context.Context) (rejected []int, err error) {
	q := a.newStatement()
	for _, i := range a.pending {
		c := &a.batch[i]
		a.results[i].Current = q.row("INSERT", c, timestamps.Moments{}, 0).Applied(c)
	}
	return nil, a.s.exec(ctx, a.s.db, q)
}

func (a *batchWrite) newStatement() *statement {
	q := new(statement)
	q.Grow(1536 + 768*len(a.pending))
	return q
}

// writeInTransaction applies the changes whose expected version matches, and returns the
// indexes of the others. It sends each statement separately, because multi-statement queries
// are not linearizable on a Galera cluster.
func (a *batchWrite) writeInTransaction(ctx context.Context) (rejected []int, err error) {
	err = a.s.transact(ctx, func(tx *sql.Tx) error {
		current, at, err := a.lock(ctx, tx)
		if err != nil {
			return err
		}
		inserts, replaces := a.newStatement(), a.newStatement()
		for _, i := range a.pending {
			c := &a.batch[i]
			switch old, exists := current[c.Next.Key]; {
			case !old.matches(c):
				rejected = append(rejected, i)
			case exists:
				a.results[i].Current = replaces.row("REPLACE", c, old.at, at).Applied(c)
			default:
				a.results[i].Current = inserts.row("INSERT", c, old.at, at).Applied(c)
			}
		}
		if err := a.s.exec(ctx, tx, inserts); err != nil {
			return err
		}
		return a.s.exec(ctx, tx, replaces)
	})
	return rejected, err
}

// A lockedRow is a row that the current transaction has locked. The zero value means that
// the row does not exist.
type lockedRow struct {
	version lock.Version
	expired bool
	at      timestamps.Moments // First, Last and Expires
}

// matches reports whether c should be written, which requires the row to have the version
// that c expects. An expired row counts as absent. The result is false if c has already been
// applied.
func (h *lockedRow) matches(c *lock.Change) bool {
	switch {
	case h.version == c.Next.Version:
		return false
	case h.expired:
		return c.Expect == lock.None
	}
	return h.version == c.Expect
}

// lock locks the existing rows of the pending changes. It also returns the server's time, or
// 0 if there are no such rows.
func (a *batchWrite) lock(ctx context.Context, tx *sql.Tx) (current map[lock.Key]lockedRow, at int64, err error) {
	rows, err := tx.QueryContext(ctx, `SELECT `+columns.Key+`, version, role, state, mark, coalesce(expires_at, 0), first_seen, last_seen, `+
		now+` FROM `+byKey+` WHERE `+whereKeys(recordsort.Keys(a.batch, a.pending))+` FOR UPDATE`)
	if err != nil {
		return nil, 0, err
	}
	defer rows.Close()
	current = make(map[lock.Key]lockedRow, len(a.pending))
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
		current[r.Key] = lockedRow{r.Version, m.Expired(at) && !r.Newer(), m}
	}
	return current, at, rows.Err()
}
