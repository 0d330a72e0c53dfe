package testenv

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
)

// initData runs installer in dir to create dir/data. That takes seconds, so the result is
// saved in the user's cache directory and reused until the installer or its arguments
// change.
func initData(dir, installer string, args ...string) error {
	info, err := os.Stat(installer)
	if err != nil {
		return err
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		cache = dir
	}
	sum := sha256.Sum256(fmt.Append(nil, installer, info.ModTime().UnixNano(), args))
	template, data := filepath.Join(cache, "oncegate-tests", fmt.Sprintf("%x", sum[:8])), filepath.Join(dir, "data")
	if _, err := os.Stat(template); err == nil {
		return copyTree(template, data)
	}
	cmd := UnprivilegedCommand(dir, installer, args...)
	// MariaDB deletes temporary files at startup, so installers cannot share TMPDIR.
	cmd.Env = append(os.Environ(), "TMPDIR="+dir)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", installer, err, out)
	}
	return keepTemplate(data, template)
}

// keepTemplate copies data to template atomically. It is not an error if another test binary
// has already done so.
func keepTemplate(data, template string) error {
	if err := os.MkdirAll(filepath.Dir(template), 0o700); err != nil {
		return err
	}
	draft := template + "." + databaseName()
	err := copyTree(data, draft)
	if err == nil {
		err = os.Rename(draft, template)
	}
	if errors.Is(err, fs.ErrExist) {
		err = nil
	}
	return errors.Join(err, os.RemoveAll(draft))
}

func copyTree(from, to string) error {
	if out, err := exec.Command("cp", "--archive", "--sparse=always", from, to).CombinedOutput(); err != nil {
		return fmt.Errorf("cp: %w\n%s", err, out)
	}
	return nil
}
