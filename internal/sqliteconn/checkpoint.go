package sqliteconn

import (
	"context"
	"errors"
)

// A CheckpointMode is a mode of https://sqlite.org/pragma.html#pragma_wal_checkpoint.
type CheckpointMode string

const (
	// Passive copies as many pages as it can without waiting for other connections.
	Passive CheckpointMode = "PASSIVE"
	// Truncate copies all pages and empties the log, or fails.
	Truncate CheckpointMode = "TRUNCATE"
)

var errCheckpointBlocked = errors.New("the checkpoint was blocked by another connection")

// Checkpoint copies pages from the write-ahead log into the database file and
// returns the number of pages in the log.
func (c *Conn) Checkpoint(mode CheckpointMode) (pages int, err error) {
	var blocked bool
	var copied int
	row := c.conn.QueryRowContext(context.Background(), "PRAGMA wal_checkpoint("+string(mode)+")")
	if err := row.Scan(&blocked, &pages, &copied); err != nil {
		return 0, err
	}
	if blocked {
		return 0, errCheckpointBlocked
	}
	return pages, nil
}
