package sqllog

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/outcome"
)

const columns = "id, namespace, scope, digest, first_at, last_at, deliveries, kind, route, provider, result, status, is_duplicate, late, details"

const (
	// ofNamespace is the SQL condition on the namespace for queries that should use the
	// digest_prefix index. nullif stops the planner from choosing the (namespace, last_at)
	// index instead.
	ofNamespace = "nullif(namespace, '') = ?"
	ofEvent     = ofNamespace + " AND digest_prefix = ? AND digest = ?"
)

// notAudited is the SQL condition for the entries that are not part of the audit log.
var notAudited = fmt.Sprintf("kind NOT IN (%d, %d)", deliverylog.KindDecision, deliverylog.KindSkipped)

// isRerun returns the SQL condition for [deliverylog.Query.Reruns].
func isRerun() string {
	var quoted []string
	for _, result := range outcome.RunResults() {
		quoted = append(quoted, "'"+string(result)+"'")
	}
	reached := "result IN (" + strings.Join(quoted, ", ") + ")"
	another := "SELECT 1 FROM @ other WHERE other.digest_prefix = @.digest_prefix AND other.id <> @.id AND other." + reached
	// The other run may be known only from the claim. An event's first observed success is left out,
	// because every event of an observed route has one.
	unclaimed := fmt.Sprintf("CASE WHEN result = '%s' THEN is_duplicate <> 0 OR status NOT BETWEEN 200 AND 299 ELSE lookup = %d END", outcome.Observed, noClaimLookup)
	return reached + " AND (deliveries > 1 OR " + unclaimed + " OR EXISTS (" + another + "))"
}

// Find implements deliverylog.Store.
func (s *Store) Find(ctx context.Context, q deliverylog.Query) (entries []deliverylog.Entry, err error) {
	if err := s.makeReady(ctx); err != nil {
		return nil, err
	}
	where, args := []string{"namespace = ?"}, []any{q.Namespace}
	switch {
	case q.Digest != lock.Digest{}:
		where[0], args = ofEvent, append(args, prefixOf(q.Digest), q.Digest[:])
	case len(q.Digests) > 0:
		prefixes := make([]int64, len(q.Digests))
		for i, digest := range q.Digests {
			prefixes[i] = prefixOf(digest)
		}
		where[0] = ofNamespace + " AND digest_prefix IN " + list(prefixes)
	case q.TagValue != "":
		prefixes, err := s.tagged(ctx, &q)
		if err != nil {
			return nil, s.wrapError("find", err)
		}
		if len(prefixes) == 0 {
			return nil, nil
		}
		if len(prefixes) == maxTagged { // the list may be incomplete
			q.TagValue = ""
			break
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
	if q.Skipped {
		also("lookup = ?", skippedLookup)
	}
	if q.LateReplays {
		also("lookup = ?", lateReplayLookup)
	}
	if q.NoClaim {
		also("lookup = ?", noClaimLookup)
	}
	if q.Reruns {
		where = append(where, isRerun())
	}
	if !q.Since.IsZero() {
		also("last_at >= ?", q.Since.UnixMicro())
	}
	if !q.Until.IsZero() {
		also("last_at <= ?", q.Until.UnixMicro())
	}
	if q.Below != (deliverylog.ID{}) {
		where = append(where, "(last_at < ? OR id < ?)")
		args = append(args, q.Until.UnixMicro(), q.Below[:])
	}
	args = append(args, int64(q.Limit))
	from, order := "@", "last_at DESC, first_at DESC, id"
	if q.Decisions || q.Skipped {
		from += s.dialect.byLookup
		order = "last_at DESC, id DESC" // the order of MySQL's index
	} else if q.NoClaim {
		order = "last_at DESC"
	} else if q.Digest == (lock.Digest{}) && len(q.Digests) == 0 && q.TagValue == "" && !q.LateReplays {
		from, order = "@"+s.dialect.byTime, "last_at DESC" // in any other order MySQL sorts the table
	}
	rows, err := s.readRows(ctx, from+" WHERE "+strings.Join(where, " AND ")+" ORDER BY "+order+" LIMIT ?", args...)
	if err != nil {
		return nil, s.wrapError("find", err)
	}
	entries = slices.Grow(entries, len(rows))
	for _, r := range rows {
		s.unseal(r.Entry, r.details)
		entries = append(entries, *r.Entry)
	}
	slices.SortStableFunc(entries, func(a, b deliverylog.Entry) int { return a.First.Compare(b.First) })
	return entries, nil
}

// query expands and runs a query, and returns the result of scan for each row.
func (s *Store) query[T any](ctx context.Context, scan func(*sql.Rows) (T, error), text string, args ...any) (all []T, _ error) {
	rows, err := s.db.QueryContext(ctx, s.dialect.expand(text), args...)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		value, err := scan(rows)
		if err != nil {
			return nil, err
		}
		all = append(all, value)
	}
	return all, rows.Err()
}

// scanColumn reads a row that has only one column.
func scanColumn[T any](rows *sql.Rows) (value T, err error) {
	err = rows.Scan(&value)
	return value, err
}

// readRows returns entries without decoding their details. from is the query after the word FROM.
func (s *Store) readRows(ctx context.Context, from string, args ...any) ([]row, error) {
	return s.query(ctx, scan, "SELECT "+columns+", lookup FROM "+from, args...)
}

func scan(rows *sql.Rows) (row, error) {
	var e deliverylog.Entry
	var id, digest, details []byte
	var first, last, count int64
	var duplicate, late, kind int
	var lookup sql.NullInt64
	err := rows.Scan(&id, &e.Key.Namespace, &e.Key.Scope, &digest, &first, &last, &count, &kind,
		&e.Route, &e.Provider, &e.Result, &e.Status, &duplicate, &late, &details, &lookup)
	if err != nil {
		return row{}, err
	}
	copy(e.ID[:], id)
	copy(e.Key.Digest[:], digest)
	e.First = time.UnixMicro(first).UTC()
	e.Last = time.UnixMicro(last).UTC()
	e.Count = int(count)
	e.Kind = deliverylog.Kind(kind)
	e.Duplicate = duplicate != 0
	e.Late = late != 0
	return row{&e, details, lookup}, nil
}

// Forget implements deliverylog.Store. It frees space, so it also works on a nearly full disk.
func (s *Store) Forget(ctx context.Context, key lock.Key) error {
	if err := s.makeReady(ctx); err != nil {
		return err
	}
	if err := s.forgetTagRows(ctx, key.Namespace, key.Digest); err != nil {
		return s.wrapError("forget", err)
	}
	_, err := s.db.ExecContext(ctx, s.dialect.expand("DELETE FROM @ WHERE "+ofEvent+" AND scope = ? AND "+notAudited),
		key.Namespace, prefixOf(key.Digest), key.Digest[:], key.Scope)
	if err != nil {
		return s.wrapError("forget", err)
	}
	entries, err := s.Find(ctx, deliverylog.Query{Namespace: key.Namespace, Scope: key.Scope, Digest: key.Digest, Limit: math.MaxInt32})
	if err != nil {
		return err
	}
	var withKey []deliverylog.Entry
	var unreadable error
	for _, e := range entries {
		switch {
		case e.Unreadable: // replacing the entry would lose the operator's name and reason
			unreadable = deliverylog.ErrUnreadable
		case e.Text != "":
			e.Text = ""
			withKey = append(withKey, e)
		}
	}
	return cmp.Or(s.replace(ctx, withKey), unreadable)
}

// Scrub implements deliverylog.Store by truncating SQLite's write-ahead log. If a reader
// prevents that, a later call truncates it. On other databases, Scrub does nothing.
func (s *Store) Scrub(ctx context.Context) error {
	if s.file == "" {
		return nil
	}
	if err := s.makeReady(ctx); err != nil {
		return err
	}
	var busy, pages, moved int
	if err := s.db.QueryRowContext(ctx, "PRAGMA wal_checkpoint(TRUNCATE)").Scan(&busy, &pages, &moved); err != nil {
		return s.wrapError("truncate write-ahead log", err)
	}
	return nil
}

// Purge implements deliverylog.Store. It finds old entries without locking and then deletes
// them by ID. A single DELETE would lock every row that it scans and block writes.
func (s *Store) Purge(ctx context.Context, namespace string, before time.Time, limit int) (int, error) {
	if err := s.makeReady(ctx); err != nil {
		return 0, err
	}
	if err := s.purgeTagRows(ctx, namespace, hourOf(before)); err != nil {
		return 0, s.wrapError("purge", err)
	}
	const expired = "SELECT id FROM @ WHERE namespace = ? AND last_at < ? ORDER BY last_at LIMIT ?"
	ids, err := s.query(ctx, scanColumn[any], expired, namespace, before.UnixMicro(), int64(limit))
	if err != nil {
		return 0, s.wrapError("purge", err)
	}
	if len(ids) == 0 {
		return 0, nil
	}
	done, err := s.db.ExecContext(ctx, s.dialect.expand("DELETE FROM @ WHERE id IN ("+strings.Repeat("?, ", len(ids)-1)+"?) AND last_at < ?"),
		append(ids, before.UnixMicro())...)
	if err != nil {
		return 0, s.wrapError("purge", err)
	}
	n, err := done.RowsAffected()
	if err != nil {
		return 0, s.wrapError("purge", err)
	}
	return int(n), nil
}
