package sqllog

import (
	"context"
	"database/sql"
	"math"
)

// copyPage is the number of rows that CopyFrom reads at a time.
const copyPage = 1024

// CopyFrom adds the entries and tags of a namespace from a log in SQLite, which nothing else may be
// using. It never replaces an entry, so it can be repeated. It passes the number of entries that it
// has handled, and their total, to progress.
//
// Encrypted details are copied as they are, so source needs no keys. Other details are encrypted if
// s has a key. If s has a size limit, it keeps the decisions and the newest other entries.
func (s *Store) CopyFrom(ctx context.Context, source *Store, namespace string, progress func(done, total int)) error {
	if err := s.makeReady(ctx); err != nil {
		return err
	}
	if err := s.copyEntries(ctx, source, namespace, progress); err != nil {
		return err
	}
	if err := s.copyTags(ctx, source, namespace); err != nil {
		return s.wrapError("copy tags", err)
	}
	return nil
}

func (s *Store) copyEntries(ctx context.Context, source *Store, namespace string, progress func(done, total int)) error {
	total, err := source.integers(ctx, "SELECT count(*) FROM @ WHERE namespace = ?", namespace)
	if err != nil {
		return wrapError("read "+source.file, err)
	}
	after := []byte{}
	for done := 0; ; {
		rows, err := source.readRows(ctx, "@ WHERE "+ofNamespace+" AND id > ? ORDER BY id LIMIT ?", namespace, after, copyPage)
		if err != nil {
			return wrapError("read "+source.file, err)
		}
		if len(rows) == 0 {
			return nil
		}
		for i, r := range rows {
			if rows[i].details, err = s.encrypt(r.Entry, r.details); err != nil {
				return err
			}
		}
		if err := s.checkDiskSpace(); err != nil {
			return err
		}
		if err := s.writeRows(ctx, rows, s.dialect.keepRow); err != nil {
			return err
		}
		after = rows[len(rows)-1].ID[:]
		done += len(rows)
		progress(done, max(done, int(total[0])))
	}
}

// copyTags copies the tag rows, except those of the entries that did not fit into s.
func (s *Store) copyTags(ctx context.Context, source *Store, namespace string) error {
	oldest, err := s.oldestHour(ctx, namespace)
	if err != nil {
		return err
	}
	// An entry's tags have the hour of its first delivery, which may precede that of its last.
	after := tagRow{namespace: namespace, hour: oldest - 1, hash: math.MinInt64}
	for {
		tags, err := source.tagsAfter(ctx, after)
		if err != nil || len(tags) == 0 {
			return err
		}
		if err := s.insertOrEvict(ctx, namespace, func() error { return s.insertTags(ctx, tags) }); err != nil {
			return err
		}
		after = tags[len(tags)-1]
	}
}

// tagsAfter returns the next page of the tag rows of after's namespace.
func (s *Store) tagsAfter(ctx context.Context, after tagRow) ([]tagRow, error) {
	const query = "SELECT hour, hash, digest_prefix FROM # WHERE namespace = ? AND (hour, hash, digest_prefix) > (?, ?, ?) ORDER BY " + tagKey + " LIMIT ?"
	scanTag := func(rows *sql.Rows) (tagRow, error) {
		t := tagRow{namespace: after.namespace}
		err := rows.Scan(&t.hour, &t.hash, &t.prefix)
		return t, err
	}
	return s.query(ctx, scanTag, query, after.namespace, after.hour, after.hash, after.prefix, copyPage)
}
