package journal

import (
	"errors"
	"fmt"
	"io"
	"os"
)

// Unsaved returns the number of writes in the journals of dir that have not reached the store.
// It changes no file. The error wraps [ErrBusy] if a process has one of the journals open.
func Unsaved(dir string) (total int, err error) {
	for i := range maxJournals {
		n, err := unsavedIn(pathOf(dir, i))
		if err != nil {
			return 0, fmt.Errorf("journal %s: %w", pathOf(dir, i), err)
		}
		total += n
	}
	return total, nil
}

func unsavedIn(path string) (int, error) {
	file, err := os.Open(path)
	if errors.Is(err, os.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	defer file.Close()
	if err := lockFile(file); err != nil {
		return 0, err
	}
	data, err := io.ReadAll(file)
	if err != nil {
		return 0, err
	}
	j := &Journal{live: map[uint64]span{}}
	err = j.scan(data)
	return j.Found.Pending, err
}
