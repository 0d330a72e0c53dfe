package sqlitestore

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"oncegate/lock"
)

// files records the identity of the database, -wal and -shm files when they were opened. If
// one is deleted or replaced, SQLite keeps writing to the old file, and those writes are
// lost when the process exits.
type files map[string]os.FileInfo

// filesAt stats the database files. The -wal and -shm files may be missing.
func filesAt(path string) (files, error) {
	f := files{}
	for _, name := range []string{path, path + "-wal", path + "-shm"} {
		info, err := os.Stat(name)
		switch {
		case err == nil:
			f[name] = info
		case name == path || !errors.Is(err, fs.ErrNotExist):
			return nil, fmt.Errorf("sqlite: %w: %w", lock.ErrUnavailable, err)
		}
	}
	return f, nil
}

// check returns lock.ErrUnusable if a file has been removed or replaced.
func (f files) check() error {
	for name, info := range f {
		now, err := os.Stat(name)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			return unusable(name + " was removed while it was in use, so no events can be claimed; restore the file if possible and restart oncegate")
		case err != nil:
			return fmt.Errorf("sqlite: %w: %w", lock.ErrUnavailable, err)
		case !os.SameFile(info, now):
			return unusable(name + " was replaced while it was in use, so no events can be claimed; check that it is the correct file and restart oncegate")
		}
	}
	return nil
}

// checkSameFile remembers the database file on the first call. Later calls return
// lock.ErrUnusable if the file has been removed or replaced.
func (s *Store) checkSameFile(now files) error {
	first := files{s.path: now[s.path]}
	if s.first.CompareAndSwap(nil, &first) {
		return nil
	}
	return s.first.Load().check()
}
