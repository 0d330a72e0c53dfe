package sqlitestore

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"slices"
	"time"

	"oncegate/lock"
	"oncegate/lock/store/internal/sqlstore"
	"oncegate/lock/store/storekit"
)

const replaced = `version, ` + sqlstore.ContentColumns + `, ` + sqlstore.TimeColumns

// upsertRecord writes one record. Its parameters are sqlstore.Values and sqlstore.TimeValues.
var upsertRecord = `INSERT INTO claims (` + sqlstore.KeyColumns + `, ` + replaced + `) VALUES ` + sqlstore.Placeholders(20) + `
	ON CONFLICT (` + sqlstore.KeyColumns + `) DO UPDATE SET ` + sqlstore.EachColumn(replaced, "%[1]s = excluded.%[1]s")

// Apply implements lock.Store.
func (s *Store) Apply(ctx context.Context, batch []lock.Change) ([]lock.Result, error) {
	if len(batch) == 0 {
		return nil, nil
	}
	owned := cloneBatch(batch)
	var results []lock.Result
	err := s.transact(ctx, func(ctx context.Context, w *writer) error {
		results = make([]lock.Result, len(owned))
		now := time.Now().UnixMicro()
		for i := range owned {
			var err error
			if results[i].Current, err = w.apply(ctx, &owned[i], now); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return nil, wrapError("apply", err)
	}
	return results, nil
}

// cloneBatch returns a deep copy of batch. A caller that times out may reuse its slices
// while the writer goroutine is still reading them.
func cloneBatch(batch []lock.Change) []lock.Change {
	owned := slices.Clone(batch)
	for i := range owned {
		r := &owned[i].Next
		r.Response.Header = bytes.Clone(r.Response.Header)
		r.Response.Body = bytes.Clone(r.Response.Body)
		r.Request = bytes.Clone(r.Request)
		r.Detail.Private = bytes.Clone(r.Detail.Private)
		r.Value = bytes.Clone(r.Value)
		r.Tags = append([]string(nil), r.Tags...)
	}
	return owned
}

// apply applies one change if its expected version matches, and returns the resulting record.
// The transaction holds the file's write lock, so the row cannot change after it is read.
func (w *writer) apply(ctx context.Context, c *lock.Change, now int64) (lock.Record, error) {
	if c.Scrub {
		w.needsScrub = true
	}
	row, err := readRow(ctx, w.selectRecord, &c.Next.Key, now)
	if err != nil {
		return lock.Record{}, err
	}
	if current, matches := row.Against(c); !matches {
		return current, nil
	}
	at := storekit.MomentsOf(c, row.At, now)
	result, err := w.upsertRecord.ExecContext(ctx, append(sqlstore.Values(&c.Next), sqlstore.TimeValues(at)...)...)
	if err != nil {
		return lock.Record{}, err
	}
	changed, err := result.RowsAffected()
	if err == nil && changed == 0 {
		err = unusable("the claims table ignored a write; remove any trigger that was added to it")
	}
	return at.Applied(c), err
}

// selectRecord reads one record. Its parameters are the current time and the key.
const selectRecord = `SELECT ` + sqlstore.PlainColumns + `, ` + sqlstore.MomentColumns + `, ? FROM claims WHERE namespace = ? AND scope = ? AND digest = ?`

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
	for i := range keys {
		row, err := readRow(ctx, from.record, &keys[i], time.Now().UnixMicro())
		if err != nil {
			return nil, wrapError("read", err)
		}
		records[i] = row.Read()
	}
	return records, nil
}

// readRow runs selectRecord, which stmt has prepared. It returns a zero Row if there is none.
func readRow(ctx context.Context, stmt *sql.Stmt, k *lock.Key, now int64) (sqlstore.Row, error) {
	row, err := sqlstore.Scan(stmt.QueryRowContext(ctx, now, k.Namespace, k.Scope, k.Digest[:]))
	if errors.Is(err, sql.ErrNoRows) {
		return sqlstore.Row{}, nil
	}
	return row, err
}
