package sqlitelock

import (
	"context"
	"sync/atomic"
	"time"

	"oncegate/internal/sqliteconn"
)

const (
	// betweenCheckpoints is the delay before each checkpoint. Commits compete with
	// checkpoints for the disk, so many small checkpoints affect latency less than a few
	// large ones.
	betweenCheckpoints = 60 * time.Millisecond
	// commitsPerCheckpoint is the number of commits that trigger a checkpoint. A checkpoint
	// needs up to three disk syncs, so waiting spreads that cost over many commits.
	commitsPerCheckpoint = 64
	// The write-ahead log is truncated when there has been no write for truncateAfter, but
	// at most once per truncateEvery. These limits do not apply if the log contains data
	// that an operator has erased.
	truncateAfter = time.Second
	truncateEvery = 10 * time.Minute
	// closeLimit is how long close tries to truncate the log.
	closeLimit = 2 * time.Second
	// longLog is the size in pages (8 MiB) above which the write-ahead log is copied
	// completely into the database, so that SQLite can reuse the log from its start.
	longLog = 2048
)

// A checkpointer copies committed pages from the write-ahead log into the database in the
// background. With SQLite's automatic checkpoints, about one commit in a hundred would have
// to do this work.
//
// SQLite reuses the log from its start only when every page has been copied. Under constant
// writes the checkpointer never catches up, so the goroutine that runs write transactions
// copies the last pages itself (see finish).
//
// The log is truncated promptly if it contains data that an operator has erased. Otherwise
// it is rarely truncated, because a commit that grows the file must also wait for the file
// system's journal.
type checkpointer struct {
	notified   chan struct{}
	commits    atomic.Int64 // since the last checkpoint
	almostDone atomic.Bool  // a checkpoint has copied all but a few pages of a long write-ahead log
	needsScrub atomic.Bool  // the write-ahead log still contains data that an operator has erased
	quit       context.CancelFunc
	done       chan struct{}    // closed when the goroutine has ended
	conn       *sqliteconn.Conn // used only by the goroutine, and then by close
}

func startCheckpointer(path string) (*checkpointer, error) {
	conn, err := sqliteconn.Open(path, checkpointing)
	if err != nil {
		return nil, err
	}
	ctx, quit := context.WithCancel(context.Background())
	c := &checkpointer{conn: conn, notified: make(chan struct{}, 1), quit: quit, done: make(chan struct{})}
	go c.run(ctx)
	return c, nil
}

// notify records that a transaction has committed, and requests a checkpoint if one is due.
func (c *checkpointer) notify() {
	commits := c.commits.Add(1)
	if commits < commitsPerCheckpoint && !c.needsScrub.Load() {
		return
	}
	select {
	case c.notified <- struct{}{}:
	default:
	}
}

func (c *checkpointer) run(ctx context.Context) {
	defer close(c.done)
	var emptied time.Time
	for idle := time.NewTimer(truncateAfter); ; idle.Reset(truncateAfter) {
		select {
		case <-c.notified:
		case <-idle.C:
			if c.commits.Load() > 0 {
				break // the timer has expired, so checkpoint without waiting for commitsPerCheckpoint
			}
			if (c.needsScrub.Load() || time.Since(emptied) > truncateEvery) && c.truncate() {
				emptied = time.Now()
			}
			continue
		case <-ctx.Done():
			return
		}
		select {
		case <-time.After(betweenCheckpoints):
			c.checkpoint()
			if c.needsScrub.Load() { // a server may never be idle
				c.truncate()
			}
		case <-ctx.Done():
			return
		}
	}
}

// checkpoint copies the log into the database. Errors are ignored, because the data stays
// safe in the log until a later checkpoint.
func (c *checkpointer) checkpoint() {
	c.commits.Store(0)
	// If the write-ahead log exceeds longLog, a second pass copies the pages that were
	// committed during the first. That leaves few pages for finish, which delays writes
	// while it runs.
	for range 2 {
		if pages, err := c.conn.Checkpoint(sqliteconn.Passive); err != nil || pages <= longLog {
			return
		}
	}
	c.almostDone.Store(true)
}

// finish copies the last pages of the write-ahead log, if the log exceeded longLog and the
// background checkpoint has copied the rest. Store.write calls it between transactions, so
// that this process adds no pages meanwhile.
func (c *checkpointer) finish(writer *sqliteconn.Conn) {
	if c.almostDone.CompareAndSwap(true, false) {
		_, _ = writer.Checkpoint(sqliteconn.Passive) // a failure is harmless; see checkpoint
	}
}

// truncate empties the log and reports whether it succeeded. It fails while another
// connection is reading or writing.
func (c *checkpointer) truncate() bool {
	forgotten := c.needsScrub.Swap(false)
	_, err := c.conn.Checkpoint(sqliteconn.Truncate)
	if err != nil && forgotten {
		c.needsScrub.Store(true)
	}
	return err == nil
}

// close stops the checkpointer and truncates the log if it contains erased data. This
// matters for a command that erases an event and exits while a server keeps the log open.
func (c *checkpointer) close() {
	c.quit()
	<-c.done
	if c.needsScrub.Load() && c.conn.Exec("PRAGMA busy_timeout(200)") == nil {
		// busy_timeout waits for another process's writes but not for its checkpoints, so
		// retry.
		for began := time.Now(); !c.truncate() && time.Since(began) < closeLimit; {
			time.Sleep(betweenCheckpoints / 4)
		}
	}
	c.conn.Close()
}
