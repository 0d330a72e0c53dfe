// Package journal keeps on disk, across restarts, the writes that the store of claims
// did not take in time: it is a lock.Journal.
//
// It is a plain file and no SQLite database, because pods may keep their journals on a
// shared network volume, where SQLite in WAL mode is not safe.
package journal

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"sync"

	"oncegate/lock"
)

const (
	// DefaultSize bounds a journal's file, in bytes, where nothing else is said.
	DefaultSize = 256 << 20
	// A file this small is not worth rewriting.
	idleSize = 1 << 20
	// So many processes can keep a journal in one folder.
	mostJournals = 64

	magic = "oncegate journal 1\n"
	// Before each payload: its length and its CRC-32C, little endian.
	headSize = 8
)

// ErrFull says that a journal has reached its bound.
var ErrFull = errors.New("the settle journal is full")

// ErrBusy says that every journal of a folder is another process's.
var ErrBusy = errors.New("all settle journals are in use")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// A Journal is a file of checked records that only grows, until nothing in it
// is pending any more; then it begins anew. What it holds may be given out twice,
// which the versions of claims make harmless. It contains answers of the app and,
// where they are kept, requests: nobody but its user can read it, and where they are
// encrypted in the store they are here.
//
// It is safe for concurrent use.
type Journal struct {
	path string
	most int64
	// Found says what the files held when they were opened.
	Found Recovery

	mu    sync.Mutex // guards what follows
	file  *os.File
	size  int64           // up to where the file is sound
	live  map[uint64]span // pending writes, by number
	bytes int64           // of the pending writes
	last  uint64          // the last number given
	// writing holds the numbers given to what is not written yet, and whether
	// that was flushed in the meantime.
	writing map[uint64]bool
	found   []lock.SavedWrite // until they are taken
	written int64             // counts writes

	syncing sync.Mutex // held through an fsync; taken before mu
	synced  int64      // writes that are on disk; guarded by syncing
	named   *os.File   // the file whose name is on disk; guarded by syncing
}

// A Recovery says what was found in the files of a journal.
type Recovery struct {
	Pending int   // pending writes
	Torn    int64 // bytes cut off at the end of a file: a write that a crash broke off
	Damaged int   // records that could not be read, and are lost; neighbours may count as one
	Skipped error // why files were left as they are, with what they hold
}

// A span is where a record lies in the file, head included.
type span struct{ at, size int64 }

// Open opens a journal in a folder, and takes over what other journals
// there still hold whose process has ended; one that it can't is left, and named in
// Found. Most bounds its file, in bytes; zero means [DefaultSize]. Where the file system
// can't lock files, one process has the folder for itself.
func Open(dir string, most int64) (*Journal, error) {
	if most == 0 {
		most = DefaultSize
	}
	var j *Journal
	var skipped error
	for i := range mostJournals {
		path := filepath.Join(dir, fmt.Sprintf("settles-%d.journal", i))
		_, missing := os.Stat(path)
		if j != nil && errors.Is(missing, os.ErrNotExist) {
			continue
		}
		next, err := open(path, most)
		switch {
		case errors.Is(err, ErrBusy):
			continue
		case err != nil && j == nil && missing != nil: // the folder is at fault, not a file
			return nil, errors.Join(skipped, err)
		case err == nil && j == nil:
			j = next
		case err == nil:
			err = j.adopt(next)
		}
		skipped = errors.Join(skipped, err)
	}
	if j == nil {
		return nil, fmt.Errorf("open a settle journal in %s: %w", dir, cmp.Or(skipped, ErrBusy))
	}
	j.Found.Skipped = skipped
	return j, nil
}

// Adopt implements lock.Journal. Who dies between the copy and the removal has it written twice,
// which changes nothing.
func (j *Journal) Adopt() ([]lock.SavedWrite, error) {
	if !filesLock {
		return nil, nil
	}
	var errs []error
	for i := range mostJournals {
		path := filepath.Join(filepath.Dir(j.path), fmt.Sprintf("settles-%d.journal", i))
		if _, err := os.Stat(path); path == j.path || errors.Is(err, os.ErrNotExist) {
			continue
		}
		next, err := open(path, j.most)
		if errors.Is(err, ErrBusy) {
			continue
		}
		if err == nil {
			err = j.adopt(next)
		}
		if err == nil && next.Found.Damaged > 0 {
			err = fmt.Errorf("%d records of %s could not be read; the claims they settle will be found lapsed", next.Found.Damaged, path)
		}
		errs = append(errs, err)
	}
	return j.Take(), errors.Join(errs...)
}

// openLocked opens and locks the file at path. Whoever had the lock before may have
// removed the file, or put another in its place, since it was opened: a lock on a file
// without a name is worth nothing, so then it is tried again.
func openLocked(path string) (*os.File, error) {
	for {
		file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
		if err != nil {
			return nil, fmt.Errorf("open settle journal: %w", err)
		}
		if err := lockFile(file); err != nil {
			return nil, errors.Join(fmt.Errorf("lock settle journal %s: %w", path, err), file.Close())
		}
		mine, err := file.Stat()
		if err != nil {
			return nil, errors.Join(fmt.Errorf("settle journal: %w", err), file.Close())
		}
		if named, err := os.Stat(path); err == nil && os.SameFile(mine, named) {
			return file, nil
		}
		if err := file.Close(); err != nil {
			return nil, fmt.Errorf("settle journal: %w", err)
		}
	}
}

// open opens, locks and reads one file.
func open(path string, most int64) (j *Journal, err error) {
	file, err := openLocked(path)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, file.Close())
		}
	}()
	if err := file.Chmod(0o600); err != nil {
		return nil, fmt.Errorf("settle journal: %w", err)
	}
	j = &Journal{path: path, most: most, file: file, live: map[uint64]span{}, writing: map[uint64]bool{}}
	data, err := io.ReadAll(file)
	if err != nil {
		return nil, fmt.Errorf("read settle journal: %w", err)
	}
	if err := j.scan(data); err != nil {
		return nil, fmt.Errorf("settle journal %s: %w", path, err)
	}
	if err := j.file.Truncate(j.size); err != nil {
		return nil, fmt.Errorf("settle journal: %w", err)
	}
	if j.size == 0 {
		if err := j.begin(); err != nil {
			return nil, err
		}
	}
	return j, nil
}

// begin writes the head of an empty file, and makes its name durable.
func (j *Journal) begin() error {
	if _, err := j.file.WriteAt([]byte(magic), 0); err != nil {
		return fmt.Errorf("settle journal: %w", err)
	}
	j.size = int64(len(magic))
	if err := j.file.Sync(); err != nil {
		return fmt.Errorf("settle journal: %w", err)
	}
	return syncDir(filepath.Dir(j.path))
}

// adopt takes over another journal's pending writes, all or none, removes its file, and
// closes it.
func (j *Journal) adopt(o *Journal) (err error) {
	defer func() { err = errors.Join(err, o.Close()) }()
	numbers := make([]uint64, len(o.found))
	for i := range o.found {
		numbers[i] = j.Number()
		o.found[i].Number = numbers[i]
	}
	if len(o.found) > 0 {
		if err := j.Write(o.found); err != nil {
			j.Strike(numbers) // nobody would send these copies, nor take them off
			return fmt.Errorf("take over %s: %w", o.path, err)
		}
	}
	// Dead before the other file is removed: both have its writes, and both are sent;
	// the second finds the first's made.
	j.found = append(j.found, o.found...)
	j.Found.Pending += o.Found.Pending
	j.Found.Torn += o.Found.Torn
	j.Found.Damaged += o.Found.Damaged
	if err := os.Remove(o.path); err != nil {
		return fmt.Errorf("settle journal: %w", err)
	}
	return nil
}

// Close releases the file. Pending writes stay in it.
func (j *Journal) Close() error {
	j.syncing.Lock()
	defer j.syncing.Unlock()
	j.mu.Lock()
	defer j.mu.Unlock()
	if err := j.file.Close(); err != nil {
		return fmt.Errorf("settle journal: %w", err)
	}
	return nil
}

// Take implements lock.Journal.
func (j *Journal) Take() []lock.SavedWrite {
	j.mu.Lock()
	defer j.mu.Unlock()
	found := j.found
	j.found = nil
	return found
}

// Has implements lock.Journal.
func (j *Journal) Has(number uint64) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	_, ok := j.live[number]
	return ok
}

// frame appends a payload with its head.
func frame(b, payload []byte) []byte {
	b = binary.LittleEndian.AppendUint32(b, uint32(len(payload)))
	b = binary.LittleEndian.AppendUint32(b, crc32.Checksum(payload, castagnoli))
	return append(b, payload...)
}
