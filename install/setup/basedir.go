package setup

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// PHPConfig lists the files and folders in which images keep the settings of PHP and the web
// server, as glob patterns. Relative patterns start at the image's working directory.
var PHPConfig = []string{
	"/etc/php*", "/etc/nginx", "/etc/apache2", "/etc/httpd", "/usr/local/etc", "/opt/bitnami/*/etc", "/opt/bitnami/*/conf",
	".user.ini", "*/.user.ini", "*/*/.user.ini", "/var/www/*/.user.ini", "/var/www/*/*/.user.ini", ".htaccess", "*/.htaccess",
}

var (
	// basedirSetting matches an assignment in an ini file, a PHP-FPM pool, nginx or Apache.
	basedirSetting = regexp.MustCompile(`(?m)^[ \t]*(?:[^#;\s][^#\n]*)?(?:\b|\\n)open_basedir\]?(?:[ \t]*=[ \t]*|[ \t]+)["']?([^\s"';\\]*)`)
	siteSection    = regexp.MustCompile(`(?im)^\s*\[(PATH|HOST)=`)
	iniVariable    = regexp.MustCompile(`\$\{[A-Z0-9_]+\}`)
)

// CheckBasedir returns an error if an open_basedir setting in this container would stop PHP from
// loading the agent that [CopyAgent] wrote to dir. It reads the files that match patterns, such as
// [PHPConfig], and those below them. It skips files that it cannot read.
func CheckBasedir(dir string, patterns []string) error {
	var s phpSettings
	for _, pattern := range patterns {
		for _, root := range glob(pattern) {
			_ = filepath.WalkDir(root, func(file string, entry fs.DirEntry, err error) error { // never fails
				switch {
				case err != nil:
				case !entry.IsDir():
					s.addBasedirs(file)
				case strings.HasSuffix(file, "-available"): // only the links in "-enabled" apply
					return fs.SkipDir
				}
				return nil //nolint:nilerr // a file that cannot be read is skipped
			})
		}
	}
	return checkBasedir(&s, filepath.Join(dir, "php"), filepath.Join(dir, "key"))
}

// addBasedirs adds the open_basedir settings in a file, except for those that [agentINI] extends.
func (s *phpSettings) addBasedirs(file string) {
	text := s.read(file)
	if name := filepath.Base(file); strings.Contains(name, ".ini") && name != ".user.ini" {
		section := siteSection.FindStringIndex(text)
		if section == nil {
			return
		}
		text = text[section[0]:]
	}
	for _, match := range basedirSetting.FindAllStringSubmatch(text, -1) {
		s.add(file, "open_basedir", iniVariable.ReplaceAllStringFunc(match[1], os.ExpandEnv), false)
	}
}
