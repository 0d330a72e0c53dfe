package sqllog

import (
	"context"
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
)

// Limits for one INSERT. MySQL's max_allowed_packet may be as small as 1 MiB.
const (
	rowsPerInsert  = 64
	bytesPerInsert = 256 << 10
)

// A row is an entry with its encoded details.
type row struct {
	*deliverylog.Entry
	details []byte
}

// Write implements deliverylog.Store.
func (s *Store) Write(ctx context.Context, entries []deliverylog.Entry) error {
	if err := s.makeReady(ctx); err != nil {
		return err
	}
	if err := s.checkDiskSpace(); err != nil {
		return err
	}
	var rows []row
	size := 0
	for i := range entries {
		details, err := s.seal(&entries[i])
		if err != nil {
			return err
		}
		rows = append(rows, row{&entries[i], details})
		size += len(details)
		if len(rows) < rowsPerInsert && size < bytesPerInsert && i < len(entries)-1 {
			continue
		}
		err = s.insertOrEvict(ctx, rows[0].Key.Namespace, func() error { return s.insertEntries(ctx, rows) })
		if badData(err) {
			return fmt.Errorf("delivery log: write: %w: %w", deliverylog.ErrBadEntry, err)
		}
		if err != nil {
			return s.wrapError("write", err)
		}
		rows = nil
		size = 0
	}
	return nil
}

// insertEntries writes the entries' tags and then the entries, so that a stored entry can
// always be found by its tags. It needs no transaction, because both steps can be repeated.
func (s *Store) insertEntries(ctx context.Context, rows []row) error {
	var tags, entries [][]any
	for _, t := range tagRowsOf(rows) {
		tags = append(tags, []any{t.namespace, t.hour, t.hash, t.prefix})
	}
	for some := range slices.Chunk(tags, rowsPerInsert) {
		if err := s.insert(ctx, "# ("+tagKey+")", some, s.dialect.keepTag); err != nil {
			return err
		}
	}
	for _, r := range rows {
		entries = append(entries, r.values())
	}
	return s.insert(ctx, "@ ("+columns+", digest_prefix, lookup)", entries, s.dialect.updateEntry)
}

// insert writes rows with one statement. into is the table with its column list.
func (s *Store) insert(ctx context.Context, into string, rows [][]any, onConflict string) error {
	oneRow := "(?" + strings.Repeat(", ?", len(rows[0])-1) + ")"
	values := oneRow + strings.Repeat(", "+oneRow, len(rows)-1)
	_, err := s.db.ExecContext(ctx, s.dialect.expand("INSERT INTO "+into+" VALUES "+values+" "+onConflict), slices.Concat(rows...)...)
	return err
}

// values returns the row's values for the constant columns, followed by digest_prefix and
// lookup. It truncates the route, provider and result to the widths of their columns in
// MySQL. The namespace and scope always fit.
func (r row) values() []any {
	var lookup any
	switch {
	case r.Kind == deliverylog.KindDecision:
		lookup = decisionLookup
	case r.Late && r.Result == string(outcome.Replay):
		lookup = lateReplayLookup
	}
	return []any{
		r.ID[:], r.Key.Namespace, r.Key.Scope, r.Key.Digest[:], r.First.UnixMicro(), r.Last.UnixMicro(), r.Count, int(r.Kind),
		cut(r.Route, 64), cut(r.Provider, 64), cut(r.Result, 32), r.Status, boolToInt(r.Duplicate), boolToInt(r.Late), r.details,
		prefixOf(r.Key.Digest), lookup,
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
