package faults

import (
	"context"
	"database/sql"
	"fmt"
	"time"
)

// A Clock controls the store's clock, which determines when leases and app limits expire.
// SQLite uses oncegate's own clock, which libfaketime cannot change in a static binary. For
// SQLite, Clock therefore simulates moving the clock forward by moving all stored timestamps
// back, and vice versa.
type Clock struct {
	Store *Store
	File  string // path of the SQLite database
}

// Move advances the clock, or sets it back if by is negative.
func (c Clock) Move(ctx context.Context, by time.Duration) error {
	if c.Store.Server == nil {
		return shiftTimestamps(ctx, c.File, -by)
	}
	return c.Store.setClock(c.Store.ahead + by)
}

// setClock sets the offset of the server's clock from the host's.
func (s *Store) setClock(ahead time.Duration) error {
	if s.Server == nil {
		return nil
	}
	s.ahead = ahead
	return s.clock.Set(ahead)
}

// shiftTimestamps adds by to every timestamp in a SQLite claims table.
func shiftTimestamps(ctx context.Context, path string, by time.Duration) error {
	db, err := sql.Open("sqlite", "file:"+path+"?_pragma=busy_timeout(5000)")
	if err != nil {
		return err
	}
	_, err = db.ExecContext(ctx, `UPDATE claims SET lease_until = lease_until + ?1, runs_until = runs_until + ?1, due_at = due_at + ?1,
		expires_at = expires_at + ?1, first_seen = first_seen + ?1, last_seen = last_seen + ?1, written_at = written_at + ?1`, by.Microseconds())
	if err != nil {
		err = fmt.Errorf("shift timestamps in %s: %w", path, err)
	}
	return firstError(err, db.Close())
}
