//go:build unix

package api

import (
	"errors"
	"fmt"
	"os"
	"syscall"
)

// dontFollow keeps a link that somebody put there from leading elsewhere, and a
// pipe from keeping whoever opens it.
const dontFollow = syscall.O_NOFOLLOW | syscall.O_NONBLOCK

// ownAlone refuses a file that is neither this user's nor root's nor the folder's
// owner's (root looks at others' folders too), and one that all can read or change.
func ownAlone(f *os.File, dir string) error {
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
		return errors.New("can't be looked at")
	case !info.Mode().IsRegular():
		return errors.New("is no regular file")
	case mine.Uid != uint32(os.Geteuid()) && mine.Uid != 0 && (mine.Uid != theirs.Uid || open):
		return fmt.Errorf("belongs to another user (%d)", mine.Uid)
	case info.Mode().Perm()&0o006 != 0:
		return fmt.Errorf("can be read or changed by every user of this machine (mode %04o)", info.Mode().Perm())
	}
	return nil
}
