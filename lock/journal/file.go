package journal

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"oncegate/lock"
)

// The first byte of a payload. After it comes the number, and then, of a write, its
// text.
const (
	payloadStrike byte = 1
	payloadWrite  byte = 2
)

// Number implements lock.Journal.
func (j *Journal) Number() uint64 {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.last++
	j.writing[j.last] = false
	return j.last
}

// Write implements lock.Journal.
func (j *Journal) Write(writes []lock.SavedWrite) error {
	var first error
	j.mu.Lock()
	for _, w := range writes {
		flushed := j.writing[w.Number]
		delete(j.writing, w.Number)
		if !flushed {
			first = cmp.Or(first, j.append(w))
		}
	}
	mine := j.written
	j.mu.Unlock()
	return errors.Join(first, j.sync(mine))
}

// append writes one write behind the others. The caller holds mu.
func (j *Journal) append(w lock.SavedWrite) error {
	b := frame(nil, append(binary.AppendUvarint([]byte{payloadWrite}, w.Number), w.Text...))
	n := int64(len(b))
	if int64(len(magic))+j.bytes+n > j.most {
		return ErrFull
	}
	if j.size+n > j.most {
		if err := j.rewrite(); err != nil {
			return err
		}
	}
	if err := j.put(b); err != nil {
		return err
	}
	j.live[w.Number] = span{j.size - n, n}
	j.bytes += n
	return nil
}

// put writes b at the end. The caller holds mu.
func (j *Journal) put(b []byte) error {
	// Dead in this write, or before the next sync: the file ends in a torn record, which
	// scan cuts off; whoever waits for sync was not told that it is kept.
	if _, err := j.file.WriteAt(b, j.size); err != nil {
		// What was written of it lies behind the end, and the next write over it.
		return fmt.Errorf("settle journal: %w", err)
	}
	j.size += int64(len(b))
	j.written++
	return nil
}

// sync returns when the first n writes are on disk. Those who come while it is
// under way share the next.
func (j *Journal) sync(n int64) error {
	j.syncing.Lock()
	defer j.syncing.Unlock()
	if j.synced >= n {
		return nil
	}
	j.mu.Lock()
	upTo, file := j.written, j.file
	j.mu.Unlock()
	err := file.Sync()
	j.mu.Lock()
	now := j.file
	j.mu.Unlock()
	// Where the file was rewritten in the meantime, so were all pending writes.
	if err != nil && now == file {
		return fmt.Errorf("settle journal: %w", err)
	}
	if now != j.named {
		if err := syncDir(filepath.Dir(j.path)); err != nil {
			return err
		}
		j.named = now
	}
	j.synced = upTo
	return nil
}

// Strike implements lock.Journal.
func (j *Journal) Strike(numbers []uint64) {
	j.mu.Lock()
	defer j.mu.Unlock()
	var b []byte
	for _, n := range numbers {
		s, ok := j.live[n]
		if !ok {
			if _, soon := j.writing[n]; soon {
				j.writing[n] = true
			}
			continue
		}
		delete(j.live, n)
		j.bytes -= s.size
		b = frame(b, binary.AppendUvarint([]byte{payloadStrike}, n))
	}
	if len(b) > 0 {
		// Where this fails, they are written again after a restart.
		_ = j.put(b)
	}
	if j.size > idleSize && j.bytes < j.size/2 || len(j.live) == 0 {
		_ = j.rewrite()
	}
}

// rewrite makes the file anew with what is still pending. Where it fails, the old
// file stays. The caller holds mu.
func (j *Journal) rewrite() error {
	if len(j.live) == 0 {
		if err := j.file.Truncate(int64(len(magic))); err != nil {
			return fmt.Errorf("settle journal: %w", err)
		}
		j.size, j.bytes = int64(len(magic)), 0
		return nil
	}
	next, live, size, err := j.copyLive()
	if err != nil {
		return fmt.Errorf("rewrite settle journal: %w", err)
	}
	old := j.file
	j.file, j.live, j.size, j.bytes = next, live, size, size-int64(len(magic))
	if err := old.Close(); err != nil {
		return fmt.Errorf("rewrite settle journal: %w", err)
	}
	return nil
}

// copyLive writes what is pending to a new file, which it puts in the place of the
// old one.
func (j *Journal) copyLive() (_ *os.File, live map[uint64]span, size int64, err error) {
	path := j.path + ".new"
	next, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return nil, nil, 0, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, next.Close(), os.Remove(path))
		}
	}()
	if err := lockFile(next); err != nil {
		return nil, nil, 0, err
	}
	b := []byte(magic)
	live = make(map[uint64]span, len(j.live))
	numbers := make([]uint64, 0, len(j.live))
	for n := range j.live {
		numbers = append(numbers, n)
	}
	slices.Sort(numbers)
	for _, n := range numbers {
		s := j.live[n]
		record := make([]byte, s.size)
		if _, err := j.file.ReadAt(record, s.at); err != nil {
			return nil, nil, 0, err
		}
		live[n] = span{size + int64(len(b)), s.size}
		b = append(b, record...)
		if len(b) >= idleSize {
			if _, err := next.WriteAt(b, size); err != nil {
				return nil, nil, 0, err
			}
			size, b = size+int64(len(b)), b[:0]
		}
	}
	if _, err := next.WriteAt(b, size); err != nil {
		return nil, nil, 0, err
	}
	size += int64(len(b))
	if err := next.Sync(); err != nil {
		return nil, nil, 0, err
	}
	// Dead before the rename: the old file has all of it, and the new one is written over
	// by the next rewrite. Dead after it: the new one has all that is pending, and is
	// synced; its name is made durable by sync, before a write counts on it.
	if err := os.Rename(path, j.path); err != nil {
		return nil, nil, 0, err
	}
	return next, live, size, nil
}

// syncDir makes the names in a folder durable.
func syncDir(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("settle journal: %w", err)
	}
	if err := errors.Join(dir.Sync(), dir.Close()); err != nil {
		return fmt.Errorf("settle journal: %w", err)
	}
	return nil
}
