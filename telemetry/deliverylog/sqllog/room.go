package sqllog

import (
	"context"
	"time"

	sqlite3 "modernc.org/sqlite/lib"

	"oncegate/internal/sqliteconn"
)

const (
	// Room is made of one entry in roomPart, and of roomMost at the most, so that
	// it takes a second or two in a large file as well.
	roomPart = 16
	roomMost = 4 * roomAtOnce
	// roomAtOnce bounds the rows of one DELETE, which lie all over the file, and
	// with them the write-ahead log.
	roomAtOnce = 2048
	// roomTries bounds how often room is made for one INSERT: what was removed
	// leaves holes in pages, and few whole pages at first.
	roomTries = 4
)

// full reports whether SQLite's file is as large as it may be.
func full(err error) bool {
	return sqliteconn.Code(err) == sqlite3.SQLITE_FULL
}

// insertOverOldest is exec, and where the file is as large as it may be, the
// oldest entries of the namespace make room.
func (s *Store) insertOverOldest(ctx context.Context, namespace string, exec func() error) error {
	err := exec()
	for range roomTries {
		if s.options.Most == 0 || !full(err) {
			return err
		}
		if err := s.makeRoom(ctx, namespace); err != nil {
			return err
		}
		err = exec()
	}
	return err
}

func (s *Store) makeRoom(ctx context.Context, namespace string) error {
	var n int64
	count := s.dialect.text("SELECT count(*) FROM (SELECT 1 FROM @ WHERE namespace = ? LIMIT ?)")
	if err := s.db.QueryRowContext(ctx, count, namespace, roomPart*roomMost).Scan(&n); err != nil {
		return err
	}
	for left := min(n/roomPart+1, roomMost); left > 0; left -= roomAtOnce {
		if _, err := s.db.ExecContext(ctx, s.dialect.text("DELETE FROM @ WHERE rowid IN (SELECT rowid FROM @ WHERE namespace = ? ORDER BY last_at LIMIT ?)"),
			namespace, min(left, roomAtOnce)); err != nil {
			return err
		}
	}
	// Tags go by the hour. Those of the oldest entries that are left go too: a flood may
	// fill the file many times within it.
	oldest, err := s.integers(ctx, "SELECT coalesce(min(last_at), ?) FROM @ WHERE namespace = ?", time.Now().UnixMicro(), namespace)
	if err != nil {
		return err
	}
	return s.purgePostings(ctx, namespace, hourOf(time.UnixMicro(oldest[0]))+1)
}
