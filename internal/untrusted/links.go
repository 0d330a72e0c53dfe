package untrusted

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// maxLinks is the number of symbolic links that Linux follows in one path.
const maxLinks = 40

// Resolve returns an absolute path without its symbolic links, like [filepath.EvalSymlinks].
//
// A link that another user could have made must lead to something below the link's own folder, as
// shop/current leads to shop/releases/42. Otherwise Resolve returns an error, because that user could
// pass off anybody's files as their own.
func Resolve(path string) (string, error) {
	links := 0
	return resolve(filepath.Clean(path), &links)
}

func resolve(path string, links *int) (string, error) {
	if path == filepath.Dir(path) {
		return path, nil
	}
	folder, err := resolve(filepath.Dir(path), links)
	if err != nil {
		return "", err
	}
	path = filepath.Join(folder, filepath.Base(path))
	if info, err := os.Lstat(path); err != nil || info.Mode()&fs.ModeSymlink == 0 {
		return path, err
	}
	if *links++; *links > maxLinks {
		return "", fmt.Errorf("%s has too many links", path)
	}
	target, err := os.Readlink(path)
	if err != nil {
		return "", err
	}
	if !filepath.IsAbs(target) {
		target = filepath.Join(folder, target)
	}
	if target, err = resolve(filepath.Clean(target), links); err != nil {
		return "", err
	}
	if othersCanChange(folder) && !strings.HasPrefix(target, folder+"/") {
		return "", fmt.Errorf("the link %s leads out of a folder that other users can change", path)
	}
	return target, nil
}

// othersCanChange reports whether anybody but the current user and root can write to folder or to
// one of its parents.
func othersCanChange(folder string) bool {
	info, err := os.Lstat(folder)
	if err != nil || OwnedByOther(info) || info.Mode()&0o022 != 0 {
		return true
	}
	return folder != filepath.Dir(folder) && othersCanChange(filepath.Dir(folder))
}
