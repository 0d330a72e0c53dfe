package forward

import (
	"fmt"
	"os"
	"sync"

	"oncegate/internal/disk"
)

// A Disk is where bodies wait that are too large for memory, until they are whole
// and the app is asked. Their files have no name: they are gone with the process,
// however that ends. It bounds them together, and leaves the disk room for what is
// worth more. It is safe for concurrent use; the zero Disk takes nothing.
type Disk struct {
	mu   sync.Mutex // guards what follows
	dir  string
	most int64
	free uint64
	held int64
}

// Limit says in which folder files are made from now on, how many bytes all of
// them may have, and how many they leave free.
func (d *Disk) Limit(dir string, most int64, free uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.dir, d.most, d.free = dir, most, free
}

// Held returns how many bytes are taken.
func (d *Disk) Held() int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.held
}

// piece is how much is taken at a time.
const piece = 256 << 10

// take takes a piece for a file that has so much already.
func (d *Disk) take(has int64) (err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case has+piece > d.most: // it would fit never
		return ErrTooLarge
	case d.held+piece > d.most:
		return ErrNoRoom
	}
	switch free, known, err := disk.Free(d.dir); {
	case err != nil:
		return fmt.Errorf("%w: %w", ErrDisk, err)
	case known && free < d.free+piece:
		return fmt.Errorf("%w: less than %d MiB of the disk of %s is free", ErrDisk, d.free>>20, d.dir)
	}
	d.held += piece
	return nil
}

func (d *Disk) giveBack(n int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.held -= n
}

// A spooledBody is a body on a Disk.
type spooledBody struct {
	*os.File
	disk  *Disk
	taken int64
	size  int64
}

// create makes an empty file for a body of a length; -1: not known.
func (d *Disk) create(length int64) (*spooledBody, error) {
	d.mu.Lock()
	dir, most := d.dir, d.most
	d.mu.Unlock()
	if length > most {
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
func (l *spooledBody) Write(p []byte) (int, error) {
	for l.size+int64(len(p)) > l.taken {
		if err := l.disk.take(l.taken); err != nil {
			return 0, err
		}
		l.taken += piece
	}
	n, err := l.File.Write(p)
	l.size += int64(n)
	if err != nil {
		return n, fmt.Errorf("%w: %w", ErrDisk, err)
	}
	return n, nil
}

// Close implements io.Closer, and gives the room back.
func (l *spooledBody) Close() error {
	err := l.File.Close()
	l.disk.giveBack(l.taken)
	l.taken = 0
	return err
}
