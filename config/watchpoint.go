package config

import (
	"os"
	"path/filepath"
	"strings"
)

// A point is a directory entry to watch.
type point struct{ folder, name string }

func pointOf(path string) point { return point{filepath.Dir(path), filepath.Base(path)} }

// maxLinks is Linux's limit on the symbolic links in one path.
const maxLinks = 40

// pointsOf returns the directory entries to watch in order to notice changes to the file at
// path. These are every symbolic link on the way to the file, and the file itself. If a
// component of the path is missing, the list ends with that component.
func pointsOf(path string) (points []point) {
	path, err := filepath.Abs(path)
	if err != nil {
		return nil
	}
	at, names, links := "/", split(path), 0
	for len(names) > 0 {
		name := names[0]
		names = names[1:]
		switch name {
		case ".":
			continue
		case "..":
			at = filepath.Dir(at)
			continue
		}
		next := filepath.Join(at, name)
		info, err := os.Lstat(next)
		if err != nil {
			return append(points, point{at, name})
		}
		if info.Mode()&os.ModeSymlink == 0 {
			if len(names) == 0 {
				points = append(points, point{at, name})
			}
			at = next
			continue
		}
		points = append(points, point{at, name})
		target, err := os.Readlink(next)
		links++
		if err != nil || links > maxLinks {
			return points
		}
		if filepath.IsAbs(target) {
			at = "/"
		}
		names = append(split(target), names...)
	}
	return points
}

// split returns the components of path. It preserves "..", whose meaning depends on the
// symbolic links before it.
func split(path string) []string {
	return strings.FieldsFunc(path, func(r rune) bool { return r == '/' })
}
