package sqlitelock

import (
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// sameInode reports whether name is known to be the file that info describes. It avoids
// os.Stat: since Linux 6.13, reading a file's timestamps makes the next write update the
// inode, which slows down the commit.
func sameInode(name string, info os.FileInfo) bool {
	was, ok := info.Sys().(*syscall.Stat_t)
	var now unix.Statx_t
	return ok && unix.Statx(unix.AT_FDCWD, name, 0, unix.STATX_INO, &now) == nil &&
		now.Ino == was.Ino && unix.Mkdev(now.Dev_major, now.Dev_minor) == was.Dev
}
