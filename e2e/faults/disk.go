package faults

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"oncegate/internal/testenv"
)

// diskSize is larger than what any scenario writes.
const diskSize = "48m"

// A disk is a small private file system that a scenario can fill.
type disk struct{ dir string }

// newDisk mounts a tmpfs. Without permission to mount, it returns an ordinary directory and
// false.
func newDisk(t testing.TB) (d disk, own bool) {
	t.Helper()
	d.dir = testenv.Dir(t)
	err := syscall.Mount("tmpfs", d.dir, "tmpfs", 0, "size="+diskSize)
	if errors.Is(err, syscall.EPERM) {
		t.Log("cannot test a full disk: mounting a file system requires root")
		return d, false
	}
	if err != nil {
		t.Fatalf("mount: %v", err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(d.dir, 0); err != nil {
			t.Errorf("unmount %s: %v", d.dir, err)
		}
	})
	return d, true
}

// folder makes a folder on the disk.
func (d disk) folder(name string) (string, error) {
	path := filepath.Join(d.dir, name)
	return path, os.Mkdir(path, 0o755)
}

// fill uses up all free space and returns a function that frees it.
func (d disk) fill() (free func() error, err error) {
	path := filepath.Join(d.dir, "full")
	f, err := os.Create(path)
	if err != nil {
		return nil, err
	}
	for size := 1 << 20; size > 0; size /= 2 { // smaller writes fill the last bytes
		for err == nil {
			_, err = f.Write(make([]byte, size))
		}
		if !errors.Is(err, syscall.ENOSPC) {
			return nil, errors.Join(err, f.Close())
		}
		err = nil
	}
	return func() error { return os.Remove(path) }, f.Close()
}
