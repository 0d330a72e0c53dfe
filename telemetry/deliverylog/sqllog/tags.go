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
	"oncegate/telemetry/outcome"
)

// A posting is a row of the table of tags: it leads from the hash of a tag's value to the
// prefix of an event's digest. The hour comes first in its key, so that a write touches few
// pages however large the table is, and retention removes a range. A search asks each hour.
type posting struct {
	namespace          string
	hour, hash, prefix int64
}

const (
	postingsInto = "INTO # (namespace, hour, hash, digest_prefix) "
	// What one statement takes at most.
	hoursAtOnce, postingsAtOnce = 48, 2048
)

func hourOf(t time.Time) int64 { return t.Unix() / 3600 }

func hashOf(value string) int64 {
	return int64(int32(crc32.ChecksumIEEE([]byte(strings.TrimPrefix(value, "#")))))
}

// postingsOf returns them in the key's order, in which two writers can't deadlock.
func postingsOf(rows []row) []posting {
	all := make([]posting, 0, len(rows))
	for _, r := range rows {
		for _, tag := range r.Tags {
			switch name, value, _ := strings.Cut(tag, "="); name {
			case "type", outcome.TagCurrency, outcome.TagAmount, outcome.TagAmountMinor: // so many share these that an index is of no use
			default:
				all = append(all, posting{r.Key.Namespace, hourOf(r.First), hashOf(value), prefixOf(r.Key.Digest)})
			}
		}
	}
	slices.SortFunc(all, func(a, b posting) int {
		return cmp.Or(cmp.Compare(a.hour, b.hour), cmp.Compare(a.hash, b.hash), cmp.Compare(a.prefix, b.prefix))
	})
	return all
}

func (p posting) write(w valueWriter) {
	w.Text(p.namespace)
	w.Int(p.hour)
	w.Int(p.hash)
	w.Int(p.prefix)
}

// tagged returns the prefixes that a query's TagValue leads to, from the last hours back.
func (s *Store) tagged(ctx context.Context, q *deliverylog.Query) (prefixes []int64, err error) {
	until := int64(math.MaxInt32)
	if !q.Until.IsZero() {
		until = hourOf(q.Until)
	}
	for len(prefixes) < q.Limit {
		hours, err := s.integers(ctx, "SELECT max(hour) FROM # WHERE namespace = ? AND hour <= ?", q.Namespace, until)
		if err != nil || len(hours) == 0 {
			return prefixes, err
		}
		for until = hours[0] - 1; len(hours) < hoursAtOnce; until-- {
			hours = append(hours, until)
		}
		found, err := s.integers(ctx, "SELECT digest_prefix FROM # WHERE namespace = ? AND hour IN "+list(hours)+" AND hash = ? LIMIT ?",
			q.Namespace, hashOf(q.TagValue), q.Limit-len(prefixes))
		if err != nil {
			return nil, err
		}
		prefixes = append(prefixes, found...)
	}
	return prefixes, nil
}

// forgetPostings removes those of an event, which its entries lead to.
func (s *Store) forgetPostings(ctx context.Context, namespace string, digest lock.Digest) error {
	prefix := prefixOf(digest)
	hours, err := s.integers(ctx, "SELECT first_at FROM @ WHERE "+ofEvent+" AND again = 0", namespace, prefix, digest[:])
	if err != nil || len(hours) == 0 {
		return err
	}
	for i, micros := range hours {
		hours[i] = hourOf(time.UnixMicro(micros))
	}
	_, err = s.db.ExecContext(ctx, s.dialect.text("DELETE FROM # WHERE namespace = ? AND hour IN "+list(hours)+" AND digest_prefix = ?"), namespace, prefix)
	return err
}

// purgePostings removes those of the hours before one, in short statements.
func (s *Store) purgePostings(ctx context.Context, namespace string, before int64) error {
	for {
		done, err := s.db.ExecContext(ctx, s.dialect.text(s.dialect.purgePostings), namespace, before, postingsAtOnce)
		if err != nil {
			return err
		}
		if n, err := done.RowsAffected(); err != nil || n < postingsAtOnce {
			return err
		}
	}
}

// integers returns a query's one column, without its NULLs.
func (s *Store) integers(ctx context.Context, text string, args ...any) (all []int64, err error) {
	rows, err := s.db.QueryContext(ctx, s.dialect.text(text), args...)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		var n sql.NullInt64
		if err := rows.Scan(&n); err != nil {
			return nil, err
		}
		if n.Valid {
			all = append(all, n.Int64)
		}
	}
	return all, rows.Err()
}

// list writes one number or more for IN.
func list(numbers []int64) string {
	var text []byte
	for _, n := range numbers {
		text = strconv.AppendInt(append(text, ','), n, 10)
	}
	return "(" + string(text[1:]) + ")"
}
