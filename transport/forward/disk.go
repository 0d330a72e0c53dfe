package forward

import (
	"fmt"
	"io"
	"os"
	"sync"

	"oncegate/internal/disk"
)

// A Disk buffers bodies that are too large for memory. It limits their total size
// and keeps a minimum of disk space free. Files are unlinked when they are created, so they
// disappear even after a crash.
//
// A Disk is safe for concurrent use. It rejects all bodies until Limit is called.
type Disk struct {
	mu       sync.Mutex // guards the fields below
	dir      string
	maxBytes int64
	free     uint64
	reserved int64
}

// Limit sets the directory for new files, the maximum total size of all files, and the disk
// space to keep free. Sizes are in bytes.
func (d *Disk) Limit(dir string, maxBytes int64, free uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.dir = dir
	d.maxBytes = maxBytes
	d.free = free
}

// Reserved returns the number of bytes currently reserved.
func (d *Disk) Reserved() int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.reserved
}

// Buffer reads body to its end and returns a copy, which the caller must close. A small body
// stays in memory. Errors from body are returned unchanged.
func (d *Disk) Buffer(body io.Reader) (io.ReadCloser, error) {
	start, err := io.ReadAll(io.LimitReader(body, firstSpool))
	if err != nil {
		return nil, err
	}
	if len(start) < firstSpool {
		return memoryBody(start), nil
	}
	file, err := d.create(-1)
	if err != nil {
		return nil, err
	}
	// Hide the file's ReadFrom method, which would bypass the size limits.
	_, err = io.Copy(struct{ io.Writer }{file}, io.MultiReader(memoryBody(start), body))
	if err == nil {
		_, err = file.Seek(0, io.SeekStart)
	}
	if err != nil {
		file.Close()
		return nil, err
	}
	return file, nil
}

// diskStep is the number of bytes reserved at a time.
const diskStep = 256 << 10

// reserve reserves diskStep more bytes for a file that already has current bytes reserved.
func (d *Disk) reserve(current int64) (err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case current+diskStep > d.maxBytes: // too large even without other files
		return ErrTooLarge
	case d.reserved+diskStep > d.maxBytes:
		return ErrNoCapacity
	}
	switch free, known, err := disk.Free(d.dir); {
	case err != nil:
		return fmt.Errorf("%w: %w", ErrDisk, err)
	case known && free < d.free+diskStep:
		return fmt.Errorf("%w: less than %d MiB is free in %s", ErrDisk, d.free>>20, d.dir)
	}
	d.reserved += diskStep
	return nil
}

func (d *Disk) release(n int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.reserved -= n
}

// A spooledBody is a body in a temporary file.
type spooledBody struct {
	*os.File
	disk     *Disk
	reserved int64
	size     int64
}

// create creates a file for a body of the given length, which is -1 if unknown.
func (d *Disk) create(length int64) (*spooledBody, error) {
	d.mu.Lock()
	dir, maxBytes := d.dir, d.maxBytes
	d.mu.Unlock()
	if length > maxBytes {
		return nil, ErrTooLarge
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDisk, err)
	}
	f, err := os.CreateTemp(dir, "oncegate-body-*")
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDisk, err)
	}
	if err := os.Remove(f.Name()); err != nil {
		f.Close()
		return nil, fmt.Errorf("%w: %w", ErrDisk, err)
	}
	return &spooledBody{File: f, disk: d}, nil
}

// Write implements io.Writer.
func (b *spooledBody) Write(p []byte) (int, error) {
	for b.size+int64(len(p)) > b.reserved {
		if err := b.disk.reserve(b.reserved); err != nil {
			return 0, err
		}
		b.reserved += diskStep
	}
	n, err := b.File.Write(p)
	b.size += int64(n)
	if err != nil {
		return n, fmt.Errorf("%w: %w", ErrDisk, err)
	}
	return n, nil
}

// Close closes the file and releases its reserved space.
func (b *spooledBody) Close() error {
	err := b.File.Close()
	b.disk.release(b.reserved)
	b.reserved = 0
	return err
}
