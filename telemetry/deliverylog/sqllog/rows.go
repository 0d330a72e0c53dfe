package sqllog

import (
	"context"
	"database/sql"
	"slices"
	"strings"
	"time"

	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
)

const columns = "id, namespace, scope, digest, first_at, last_at, number, kind, route, provider, result, status, again, late, facts"

const (
	// ofNamespace is spelled so that no planner can take the index of times for the better one.
	ofNamespace = "nullif(namespace, '') = ?"
	ofEvent     = ofNamespace + " AND digest_prefix = ? AND digest = ?"
)

// Find implements evidence.Store.
func (s *Store) Find(ctx context.Context, q deliverylog.Query) (entries []deliverylog.Entry, err error) {
	if err := s.makeReady(ctx); err != nil {
		return nil, err
	}
	where, args := []string{"namespace = ?"}, []any{q.Namespace}
	if q.Digest != (lock.Digest{}) {
		where[0], args = ofEvent, append(args, prefixOf(q.Digest), q.Digest[:])
	} else if q.TagValue != "" {
		prefixes, err := s.tagged(ctx, &q)
		if err != nil {
			return nil, s.failed("find", err)
		}
		if len(prefixes) == 0 {
			return nil, nil
		}
		where[0] = ofNamespace + " AND digest_prefix IN " + list(prefixes)
	}
	also := func(condition string, arg any) { where, args = append(where, condition), append(args, arg) }
	if q.Scope != "" {
		also("scope = ?", q.Scope)
	}
	if q.Result != "" {
		also("result = ?", q.Result)
	}
	if q.Decisions {
		also("lookup = ?", decisionLookup)
	}
	if !q.Since.IsZero() {
		also("last_at >= ?", q.Since.UnixMicro())
	}
	if !q.Until.IsZero() {
		also("last_at <= ?", q.Until.UnixMicro())
	}
	args = append(args, int64(q.Limit))
	from, order := "@", "last_at DESC, first_at DESC, id"
	if q.Digest == (lock.Digest{}) && q.TagValue == "" && !q.Decisions {
		from, order = "@"+s.dialect.byTime, "last_at DESC" // in any other order MySQL sorts the table
	}
	rows, err := s.db.QueryContext(ctx, s.dialect.text("SELECT "+columns+" FROM "+from+" WHERE "+strings.Join(where, " AND ")+" ORDER BY "+order+" LIMIT ?"), args...)
	if err != nil {
		return nil, s.failed("find", err)
	}
	defer rows.Close()
	for rows.Next() {
		e, err := s.scan(rows)
		if err != nil {
			return nil, err
		}
		entries = append(entries, e)
	}
	if err := rows.Err(); err != nil {
		return nil, s.failed("find", err)
	}
	slices.SortStableFunc(entries, func(a, b deliverylog.Entry) int { return a.First.Compare(b.First) })
	return entries, nil
}

func (s *Store) scan(rows *sql.Rows) (e deliverylog.Entry, err error) {
	var id, digest, facts []byte
	var first, last, count int64
	var again, late, kind int
	err = rows.Scan(&id, &e.Key.Namespace, &e.Key.Scope, &digest, &first, &last, &count, &kind,
		&e.Route, &e.Provider, &e.Result, &e.Status, &again, &late, &facts)
	if err != nil {
		return e, s.failed("find", err)
	}
	copy(e.ID[:], id)
	copy(e.Key.Digest[:], digest)
	e.First, e.Last = time.UnixMicro(first).UTC(), time.UnixMicro(last).UTC()
	e.Count, e.Kind, e.Duplicate, e.Late = int(count), deliverylog.Kind(kind), again != 0, late != 0
	s.unseal(&e, facts)
	return e, nil
}

// Figures implements evidence.Store.
func (s *Store) Figures(ctx context.Context, namespace string, since time.Time) (figures []deliverylog.Figure, err error) {
	if err := s.makeReady(ctx); err != nil {
		return nil, err
	}
	rows, err := s.db.QueryContext(ctx, s.dialect.text(`SELECT route, provider, result, sum(number), sum(number * again), sum(number * late)
		FROM @ WHERE namespace = ? AND kind = 0 AND last_at >= ? GROUP BY route, provider, result ORDER BY route, provider, result`),
		namespace, since.UnixMicro())
	if err != nil {
		return nil, s.failed("sum up", err)
	}
	defer rows.Close()
	for rows.Next() {
		var f deliverylog.Figure
		if err := rows.Scan(&f.Route, &f.Provider, &f.Result, &f.Deliveries, &f.Duplicates, &f.Late); err != nil {
			return nil, s.failed("sum up", err)
		}
		figures = append(figures, f)
	}
	if err := rows.Err(); err != nil {
		return nil, s.failed("sum up", err)
	}
	return figures, nil
}

// Forget implements evidence.Store.
func (s *Store) Forget(ctx context.Context, key lock.Key) error {
	if err := s.makeReady(ctx); err != nil {
		return err
	}
	if err := s.forgetPostings(ctx, key.Namespace, key.Digest); err != nil {
		return s.failed("forget", err)
	}
	_, err := s.db.ExecContext(ctx, s.dialect.text("DELETE FROM @ WHERE "+ofEvent+" AND scope = ?"),
		key.Namespace, prefixOf(key.Digest), key.Digest[:], key.Scope)
	if err != nil {
		return s.failed("forget", err)
	}
	return s.Scrub(ctx)
}

// Scrub implements evidence.Store. It empties SQLite's write-ahead log; where somebody keeps
// reading that, the next time will do. A server's log is its own affair.
func (s *Store) Scrub(ctx context.Context) error {
	if s.file == "" {
		return nil
	}
	if err := s.makeReady(ctx); err != nil {
		return err
	}
	var busy, pages, moved int
	if err := s.db.QueryRowContext(ctx, "PRAGMA wal_checkpoint(TRUNCATE)").Scan(&busy, &pages, &moved); err != nil {
		return s.failed("empty the log", err)
	}
	return nil
}

// Purge implements evidence.Store. It looks without locking anything, and then
// removes what it found by its IDs: a DELETE that looks for itself locks what it
// passes, and writes would wait for it.
func (s *Store) Purge(ctx context.Context, namespace string, before time.Time, limit int) (int, error) {
	if err := s.makeReady(ctx); err != nil {
		return 0, err
	}
	if err := s.purgePostings(ctx, namespace, hourOf(before)); err != nil {
		return 0, s.failed("purge", err)
	}
	ids, err := s.over(ctx, namespace, before, limit)
	if err != nil || len(ids) == 0 {
		return 0, err
	}
	done, err := s.db.ExecContext(ctx, s.dialect.text("DELETE FROM @ WHERE id IN ("+strings.Repeat("?, ", len(ids)-1)+"?) AND last_at < ?"),
		append(ids, before.UnixMicro())...)
	if err != nil {
		return 0, s.failed("purge", err)
	}
	n, err := done.RowsAffected()
	if err != nil {
		return 0, s.failed("purge", err)
	}
	return int(n), nil
}

// over returns the IDs of up to limit entries whose last delivery came before.
func (s *Store) over(ctx context.Context, namespace string, before time.Time, limit int) (ids []any, err error) {
	rows, err := s.db.QueryContext(ctx, s.dialect.text("SELECT id FROM @ WHERE namespace = ? AND last_at < ? ORDER BY last_at LIMIT ?"),
		namespace, before.UnixMicro(), int64(limit))
	if err != nil {
		return nil, s.failed("purge", err)
	}
	defer rows.Close()
	for rows.Next() {
		var id []byte
		if err := rows.Scan(&id); err != nil {
			return nil, s.failed("purge", err)
		}
		ids = append(ids, id)
	}
	if err := rows.Err(); err != nil {
		return nil, s.failed("purge", err)
	}
	return ids, nil
}
