package untrusted

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// CreateForOwner lets root create an empty, private file in another user's folder, and gives it to
// that user. For any other caller or folder, it does nothing. It never touches an existing file, and
// never follows a link in the file's place.
func CreateForOwner(name string) error {
	folder, err := os.Stat(filepath.Dir(name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil || os.Geteuid() != 0 || !OwnedByOther(folder) {
		return err
	}
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return errors.Join(f.Chown(OwnerOf(folder)), f.Close())
}
