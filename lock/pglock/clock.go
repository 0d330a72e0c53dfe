package pglock

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
)

// Now returns the server's time, for diagnosing clock skew. The claim protocol does not use
// it.
func (s *Store) Now(ctx context.Context) (time.Time, error) {
	var now int64
	err := s.read(ctx, "get server time", func(c *pgx.Conn) error {
		return c.QueryRow(ctx, `SELECT `+micros("clock_timestamp()")).Scan(&now)
	})
	if err != nil {
		return time.Time{}, err
	}
	return time.UnixMicro(now), nil
}
