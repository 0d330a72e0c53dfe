package untrusted

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// ErrOtherUser is returned for a file that a user other than the caller and root controls.
var ErrOtherUser = errors.New("another user")

// ReadOwnFile is like [ReadFile], for a file that the caller came across and is about to obey. Its
// error wraps [ErrOtherUser] if the file, its folder, or a link or folder on the way between them
// belongs to neither the caller nor root. Git has a similar rule; see safe.directory in git-config(1).
//
// Root also refuses a file whose mode lets other users write to it, because they could have renamed
// or linked one of root's logs. A folder's mode does not count: a Kubernetes volume has mode 0777.
func ReadOwnFile(name string, limit int64) ([]byte, error) {
	if err := checkOwners(name); err != nil {
		return nil, err
	}
	f, info, err := openRegular(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	// Check the open file too, because the name may lead to a different one by now.
	if err := checkOwner(name, info); err != nil {
		return nil, err
	}
	if os.Geteuid() == 0 && writableWithoutRoot(info) {
		return nil, fmt.Errorf("%w can write to %s", ErrOtherUser, name)
	}
	return readAll(f, limit)
}

// checkOwners checks the owner of name's folder, and of each step from there to the file.
func checkOwners(name string) error {
	if _, err := os.Lstat(name); err != nil {
		return err // a missing file is no reason to complain about its folder
	}
	folder, err := filepath.EvalSymlinks(filepath.Dir(name))
	if err != nil {
		return err
	}
	steps := []string{".", filepath.Base(name)}
	for links := 0; len(steps) > 0; {
		path := filepath.Join(folder, steps[0])
		steps = steps[1:]
		info, err := os.Lstat(path)
		if err != nil {
			return err
		}
		if err := checkOwner(path, info); err != nil {
			return err
		}
		if info.Mode()&fs.ModeSymlink == 0 {
			folder = path
			continue
		}
		if links++; links > maxLinks {
			return fmt.Errorf("%s has too many links", name)
		}
		target, err := os.Readlink(path)
		if err != nil {
			return err
		}
		if filepath.IsAbs(target) {
			folder = "/"
		}
		steps = append(strings.Split(target, "/"), steps...)
	}
	return nil
}

func checkOwner(path string, info fs.FileInfo) error {
	if !OwnedByOther(info) {
		return nil
	}
	if path == "." {
		path = "the working directory"
	}
	return fmt.Errorf("%s belongs to %w", path, ErrOtherUser)
}
