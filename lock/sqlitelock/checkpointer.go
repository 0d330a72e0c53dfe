package sqlitelock

import (
	"context"
	"sync/atomic"
	"time"

	"oncegate/internal/sqliteconn"
)

const (
	// betweenCheckpoints is how long the log is left alone after a commit or a
	// checkpoint. A commit beside a checkpoint waits for the disk behind it, so many
	// small ones, whose pages are soon written, are felt less than a few large ones.
	betweenCheckpoints = 60 * time.Millisecond
	// emptyAfter is how long nobody has written when the log may be emptied, and
	// emptyEvery how often it is where nothing was forgotten.
	emptyAfter = time.Second
	emptyEvery = 10 * time.Minute
	// closeLimit is how long close tries to empty the log.
	closeLimit = 2 * time.Second
	// longLog is from how many pages on (8 MiB) the log is to begin anew.
	longLog = 2048
)

// A checkpointer moves what was committed from the write-ahead log into the file,
// beside the writer: left to commits, one claim in a hundred or so would wait for
// the pages of all those before it. The log begins anew only when all of it was
// moved, which never is so beside a busy writer: the last few pages the writer
// moves itself, between two transactions (see finish).
//
// What was forgotten is not to be found in the log, so it is emptied then. Otherwise
// its file is used again: a commit that makes it longer waits for the file system's
// journal too.
type checkpointer struct {
	notified  chan struct{}
	almost    atomic.Bool // all but a few pages of a long log were moved
	forgotten atomic.Bool // the log holds what a change with Scrub has replaced
	quit      context.CancelFunc
	done      chan struct{}    // closed when the goroutine has ended
	conn      *sqliteconn.Conn // that goroutine's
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

// notify says that there is something to move.
func (c *checkpointer) notify() {
	select {
	case c.notified <- struct{}{}:
	default:
	}
}

func (c *checkpointer) run(ctx context.Context) {
	defer close(c.done)
	var emptied time.Time
	for idle := time.NewTimer(emptyAfter); ; idle.Reset(emptyAfter) {
		select {
		case <-c.notified:
		case <-idle.C:
			if (c.forgotten.Load() || time.Since(emptied) > emptyEvery) && c.empty() {
				emptied = time.Now()
			}
			continue
		case <-ctx.Done():
			return
		}
		select {
		case <-time.After(betweenCheckpoints):
			c.move()
			if c.forgotten.Load() { // a server may never be idle
				c.empty()
			}
		case <-ctx.Done():
			return
		}
	}
}

// move makes a checkpoint. Where one fails, what was committed is as safe in the log, and
// the next one, a commit from some size on, or the last Close moves it.
func (c *checkpointer) move() {
	// If the log is long, a second pass copies the pages that were committed during the
	// first. That leaves few pages for the writer to copy in finish.
	for range 2 {
		if pages, err := c.conn.Checkpoint(sqliteconn.Passive); err != nil || pages <= longLog {
			return
		}
	}
	c.almost.Store(true)
}

// finish moves what is left of a log that was almost moved. The writer calls it outside a
// transaction, with its own connection.
func (c *checkpointer) finish(writer *sqliteconn.Conn) {
	if c.almost.CompareAndSwap(true, false) {
		_, _ = writer.Checkpoint(sqliteconn.Passive) // see move
	}
}

// empty empties the log, and reports whether it could: nobody must read or write.
func (c *checkpointer) empty() bool {
	forgotten := c.forgotten.Swap(false)
	_, err := c.conn.Checkpoint(sqliteconn.Truncate)
	if err != nil && forgotten {
		c.forgotten.Store(true)
	}
	return err == nil
}

// close ends the checkpointer, after the checkpoint that is under way. A command that
// forgets an event ends at once, while the server keeps the log.
func (c *checkpointer) close() {
	c.quit()
	<-c.done
	if c.forgotten.Load() && c.conn.Exec("PRAGMA busy_timeout(200)") == nil {
		// That waits for the server's writer, but not for its checkpoint.
		for began := time.Now(); !c.empty() && time.Since(began) < closeLimit; {
			time.Sleep(betweenCheckpoints / 4)
		}
	}
	c.conn.Close()
}
