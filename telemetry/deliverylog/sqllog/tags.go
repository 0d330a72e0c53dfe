package sqllog

import (
	"cmp"
	"context"
	"database/sql"
	"hash/crc32"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
)

// A tagRow maps the hash of a tag value to the prefix of an event's digest. Its primary key
// has the hour before the hash, so that writes touch few pages and purges delete a range. A
// search must therefore look up each hour.
type tagRow struct {
	namespace          string
	hour, hash, prefix int64
}

const (
	// Limits for one statement.
	hoursPerQuery, tagRowsPerQuery = 48, 2048
	// maxTagged limits how many events a lookup in the tags table returns. If a tag reaches
	// the limit, the search scans the log instead.
	maxTagged = 10_000
)

func hourOf(t time.Time) int64 { return t.Unix() / 3600 }

func hashOf(value string) int64 {
	return int64(int32(crc32.ChecksumIEEE([]byte(strings.TrimPrefix(value, "#")))))
}

// tagRowsOf returns the tag rows for the entries. They are sorted by primary key, so that
// concurrent writers cannot deadlock.
func tagRowsOf(rows []row) []tagRow {
	all := make([]tagRow, 0, len(rows))
	for _, r := range rows {
		for _, tag := range r.Tags {
			// An event's type is too common to be worth indexing.
			if name, value, _ := strings.Cut(tag, "="); name != "type" {
				all = append(all, tagRow{r.Key.Namespace, hourOf(r.First), hashOf(value), prefixOf(r.Key.Digest)})
			}
		}
	}
	slices.SortFunc(all, func(a, b tagRow) int {
		return cmp.Or(cmp.Compare(a.hour, b.hour), cmp.Compare(a.hash, b.hash), cmp.Compare(a.prefix, b.prefix))
	})
	return all
}

// tagged returns the digest prefixes of up to maxTagged events that match q.TagValue.
func (s *Store) tagged(ctx context.Context, q *deliverylog.Query) (prefixes []int64, err error) {
	until := int64(math.MaxInt32)
	if !q.Until.IsZero() {
		until = hourOf(q.Until)
	}
	for len(prefixes) < maxTagged {
		hours, err := s.integers(ctx, "SELECT max(hour) FROM # WHERE namespace = ? AND hour <= ?", q.Namespace, until)
		if err != nil || len(hours) == 0 {
			return prefixes, err
		}
		for until = hours[0] - 1; len(hours) < hoursPerQuery; until-- {
			hours = append(hours, until)
		}
		found, err := s.integers(ctx, "SELECT digest_prefix FROM # WHERE namespace = ? AND hour IN "+list(hours)+" AND hash = ? LIMIT ?",
			q.Namespace, hashOf(q.TagValue), maxTagged-len(prefixes))
		if err != nil {
			return nil, err
		}
		prefixes = append(prefixes, found...)
	}
	return prefixes, nil
}

// forgetTagRows deletes an event's rows from the tags table. Call it before deleting the
// event's log entries: tag rows are indexed by hour, and the entries show which hours to
// search.
func (s *Store) forgetTagRows(ctx context.Context, namespace string, digest lock.Digest) error {
	prefix := prefixOf(digest)
	hours, err := s.integers(ctx, "SELECT first_at FROM @ WHERE "+ofEvent+" AND "+notAudited, namespace, prefix, digest[:])
	if err != nil || len(hours) == 0 {
		return err
	}
	for i, micros := range hours {
		hours[i] = hourOf(time.UnixMicro(micros))
	}
	slices.Sort(hours)
	hours = slices.Compact(hours)
	_, err = s.db.ExecContext(ctx, s.dialect.expand("DELETE FROM # WHERE namespace = ? AND hour IN "+list(hours)+" AND digest_prefix = ?"), namespace, prefix)
	return err
}

// purgeTagRows deletes the tag rows older than the given hour, in small batches.
func (s *Store) purgeTagRows(ctx context.Context, namespace string, before int64) error {
	for {
		done, err := s.db.ExecContext(ctx, s.dialect.expand(s.dialect.purgeTagRows), namespace, before, tagRowsPerQuery)
		if err != nil {
			return err
		}
		if n, err := done.RowsAffected(); err != nil || n < tagRowsPerQuery {
			return err
		}
	}
}

// integers runs a single-column query and returns the values that are not NULL.
func (s *Store) integers(ctx context.Context, text string, args ...any) (all []int64, _ error) {
	values, err := s.query(ctx, scanColumn[sql.NullInt64], text, args...)
	for _, n := range values {
		if n.Valid {
			all = append(all, n.Int64)
		}
	}
	return all, err
}

// list formats a non-empty list of numbers for an IN clause.
func list(numbers []int64) string {
	var text []byte
	for _, n := range numbers {
		text = strconv.AppendInt(append(text, ','), n, 10)
	}
	return "(" + string(text[1:]) + ")"
}
