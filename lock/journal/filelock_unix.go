//go:build unix

package journal

import (
	"errors"
	"os"
	"syscall"
)

// filesLock says that a file of another process's that lives is known as such.
const filesLock = true

// lockFile makes the file this process's own until it is closed.
func lockFile(f *os.File) error {
	err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return ErrBusy
	}
	return err
}
