package continuity

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"oncegate/lock"
	"oncegate/lock/document"
)

// A checkpoint is a counter in the store that replicas keep increasing. If it is ever lower
// than a value that was written earlier, the store has lost writes, as after a restore from
// a backup. Timeline is a random ID that changes whenever the counter restarts from zero.
type checkpoint struct {
	Timeline lock.Token `json:"timeline"`
	Counter  uint64     `json:"counter"`
	// Restored is true while the inbox is being held after a restore.
	Restored bool `json:"restored,omitempty"`
	// Copying is the name of the record of an unfinished [Copy] into this store, or "".
	Copying string `json:"copying,omitempty"`
	// Loss is the last loss that a replica has detected. It is kept when the timeline changes.
	Loss Loss `json:"loss,omitzero"`
}

const checkpointName = "checkpoint"

// continues reports whether c shows that the store has not been restored or replaced since
// the earlier checkpoint was read. It returns false if earlier is zero.
func (c checkpoint) continues(earlier checkpoint) bool {
	return earlier != checkpoint{} && !c.Restored && c.Copying == "" && c.Timeline == earlier.Timeline && c.Counter >= earlier.Counter
}

func (r records) readCheckpoint(ctx context.Context) (*document.Document[checkpoint], error) {
	found, err := read[checkpoint](ctx, r, "", checkpointName)
	if err != nil {
		return &document.Document[checkpoint]{}, err
	}
	return found[0], nil
}

// A localCopy keeps on disk the last [checkpoint] counter that this host wrote to the store,
// so that a restore can be detected after a restart. There is one file for each
// checkpoint.Timeline. Old files are kept, because the same backup may be restored again.
type localCopy struct {
	dir    string
	log    *slog.Logger
	last   checkpoint // in case the file cannot be written
	saved  time.Time  // when last was set
	warned bool
}

func (l *localCopy) path(timeline lock.Token) string {
	return filepath.Join(l.dir, fmt.Sprintf("checkpoint-%x", timeline[:]))
}

// load returns the last counter that this host wrote for the given checkpoint.Timeline, from
// the file or from memory. It returns zero if neither has one.
func (l *localCopy) load(timeline lock.Token) uint64 {
	text, _ := os.ReadFile(l.path(timeline))
	counter, err := strconv.ParseUint(string(text), 10, 64)
	if err != nil {
		counter = 0
	}
	if l.last.Timeline == timeline {
		return max(counter, l.last.Counter)
	}
	return counter
}

// savedAt returns when this host wrote the counter that load returns, or zero if that is not known.
func (l *localCopy) savedAt(timeline lock.Token) time.Time {
	if l.last.Timeline == timeline && l.last.Counter == l.load(timeline) {
		return l.saved
	}
	info, err := os.Stat(l.path(timeline))
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}

// save writes c's counter to the local file. It overwrites the file in place with a fixed
// width, so a crash cannot erase the previous value. It does not call fsync: an outdated
// value is lower than the store's, so it cannot be mistaken for a restore.
func (l *localCopy) save(c checkpoint) {
	l.last = c
	l.saved = time.Now()
	_ = os.MkdirAll(l.dir, 0o700) // OpenFile reports the consequence
	f, err := os.OpenFile(l.path(c.Timeline), os.O_WRONLY|os.O_CREATE, 0o600)
	if err == nil {
		_, err = fmt.Fprintf(f, "%020d", c.Counter)
		err = errors.Join(err, f.Close())
	}
	if err != nil && !l.warned {
		l.warned = true
		l.log.Warn("could not save the checkpoint in state_dir; a restored store may go unnoticed after a restart", "error", err)
	}
}
