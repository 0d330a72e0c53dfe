package setup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/rogpeppe/go-internal/diff"

	"oncegate/internal/untrusted"
)

// A content describes a file or a symbolic link. The zero value means that the path does not
// exist.
type content struct {
	Text string      `json:"text,omitempty"`
	Mode fs.FileMode `json:"mode,omitempty"`
	Link string      `json:"link,omitempty"`
}

func (c content) exists() bool { return c != content{} }

func (c content) same(other content) bool {
	return c.Text == other.Text && c.Link == other.Link && c.exists() == other.exists()
}

func (c content) bytes() []byte {
	if c.Link != "" {
		return []byte("(a link to " + c.Link + ")\n")
	}
	return []byte(c.Text)
}

func read(path string) (content, error) {
	info, err := os.Lstat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return content{}, nil
	case err != nil:
		return content{}, err
	case info.Mode()&fs.ModeSymlink != 0:
		link, err := os.Readlink(path)
		return content{Link: link}, err
	}
	text, err := os.ReadFile(path)
	return content{Text: string(text), Mode: info.Mode().Perm()}, err
}

// put atomically replaces the file at path with c, keeping the file's owner. If c is the
// zero value, put removes the file.
func put(path string, c content) error {
	if !c.exists() {
		return os.Remove(path)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	// Write the new file in a hidden directory first, so that a wildcard include in nginx or
	// PHP-FPM cannot load it before it is complete.
	scratch, err := os.MkdirTemp(filepath.Dir(path), ".oncegate")
	if err != nil {
		return err
	}
	defer os.RemoveAll(scratch)
	next := filepath.Join(scratch, "next")
	if err := create(next, c); err != nil {
		return err
	}
	if info, err := os.Lstat(path); err == nil {
		uid, gid := untrusted.OwnerOf(info)
		if err := os.Lchown(next, uid, gid); err != nil {
			return err
		}
	}
	return os.Rename(next, path)
}

func create(path string, c content) error {
	if c.Link != "" {
		return os.Symlink(c.Link, path)
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, c.Mode)
	if err != nil {
		return err
	}
	_, err = f.WriteString(c.Text)
	return errors.Join(err, f.Chmod(c.Mode), f.Sync(), f.Close())
}

// A change replaces the content of one path.
type change struct {
	path     string
	from, to content
}

type changes []change

// apply makes all changes, or rolls them back on error. It fails if a file was modified
// after it was read for the plan.
func (cs changes) apply() error {
	for i, c := range cs {
		now, err := read(c.path)
		switch {
		case err != nil:
		case !now.same(c.from) && !mayBeFollowed(c.path):
			err = fmt.Errorf("%s was modified by another process; try again", c.path)
		case !now.same(c.to):
			err = put(c.path, c.to)
		}
		if err != nil {
			return errors.Join(err, cs[:i].reversed().apply())
		}
	}
	return nil
}

// missingDirs returns the directories that apply would create, children before parents.
func (cs changes) missingDirs() (dirs []string) {
	for _, c := range cs {
		for dir := filepath.Dir(c.path); ; dir = filepath.Dir(dir) {
			if _, err := os.Lstat(dir); !errors.Is(err, fs.ErrNotExist) {
				break
			}
			dirs = append(dirs, dir)
		}
	}
	slices.Sort(dirs)
	slices.Reverse(dirs)
	return slices.Compact(dirs)
}

func removeIfEmpty(dirs ...string) (err error) {
	for _, dir := range dirs {
		if left, readErr := os.ReadDir(dir); readErr == nil && len(left) == 0 {
			err = errors.Join(err, os.Remove(dir))
		}
	}
	return err
}

func (cs changes) reversed() (back changes) {
	for _, c := range slices.Backward(cs) {
		back = append(back, change{c.path, c.to, c.from})
	}
	return back
}

func (cs changes) touch(path string) bool {
	return slices.ContainsFunc(cs, func(c change) bool { return sameFile(c.path, path) && !c.from.same(c.to) })
}

// diff returns a unified diff, without the values of settings that are named like secrets
// and without the content of files named *.secret.
func (cs changes) diff() string {
	secret := regexp.MustCompile(`(?im)((?:secret|password|passwd|db_pass|token|_key|authorization)\w*\]?(?:[ \t]*[=:][ \t]*|[ \t]+))[^\s$=:][^\n]*$`)
	reference := regexp.MustCompile(`^.\s*(#|server_tokens |LoadCredential=|agent_key_file: |store: file:|(notify|secrets): \[("(\$\{\w+\}|file:[^"]+)",? ?)+\]( +#|$))`)
	credentials := regexp.MustCompile(`://[^/\s]*@`)
	urlPath := regexp.MustCompile(`(https?://[^/\s]+/)[^\s",\]]+`)
	var b strings.Builder
	for _, c := range cs {
		if filepath.Ext(c.path) == secretExt && !c.from.same(c.to) {
			fmt.Fprintf(&b, "--- %s\n+++ %[1]s\n(the content is secret)\n", c.path)
			continue
		}
		_, text, _ := strings.Cut(string(diff.Diff(c.path, c.from.bytes(), c.path, c.to.bytes())), "\n")
		for line := range strings.Lines(text) {
			if !reference.MatchString(strings.TrimSuffix(line, "\n")) {
				line = secret.ReplaceAllString(line, "${1}(hidden)")
			}
			if filepath.Ext(c.path) == ".yaml" {
				line = urlPath.ReplaceAllString(line, "${1}(hidden)") // a Slack URL's path is a secret
			}
			b.WriteString(credentials.ReplaceAllString(line, "://(hidden)@"))
		}
	}
	return b.String()
}
