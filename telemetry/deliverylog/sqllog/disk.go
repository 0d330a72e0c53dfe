package sqllog

import (
	"fmt"
	"path/filepath"

	"oncegate/internal/disk"
)

// checkDiskSpace returns an error if the disk is nearly full, so that the delivery log
// cannot use up the space that claims need.
func (s *Store) checkDiskSpace() error {
	if s.file == "" || s.options.MinFreeDisk == 0 {
		return nil
	}
	free, known, err := disk.Free(filepath.Dir(s.file))
	if err != nil {
		return fmt.Errorf("delivery log: check free disk space: %w", err)
	}
	if known && free < uint64(s.options.MinFreeDisk) {
		return fmt.Errorf("delivery log: not writing to %s, because the last %d MiB of the disk are reserved for claims; free some disk space", s.file, s.options.MinFreeDisk>>20)
	}
	return nil
}
