package setup

import (
	"crypto/rand"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"

	"oncegate/php"
)

// PHPDir is where the Debian package and the container image keep oncegate's PHP files.
const PHPDir = "/usr/share/oncegate"

const agentINIFile = "ini/oncegate.ini"

// agentINI is the template of the php.ini file that loads the PHP agent. Its argument is the
// directory that [CopyAgent] writes to.
const agentINI = `; Written by oncegate init. PHP must read this file after its other ini files.
; If one of those sets auto_prepend_file, the agent loads that file too.
oncegate.prepend_file = "${auto_prepend_file}"
oncegate.key_file = "%[1]s/key"
auto_prepend_file = "%[1]s/php/agent.php"

; Every page fails if open_basedir excludes the agent. If that setting is empty, it must stay so:
; the next line then starts a section for a host that does not exist, which PHP ignores.
[${open_basedir}HOST=oncegate.invalid]
open_basedir = "${open_basedir}:%[1]s/php:%[1]s/key"
`

// CopyAgent fills a volume that oncegate's container shares with the app's. It writes these
// paths below dir, which must be absolute and the same in both containers:
//
//	php/              oncegate's PHP files
//	ini/oncegate.ini  the settings that load the agent
//	key               the agent's key
//
// Every user can read the files, because the containers run as different users. An init
// container can run more than once, so CopyAgent keeps an existing key and replaces the other
// files atomically.
func CopyAgent(dir string) error {
	if !plainPath.MatchString(dir) {
		return fmt.Errorf("cannot use the directory %q in PHP's settings; choose a path without special characters", dir)
	}
	write := func(name, text string) error { return put(filepath.Join(dir, name), content{Text: text, Mode: 0o644}) }
	err := fs.WalkDir(php.Files, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := fs.ReadFile(php.Files, name)
		if err != nil {
			return err
		}
		return write("php/"+name, string(text))
	})
	if err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(dir, "key")); err != nil {
		if err := write("key", newKey()); err != nil {
			return err
		}
	}
	// Write the ini file last, because every page fails if auto_prepend_file names a missing
	// file.
	return write(agentINIFile, fmt.Sprintf(agentINI, dir))
}

// CopyAll is like [CopyAgent], and also writes the running program to bin/oncegate. It lets every
// user add files to dir, because it cannot know which user will run that program.
func CopyAll(dir string) error {
	path, err := os.Executable()
	if err != nil {
		return err
	}
	program, err := read(path)
	if err != nil {
		return err
	}
	if err := CopyAgent(dir); err != nil {
		return err
	}
	if err := put(filepath.Join(dir, "bin", "oncegate"), program); err != nil {
		return err
	}
	return os.Chmod(dir, fs.ModeSticky|0o777)
}

// plainPath matches paths that need no escaping in ini files, PHP strings or Apache's settings.
var plainPath = regexp.MustCompile(`^[\pL\pN_./@+-]+$`)

// newKey returns the text of a new key file for the agent, with 256 random bits.
func newKey() string { return rand.Text() + rand.Text() + "\n" }
