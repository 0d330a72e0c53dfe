//go:build !unix

package untrusted

import (
	"errors"
	"os"
	"os/exec"
)

// OwnedByOther returns false, because this platform has no Unix file ownership.
func OwnedByOther(os.FileInfo) bool { return false }

func ownerOf(os.FileInfo) (uid, gid int) { return -1, -1 }

func writableWithoutRoot(os.FileInfo) bool { return false }

func (*User) confine(*exec.Cmd) error { return errors.ErrUnsupported }
