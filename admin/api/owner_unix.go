//go:build unix

package api

import (
	"errors"
	"fmt"
	"os"
	"syscall"
)

// dontFollow stops open from following a symbolic link or blocking on a named pipe that an
// attacker has planted.
const dontFollow = syscall.O_NOFOLLOW | syscall.O_NONBLOCK

// checkOwner rejects a file that is world-readable or world-writable, or that has an
// untrusted owner. It trusts the current user, root, and the directory's owner unless the
// directory is world-writable. The last case lets root read the service's token.
func checkOwner(f *os.File, dir string) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	folder, err := os.Stat(dir)
	if err != nil {
		return err
	}
	mine, ok1 := info.Sys().(*syscall.Stat_t)
	theirs, ok2 := folder.Sys().(*syscall.Stat_t)
	open := folder.Mode().Perm()&0o002 != 0
	switch {
	case !ok1 || !ok2:
		return errors.New("has no owner information")
	case !info.Mode().IsRegular():
		return errors.New("is not a regular file")
	case mine.Uid != uint32(os.Geteuid()) && mine.Uid != 0 && (mine.Uid != theirs.Uid || open):
		return fmt.Errorf("belongs to another user (%d)", mine.Uid)
	case info.Mode().Perm()&0o006 != 0:
		return fmt.Errorf("can be read or changed by every user of this machine (mode %04o)", info.Mode().Perm())
	}
	return nil
}
