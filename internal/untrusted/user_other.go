//go:build !unix

package untrusted

import (
	"errors"
	"os"
	"os/exec"
)

// OwnerOf returns -1 for both IDs, because this platform has no Unix file ownership.
func OwnerOf(os.FileInfo) (uid, gid int) { return -1, -1 }

func writableWithoutRoot(os.FileInfo) bool { return false }

func (*User) confine(*exec.Cmd) error { return errors.ErrUnsupported }
