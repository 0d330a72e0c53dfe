package mysqllock

import (
	"context"
	"time"
)

// Now returns the server's time, for diagnosing clock skew. The claim protocol does not use
// it.
func (s *Store) Now(ctx context.Context) (time.Time, error) {
	var micros int64
	err := s.read(ctx, "get server time", func() error {
		return s.db.QueryRowContext(ctx, "SELECT CAST(UNIX_TIMESTAMP(NOW(6)) * 1000000 AS SIGNED)").Scan(&micros)
	})
	return time.UnixMicro(micros), err
}
