package sqliteconn

import (
	"errors"
	"io/fs"
	"os"
	"sync"
)

// creating is held while CreateFile has a descriptor open. Without it, a second
// caller could see the new file and lock it through SQLite, and the first
// caller's Close would then drop that lock.
var creating sync.Mutex

// CreateFile creates an empty database file that only its owner can access.
// If the file already exists, CreateFile does not open it, so that the process
// keeps its locks.
func CreateFile(path string) error {
	creating.Lock()
	defer creating.Unlock()
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	return f.Close()
}
