package mysqlstore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"

	"oncegate/lock"
	"oncegate/lock/store/internal/sqlstore"
	"oncegate/lock/store/storekit"
)

// maxRounds limits how often a write is tried after conflicts with concurrent writers.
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

// apply writes the batch in one transaction, which it repeats after a conflict.
func (s *Store) apply(ctx context.Context, batch []lock.Change) (results []lock.Result, err error) {
	if len(batch) == 0 {
		return nil, nil
	}
	err = s.write(ctx, "apply", func() error {
		return retryConflicts(func() error {
			return s.transact(ctx, func(tx *sql.Conn) (err error) {
				results, err = s.compareAndSet(ctx, tx, batch)
				return err
			})
		})
	})
	if err != nil {
		return nil, err
	}
	return results, nil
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

// compareAndSet locks the batch's rows and writes the changes whose expected version matches.
// A missing row cannot be locked. If another writer creates it first, the INSERT fails with a
// duplicate key.
//
// Each statement is sent separately, because multi-statement queries are not linearizable on
// a Galera cluster.
func (s *Store) compareAndSet(ctx context.Context, tx *sql.Conn, batch []lock.Change) ([]lock.Result, error) {
	order := storekit.SortedIndexes(batch)
	stored, err := readRows(ctx, tx, storekit.KeysAt(batch, order), ` FOR UPDATE`)
	if err != nil {
		return nil, err
	}
	var serverTime int64
	if err := tx.QueryRowContext(ctx, `SELECT `+now).Scan(&serverTime); err != nil {
		return nil, err
	}
	results := make([]lock.Result, len(batch))
	var created, updated [][]any
	for _, i := range order {
		c := &batch[i]
		row, exists := stored[c.Next.Key]
		current, matches := row.Against(c)
		if !matches {
			results[i].Current = current
			continue
		}
		at := storekit.MomentsOf(c, row.At, serverTime)
		results[i].Current = at.Applied(c)
		values := append(sqlstore.Values(&c.Next), sqlstore.TimeValues(at)...)
		if exists {
			updated = append(updated, values)
		} else {
			created = append(created, values)
		}
	}
	if err := s.insert(ctx, tx, created, ""); err != nil {
		return nil, err
	}
	return results, s.insert(ctx, tx, updated, overwrite)
}

// overwrite makes an INSERT update existing rows.
var overwrite = ` ON DUPLICATE KEY UPDATE ` + sqlstore.EachColumn(`version, `+sqlstore.ContentColumns+`, `+sqlstore.TimeColumns, "%[1]s = VALUES(%[1]s)")

// insert writes rows with one statement, which ends with onDuplicate.
func (s *Store) insert(ctx context.Context, tx *sql.Conn, rows [][]any, onDuplicate string) error {
	if len(rows) == 0 {
		return nil
	}
	placeholders := slices.Repeat([]string{sqlstore.Placeholders(len(rows[0]))}, len(rows))
	statement := `INSERT INTO oncegate_claims (` + sqlstore.PlainColumns + `, ` + sqlstore.TimeColumns + `) VALUES ` + strings.Join(placeholders, ", ") + onDuplicate
	args := slices.Concat(rows...)
	for i, arg := range args {
		if text, ok := arg.(string); ok {
			args[i] = []byte(text) // the columns are binary, and the text need not be UTF-8
		}
	}
	if err := s.checkSize(statement, args); err != nil {
		return err
	}
	_, err := tx.ExecContext(ctx, statement, args...)
	return err
}

// checkSize returns lock.ErrTooLarge if a statement may exceed max_allowed_packet. If it were
// sent, the server would close the connection, which looks like an outage.
func (s *Store) checkSize(statement string, args []any) error {
	const perValue = 20 // enough for a number, or for the quotes around a string
	size := len(statement) + perValue*len(args)
	for _, arg := range args {
		if value, ok := arg.([]byte); ok {
			size += 2 * len(value) // every byte may need escaping
		}
	}
	if packet := s.server.packet.Load(); int64(size) > packet {
		return fmt.Errorf("the statement may need %d bytes, but max_allowed_packet is %d: %w", size, packet, lock.ErrTooLarge)
	}
	return nil
}
