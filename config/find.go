package config

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// SystemDir is the folder of an installed oncegate's configuration.
const SystemDir = "/etc/oncegate"

// Find fills in what options leave open of where the configuration is, where it
// exists: $ONCEGATE_CONFIG, then DefaultPath, then the file of that name in the
// folder system; and beside the latter the file env of its variables, as the
// package's unit reads it. It reports whether the file is one that neither the
// options nor the working folder name, which a person wants to be told.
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
	if variables := filepath.Join(system, "env"); o.EnvFile == "" && o.Path == installed && exists(variables) {
		o.EnvFile = variables
	}
	return reported
}

const configVariable = envPrefix + "CONFIG"

// exists reports whether there is a file, readable or not: one that can't be read
// is a fault, and not another's turn.
func exists(name string) bool {
	_, err := os.Stat(name)
	// A working folder that can't be entered has no configuration.
	return err == nil || !errors.Is(err, fs.ErrNotExist) && filepath.IsAbs(name)
}
