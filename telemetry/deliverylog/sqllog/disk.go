package sqllog

import (
	"fmt"
	"path/filepath"

	"oncegate/internal/disk"
)

// leavesRoom refuses to write where little is left of the disk. Evidence grows
// with what comes; claims on the same disk must not stop for it.
func (s *Store) leavesRoom() error {
	if s.file == "" || s.options.Reserve == 0 {
		return nil
	}
	free, known, err := disk.Free(filepath.Dir(s.file))
	if err != nil {
		return fmt.Errorf("evidence: how much of the disk is free: %w", err)
	}
	if known && free < uint64(s.options.Reserve) {
		return fmt.Errorf("evidence: the disk of %s has less than %d MiB left, which claims need; make room there", s.file, s.options.Reserve>>20)
	}
	return nil
}
