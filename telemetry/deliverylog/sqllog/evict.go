package sqllog

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	sqlite3 "modernc.org/sqlite/lib"

	"oncegate/internal/disk"
	"oncegate/internal/sqliteconn"
)

const (
	// When the SQLite file is full, evictOldest deletes the oldest 1/evictDivisor of a
	// namespace's entries. It deletes at most maxEvicted, so that it takes only a second or
	// two even in a large file.
	evictDivisor = 16
	maxEvicted   = 4 * evictBatch
	// evictBatch limits the rows in one DELETE, and therefore the growth of the write-ahead
	// log.
	evictBatch = 2048
	// evictTries limits how many times one INSERT into a full file deletes old entries and
	// retries. Several tries may be needed, because the first deletions free few whole
	// database pages.
	evictTries = 4
)

// full reports whether err means that the SQLite file cannot grow.
func full(err error) bool {
	return sqliteconn.Code(err) == sqlite3.SQLITE_FULL
}

// insertOrEvict calls exec. If the file has reached its size limit, it deletes the
// namespace's oldest entries and retries.
func (s *Store) insertOrEvict(ctx context.Context, namespace string, exec func() error) error {
	err := exec()
	for range evictTries {
		if s.options.MaxSize == 0 || !full(err) {
			return err
		}
		if err := s.evictOldest(ctx, namespace); err != nil {
			return err
		}
		err = exec()
	}
	return err
}

// evictOldest deletes some of a namespace's oldest entries. It deletes decisions only if there are
// no other entries, so that a flood of deliveries cannot displace the audit log.
func (s *Store) evictOldest(ctx context.Context, namespace string) error {
	var n int64
	count := s.dialect.expand("SELECT count(*) FROM (SELECT 1 FROM @ WHERE namespace = ? LIMIT ?)")
	if err := s.db.QueryRowContext(ctx, count, namespace, evictDivisor*maxEvicted).Scan(&n); err != nil {
		return err
	}
	limit := min(n/evictDivisor+1, maxEvicted)
	deleted, err := s.deleteOldest(ctx, namespace, notAudited, limit)
	if err == nil && deleted == 0 {
		_, err = s.deleteOldest(ctx, namespace, "TRUE", limit)
	}
	if err != nil {
		return err
	}
	// Also delete the tags of the deleted entries. Tag rows record only their hour, so
	// delete all hours up to and including that of the oldest remaining entry. If that hour
	// were kept, a flood of deliveries within it could fill the file with tags.
	oldest, err := s.oldestHour(ctx, namespace)
	if err != nil {
		return err
	}
	return s.purgeTagRows(ctx, namespace, oldest+1)
}

// deleteOldest deletes up to limit entries that meet an SQL condition, and returns their number.
func (s *Store) deleteOldest(ctx context.Context, namespace, condition string, limit int64) (deleted int64, _ error) {
	statement := s.dialect.expand("DELETE FROM @ WHERE rowid IN (SELECT rowid FROM @ WHERE namespace = ? AND " + condition + " ORDER BY last_at LIMIT ?)")
	for left := limit; left > 0; left -= evictBatch {
		done, err := s.db.ExecContext(ctx, statement, namespace, min(left, evictBatch))
		if err != nil {
			return deleted, err
		}
		n, err := done.RowsAffected()
		if err != nil {
			return deleted, err
		}
		deleted += n
	}
	return deleted, nil
}

// oldestHour returns the hour of the oldest entry that is not a decision, or else the current hour.
func (s *Store) oldestHour(ctx context.Context, namespace string) (int64, error) {
	oldest, err := s.integers(ctx, "SELECT last_at FROM @ WHERE namespace = ? AND "+notAudited+" ORDER BY last_at LIMIT 1", namespace)
	if len(oldest) == 0 {
		return hourOf(time.Now()), err
	}
	return hourOf(time.UnixMicro(oldest[0])), err
}

// checkDiskSpace returns an error if the disk is nearly full, so that the delivery log
// cannot use up the space that claims need.
func (s *Store) checkDiskSpace() error {
	if s.file == "" || s.options.MinFreeDisk == 0 {
		return nil
	}
	free, known, err := disk.Free(filepath.Dir(s.file))
	if err != nil {
		return fmt.Errorf("delivery log: check free disk space: %w", err)
	}
	if known && free < uint64(s.options.MinFreeDisk) {
		return fmt.Errorf("delivery log: not writing to %s, because the last %d MiB of the disk are reserved for claims; free some disk space", s.file, s.options.MinFreeDisk>>20)
	}
	return nil
}
