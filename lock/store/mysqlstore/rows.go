package mysqlstore

import (
	"context"
	"database/sql"
	"slices"
	"strings"

	"oncegate/lock"
	"oncegate/lock/store/internal/sqlstore"
)

// now is an SQL expression for the server's time in Unix microseconds. It is constant within
// a statement and independent of the session's time zone.
const now = `timestampdiff(MICROSECOND, '1970-01-01', utc_timestamp(6))`

// SQL conditions on a row's retention period. pastRetention lists the states that can expire
// so that queries can use the claims_state index.
var (
	pastRetention = `(state IN (0, 2, 3, 5) AND expires_at <= ` + now + ` AND ` + sqlstore.KnownFormat + `)`
	unexpired     = `(expires_at IS NULL OR expires_at > ` + now + ` OR NOT ` + sqlstore.KnownFormat + `)`
)

// A querier is a *sql.DB or a *sql.Conn.
type querier interface {
	QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
}

// readRows returns the rows that exist for keys. The query ends with locking, which may be
// empty. Without the index hint, the optimizer may choose another index that starts with the
// namespace. The comment keeps Vitess from answering with the result of an identical query that
// began earlier.
func readRows(ctx context.Context, from querier, keys []lock.Key, locking string) (map[lock.Key]sqlstore.Row, error) {
	where, args := whereKeys(keys)
	found, err := from.QueryContext(ctx, `SELECT /*vt+ CONSOLIDATOR=disabled */ `+sqlstore.PlainColumns+`, `+sqlstore.MomentColumns+`, `+now+`
		FROM oncegate_claims FORCE INDEX (PRIMARY) WHERE `+where+locking, args...)
	if err != nil {
		return nil, err
	}
	defer found.Close()
	rows := map[lock.Key]sqlstore.Row{}
	for found.Next() {
		row, err := sqlstore.Scan(found)
		if err != nil {
			return nil, err
		}
		rows[row.Record.Key] = row
	}
	return rows, found.Err()
}

// whereKeys returns an SQL condition that matches keys, which must not be empty. It avoids
// IN with row constructors, for which some servers do not use the primary key.
func whereKeys(keys []lock.Key) (condition string, args []any) {
	for _, k := range keys {
		args = append(args, []byte(k.Namespace), []byte(k.Scope), k.Digest[:])
	}
	each := slices.Repeat([]string{`(namespace = ? AND scope = ? AND digest = ?)`}, len(keys))
	return "(" + strings.Join(each, " OR ") + ")", args
}

// Read implements lock.Store.
func (s *Store) Read(ctx context.Context, keys []lock.Key) ([]lock.Record, error) {
	if len(keys) == 0 {
		return nil, nil
	}
	records := make([]lock.Record, len(keys))
	err := s.read(ctx, "read", func() error {
		rows, err := readRows(ctx, s.db, keys, "")
		for i, k := range keys {
			row := rows[k]
			records[i] = row.Read()
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return records, nil
}
