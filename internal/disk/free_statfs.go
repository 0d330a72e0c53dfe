//go:build linux || darwin

// Package disk reports free disk space, and whether a disk outlives a deploy.
package disk

import "golang.org/x/sys/unix"

// Free returns the number of bytes available on the file system that contains dir. On
// systems other than Linux and macOS, known is false.
func Free(dir string) (n uint64, known bool, err error) {
	var s unix.Statfs_t
	if err := unix.Statfs(dir, &s); err != nil {
		return 0, false, err
	}
	return s.Bavail * uint64(s.Bsize), true, nil
}
