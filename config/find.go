package config

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// SystemDir is the configuration directory of a system-wide installation.
const SystemDir = "/etc/oncegate"

// Find sets o.Path and o.EnvFile if they are empty. For o.Path, it tries $ONCEGATE_CONFIG,
// DefaultPath in the working directory, and DefaultPath in the system directory. If the
// configuration is installed in or below the system directory, o.EnvFile becomes the file
// "env" beside it, so that commands see the same variables as the service.
//
// Find returns true if it chose the file from $ONCEGATE_CONFIG or the system directory. The
// caller should then tell the user which file is in use.
func Find(o *Options, system string) (reported bool) {
	if o.Path == "" && len(o.Flags.Routes) > 0 {
		return false
	}
	installed := filepath.Join(system, DefaultPath)
	if o.Path == "" {
		o.Path = environment(o.Env)[configVariable]
		reported = o.Path != ""
	}
	if o.Path == "" && !exists(DefaultPath) && exists(installed) {
		o.Path, reported = installed, true
	}
	if o.EnvFile == "" {
		o.EnvFile = installedEnvFile(cmp.Or(o.Path, DefaultPath), system)
	}
	return reported
}

// installedEnvFile returns the path of the file "env" in the same directory as the
// configuration file at path. It returns "" unless "env" exists, the configuration file has
// the default name, and both are in or below the directory system.
func installedEnvFile(path, system string) string {
	path, err := filepath.Abs(path)
	if err != nil || filepath.Base(path) != DefaultPath {
		return ""
	}
	relative, err := filepath.Rel(system, path)
	if file := filepath.Join(filepath.Dir(path), "env"); err == nil && filepath.IsLocal(relative) && exists(file) {
		return file
	}
	return ""
}

const configVariable = envPrefix + "CONFIG"

// exists reports whether a file may exist. An unreadable file counts, so that it causes an
// error instead of a silent fallback to another file.
func exists(name string) bool {
	_, err := os.Stat(name)
	// Any error for a relative path counts as a missing file, because the user may not have
	// access to the working directory.
	return err == nil || !errors.Is(err, fs.ErrNotExist) && filepath.IsAbs(name)
}
