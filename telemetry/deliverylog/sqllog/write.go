package sqllog

import (
	"context"
	"database/sql"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/outcome"
)

// Values of the lookup column. Other entries have NULL, which keeps them out of the partial index.
const (
	decisionLookup   int64 = -1
	lateReplayLookup int64 = -2
	noClaimLookup    int64 = -3
	skippedLookup    int64 = -4
)

// A row is an entry with its encoded details, and the value of its lookup column.
type row struct {
	*deliverylog.Entry
	details []byte
	lookup  sql.NullInt64
}

func lookupOf(e *deliverylog.Entry) sql.NullInt64 {
	switch {
	case e.Kind == deliverylog.KindDecision:
		return sql.NullInt64{Int64: decisionLookup, Valid: true}
	case e.Kind == deliverylog.KindSkipped:
		return sql.NullInt64{Int64: skippedLookup, Valid: true}
	case e.Late && e.Result == string(outcome.Replay):
		return sql.NullInt64{Int64: lateReplayLookup, Valid: true}
	case e.NoClaim:
		return sql.NullInt64{Int64: noClaimLookup, Valid: true}
	}
	return sql.NullInt64{}
}

// Write implements deliverylog.Store.
func (s *Store) Write(ctx context.Context, entries []deliverylog.Entry) error {
	if err := s.makeReady(ctx); err != nil {
		return err
	}
	if err := s.checkDiskSpace(); err != nil {
		return err
	}
	return s.replace(ctx, entries)
}

// replace writes entries, and overwrites any that have the same IDs.
func (s *Store) replace(ctx context.Context, entries []deliverylog.Entry) error {
	for some := range slices.Chunk(entries, s.dialect.rowsPerInsert()) {
		rows := make([]row, len(some))
		for i := range some {
			details, err := s.seal(&some[i])
			if err != nil {
				return err
			}
			rows[i] = row{&some[i], details, lookupOf(&some[i])}
		}
		if err := s.writeRows(ctx, rows, s.dialect.updateEntry); err != nil {
			return err
		}
	}
	return nil
}

// writeRows inserts rows with as many statements as their number and size require.
func (s *Store) writeRows(ctx context.Context, rows []row, onConflict string) error {
	for len(rows) > 0 {
		n := 0
		for size := 0; n < min(len(rows), s.dialect.rowsPerInsert()) && size < bytesPerInsert; n++ {
			size += len(rows[n].details)
		}
		err := s.insertOrEvict(ctx, rows[0].Key.Namespace, func() error { return s.insertEntries(ctx, rows[:n], onConflict) })
		if badData(err) {
			return fmt.Errorf("delivery log: write: %w: %w", deliverylog.ErrBadEntry, err)
		}
		if err != nil {
			return s.wrapError("write", err)
		}
		rows = rows[n:]
	}
	return nil
}

// insertEntries writes the entries' tags and then the entries, so that a stored entry can
// always be found by its tags. It needs no transaction, because both steps can be repeated.
func (s *Store) insertEntries(ctx context.Context, rows []row, onConflict string) error {
	if err := s.insertTags(ctx, tagRowsOf(rows)); err != nil {
		return err
	}
	var entries [][]any
	for _, r := range rows {
		entries = append(entries, r.values())
	}
	return s.insert(ctx, "@ ("+columns+", digest_prefix, lookup)", entries, onConflict)
}

func (s *Store) insertTags(ctx context.Context, tags []tagRow) error {
	for some := range slices.Chunk(tags, s.dialect.rowsPerInsert()) {
		var values [][]any
		for _, t := range some {
			values = append(values, []any{t.namespace, t.hour, t.hash, t.prefix})
		}
		if err := s.insert(ctx, "# ("+tagKey+")", values, s.dialect.keepRow); err != nil {
			return err
		}
	}
	return nil
}

// values returns the row's values for the constant columns, followed by digest_prefix and
// lookup. It truncates the route, provider and result to the widths of their columns in
// MySQL. The namespace and scope always fit.
func (r row) values() []any {
	return []any{
		r.ID[:], r.Key.Namespace, r.Key.Scope, r.Key.Digest[:], r.First.UnixMicro(), r.Last.UnixMicro(), r.Count, int(r.Kind),
		cut(r.Route, 64), cut(r.Provider, 64), cut(r.Result, 32), r.Status, boolToInt(r.Duplicate), boolToInt(r.Late), r.details,
		prefixOf(r.Key.Digest), r.lookup,
	}
}

func cut(s string, limit int) string { return strings.ToValidUTF8(s[:min(len(s), limit)], "") }

func boolToInt(b bool) int64 {
	if b {
		return 1
	}
	return 0
}

// prefixOf returns the first four bytes of a digest, which index an event's entries. This
// index receives random inserts, so short keys reduce the number of pages that a write
// touches.
func prefixOf(d lock.Digest) int64 { return int64(int32(binary.BigEndian.Uint32(d[:]))) }
