package redislock

import (
	"context"
	"time"
)

// Now returns the server's time. The claim protocol does not use it.
func (s *Store) Now(ctx context.Context) (now time.Time, err error) {
	err = s.reading(ctx, "get server time", func() (err error) {
		now, err = s.client.Time(ctx).Result()
		return err
	})
	return now, err
}
