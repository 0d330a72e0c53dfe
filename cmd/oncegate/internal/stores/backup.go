package stores

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"oncegate/lock/store/sqlitestore"
)

// Backup writes a consistent copy of the SQLite store at path to a new, private file. The file gets its
// name only when it is complete. If that name exists, the error wraps [fs.ErrExist].
func Backup(ctx context.Context, path, name string) error {
	if _, err := os.Lstat(name); err == nil {
		return fs.ErrExist
	}
	return withCopy(ctx, path, filepath.Dir(name), func(f *os.File) error {
		if err := f.Sync(); err != nil {
			return err
		}
		// Reserve the name, because Rename would replace a file that has appeared meanwhile.
		reserved, err := os.OpenFile(name, os.O_CREATE|os.O_EXCL, 0o600)
		if err != nil {
			return err
		}
		if err := errors.Join(reserved.Close(), os.Rename(f.Name(), name)); err != nil {
			return errors.Join(err, os.Remove(name))
		}
		return nil
	})
}

// WriteBackup is like [Backup], but writes the copy to w. It needs room for the copy in [os.TempDir].
func WriteBackup(ctx context.Context, path string, w io.Writer) error {
	return withCopy(ctx, path, os.TempDir(), func(f *os.File) error {
		// Remove the copy first, because a broken pipe ends the process.
		if err := os.RemoveAll(filepath.Dir(f.Name())); err != nil {
			return err
		}
		_, err := io.Copy(w, f)
		return err
	})
}

// withCopy copies the store at path to a temporary folder in dir, and calls use with the copy.
func withCopy(ctx context.Context, path, dir string, use func(*os.File) error) error {
	if err := checkSQLiteFile(path); err != nil {
		return err
	}
	dir, err := os.MkdirTemp(dir, ".oncegate-unfinished-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	name := filepath.Join(dir, "copy")
	if err := sqlitestore.Backup(ctx, path, name); err != nil {
		return err
	}
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	return use(f)
}
