package sqlitestore

import "golang.org/x/sys/unix"

// NetworkFileSystem returns the type of network file system that contains path, such as
// "smbfs", or "" for a local one. SQLite is unsafe on network file systems. known is false if
// the type cannot be determined.
func NetworkFileSystem(path string) (name string, known bool) {
	var s unix.Statfs_t
	if err := unix.Statfs(path, &s); err != nil {
		return "", false
	}
	if s.Flags&unix.MNT_LOCAL != 0 {
		return "", true
	}
	return unix.ByteSliceToString(s.Fstypename[:]), true
}
