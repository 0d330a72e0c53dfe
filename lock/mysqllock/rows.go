package mysqllock

import (
	"context"

	"oncegate/lock"
	"oncegate/lock/internal/columns"
)

// now is an SQL expression for the server's time in Unix microseconds. It is constant within
// a statement and independent of the session's time zone.
const now = `timestampdiff(MICROSECOND, '1970-01-01', utc_timestamp(6))`

// SQL conditions on a row's retention period. pastRetention lists the states that can expire
// so that queries can use the claims_state index.
var (
	pastRetention = `(state IN (0, 2, 3, 5) AND expires_at <= ` + now + ` AND ` + columns.Known("") + `)`
	unexpired     = `(expires_at IS NULL OR expires_at > ` + now + ` OR NOT ` + columns.Known("") + `)`
)

// rows returns the row for each key, or a zero Row if there is none.
func (s *Store) rows(ctx context.Context, keys []lock.Key) ([]columns.Row, error) {
	found, err := s.db.QueryContext(ctx, `SELECT `+columns.Plain+`, `+columns.Moments+`, `+now+` FROM `+byKey+` WHERE `+whereKeys(keys))
	if err != nil {
		return nil, err
	}
	defer found.Close()
	byKey := map[lock.Key]columns.Row{}
	for found.Next() {
		r, err := columns.Scan(found)
		if err != nil {
			return nil, err
		}
		byKey[r.Record.Key] = r
	}
	if err := found.Err(); err != nil {
		return nil, err
	}
	rows := make([]columns.Row, len(keys))
	for i, k := range keys {
		rows[i] = byKey[k]
	}
	return rows, nil
}

// Read implements lock.Store.
func (s *Store) Read(ctx context.Context, keys []lock.Key) ([]lock.Record, error) {
	if len(keys) == 0 {
		return nil, nil
	}
	records := make([]lock.Record, len(keys))
	err := s.read(ctx, "read", func() error {
		rows, err := s.rows(ctx, keys)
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
