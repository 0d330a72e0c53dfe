package mysqlstore

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"oncegate/lock"
	"oncegate/lock/store/internal/sqlstore"
	"oncegate/lock/store/storekit"
)

// A rowWrite is the row to store for a change.
type rowWrite struct {
	change *lock.Change
	at     storekit.Moments
	old    lock.Version // of the row that it replaces, even if that has expired
}

// values returns the values for writtenColumns.
func (w *rowWrite) values() []any {
	return append(sqlstore.Values(&w.change.Next), sqlstore.TimeValues(w.at)...)
}

const (
	writtenColumns  = sqlstore.PlainColumns + `, ` + sqlstore.TimeColumns
	replacedColumns = `version, ` + sqlstore.ContentColumns + `, ` + sqlstore.TimeColumns
	keyColumnCount  = 3
)

// insertTime stands for the server's time in the Moments of a new row, because reading a missing row
// returns no time. The INSERT moves the Moments to its own time. The value only has to be so
// large that no moment becomes zero, which means "none".
const insertTime = 1 << 60

var (
	// The values of one row in an INSERT. A NULL time stays NULL.
	replacedRow = `(` + forEach(writtenColumns, `?`) + `)`
	createdRow  = `(` + forEach(sqlstore.PlainColumns, `?`) + `, ` + forEach(sqlstore.TimeColumns, movedTime) + `)`
	movedTime   = `? - ` + strconv.FormatInt(insertTime, 10) + ` + ` + now

	overwrite = ` ON DUPLICATE KEY UPDATE ` + sqlstore.EachColumn(replacedColumns, "%[1]s = VALUES(%[1]s)")
	update    = `UPDATE oncegate_claims FORCE INDEX (PRIMARY) SET ` + sqlstore.EachColumn(replacedColumns, "%s = ?")
)

// forEach returns a list that repeats value for each of the columns.
func forEach(columns, value string) string {
	return value + strings.Repeat(", "+value, strings.Count(columns, ","))
}

// An executor is a *sql.DB or a *sql.Conn.
type executor interface {
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
}

// create inserts all of the rows, or none. It fails with a duplicate key if one of them exists.
func (s *Store) create(ctx context.Context, on executor, rows []rowWrite) error {
	return s.insert(ctx, on, rows, createdRow, "")
}

// replaceLocked overwrites rows that tx has locked.
func (s *Store) replaceLocked(ctx context.Context, tx *sql.Conn, rows []rowWrite) error {
	return s.insert(ctx, tx, rows, replacedRow, overwrite)
}

// insert writes rows with one statement, which repeats placeholders and ends with onDuplicate.
func (s *Store) insert(ctx context.Context, on executor, rows []rowWrite, placeholders, onDuplicate string) error {
	if len(rows) == 0 {
		return nil
	}
	var args []any
	for i := range rows {
		args = append(args, rows[i].values()...)
	}
	values := strings.Join(slices.Repeat([]string{placeholders}, len(rows)), ", ")
	_, err := s.exec(ctx, on, `INSERT INTO oncegate_claims (`+writtenColumns+`) VALUES `+values+onDuplicate, args)
	return err
}

// replaceIfUnchanged overwrites a row that is not locked. It reports false if the row has changed,
// expired or been deleted since it was read.
func (s *Store) replaceIfUnchanged(ctx context.Context, w rowWrite) (replaced bool, err error) {
	byKey, key := whereKeys([]lock.Key{w.change.Next.Key})
	statement := update + ` WHERE ` + byKey + ` AND version = ? AND ` + sqlstore.KnownFormat
	if w.change.Expect != lock.None {
		statement += ` AND ` + unexpired
	}
	result, err := s.exec(ctx, s.db, statement, slices.Concat(w.values()[keyColumnCount:], key, []any{w.old[:]}))
	if err != nil {
		return false, err
	}
	// A row that matches gets another version, so the count does not depend on clientFoundRows.
	n, err := result.RowsAffected()
	return n == 1, err
}

// exec runs a statement that writes rows. It modifies args.
func (s *Store) exec(ctx context.Context, on executor, statement string, args []any) (sql.Result, error) {
	for i, arg := range args {
		if text, ok := arg.(string); ok {
			args[i] = []byte(text) // the columns are binary, and the text need not be UTF-8
		}
	}
	if err := s.checkSize(statement, args); err != nil {
		return nil, err
	}
	return on.ExecContext(ctx, statement, args...)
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
