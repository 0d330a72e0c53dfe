package sqlitelock

import (
	"context"
	"strings"
	"time"

	"oncegate/lock"
	"oncegate/lock/internal/columns"
)

// perRead is the number of keys read by one statement. Each statement is a transaction,
// which costs several times as much as one lookup.
const perRead = 8

// selectRecords reads up to perRead records. Its parameters are the current time, then the
// namespace, scope and digest of each key. Unused parameters are NULL.
var selectRecords = `SELECT ` + columns.Plain + `, ` + columns.Moments + `, ? FROM (VALUES (?, ?, ?)` + strings.Repeat(`, (?, ?, ?)`, perRead-1) +
	`) CROSS JOIN claims INDEXED BY claims_key ON namespace = column1 AND scope = column2 AND digest = column3`

// Read implements lock.Store.
func (s *Store) Read(ctx context.Context, keys []lock.Key) ([]lock.Record, error) {
	done, err := s.calls.Begin()
	if err != nil {
		return nil, err
	}
	defer done()
	from, err := s.reading(ctx)
	if err != nil {
		return nil, err
	}
	records := make([]lock.Record, len(keys))
	for i := 0; i < len(keys); i += perRead {
		if err := from.read(ctx, keys[i:min(i+perRead, len(keys))], records[i:]); err != nil {
			return nil, wrapError("read", err)
		}
	}
	return records, nil
}

func (d *reader) read(ctx context.Context, keys []lock.Key, into []lock.Record) error {
	args := [1 + 3*perRead]any{time.Now().UnixMicro()}
	for i := range keys {
		args[3*i+1], args[3*i+2], args[3*i+3] = keys[i].Namespace, keys[i].Scope, keys[i].Digest[:]
	}
	rows, err := d.record.QueryContext(ctx, args[:]...)
	if err != nil {
		return err
	}
	defer rows.Close()
	for i := 0; rows.Next(); i++ { // rows arrive in the order of keys, and missing keys are skipped
		row, err := columns.Scan(rows)
		if err != nil {
			return err
		}
		for i < len(keys) && keys[i] != row.Record.Key {
			i++
		}
		if i == len(keys) {
			return unusable("a query returned a record that was not requested")
		}
		into[i] = row.Read()
	}
	return rows.Err()
}
