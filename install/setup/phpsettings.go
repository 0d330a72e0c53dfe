package setup

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"oncegate/internal/untrusted"
)

// A phpSetting is one assignment of a php.ini setting, in any of the places that PHP supports.
type phpSetting struct {
	name, value, file string
	// admin is true if the value was set with php_admin_value or an equivalent. PHP lets only
	// another admin value override it.
	admin bool
}

// phpSettings collects the assignments that apply to a site, in the order in which PHP reads them.
type phpSettings struct {
	root string // the site's document root
	all  []phpSetting
	err  error // the errors from reading files
}

// get returns the assignment of name that takes effect, or the zero value if there is none.
func (s *phpSettings) get(name string) (effective phpSetting) {
	for _, setting := range s.all {
		overrides := setting.admin || !effective.admin
		if setting.name == name && overrides {
			effective = setting
		}
	}
	return effective
}

func (s *phpSettings) add(file, name, value string, admin bool) {
	value = strings.Trim(strings.TrimSpace(value), `"'`)
	if slices.Contains([]string{"none", "null", "off", "false", "no"}, strings.ToLower(value)) {
		value = ""
	}
	s.all = append(s.all, phpSetting{strings.TrimSpace(name), value, file, admin})
}

// read returns the text of a settings file. It returns "" if the file does not exist, or if init
// wrote the file to load the agent.
func (s *phpSettings) read(file string) string {
	if strings.HasPrefix(filepath.Base(file), agentSettingsPrefix) {
		return ""
	}
	data, err := untrusted.ReadFile(file, 4<<20)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.err = errors.Join(s.err, fmt.Errorf("cannot check PHP's settings: %w", err))
	}
	return string(data)
}

// addINIDir adds the ini files of a directory such as /etc/php/8.2/fpm.
func (s *phpSettings) addINIDir(dir string, hosts []string) {
	for _, file := range append(glob(dir, "php.ini"), glob(dir, "conf.d/*.ini")...) {
		s.addINI(file, s.read(file), false, hosts...)
	}
}

// addINI adds text in php.ini's format. It skips the [PATH=] and [HOST=] sections of other sites.
func (s *phpSettings) addINI(file, text string, admin bool, hosts ...string) {
	applies := true
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, ";")
		name, value, ok := strings.Cut(strings.TrimSpace(line), "=")
		switch section := strings.Trim(value, `]"' `); {
		case strings.EqualFold(name, "[PATH"):
			applies, admin = isWithin(s.root, section), true
		case strings.EqualFold(name, "[HOST"):
			applies, admin = slices.Contains(hosts, section), true
		case ok && applies:
			s.add(file, name, value, admin)
		}
	}
}

func (s *phpSettings) addPool(p pool) {
	// PHP-FPM uses a pool's first assignment of a setting, but s.get prefers the last one
	// added. Add the assignments in reverse order.
	for _, value := range slices.Backward(p.PHPValues) {
		s.add(value.File, value.Name, value.Value, value.Admin)
	}
}

// addFastCGI adds the php.ini settings in a PHP_VALUE or PHP_ADMIN_VALUE variable that the web
// server sends to PHP-FPM. It ignores other variables.
func (s *phpSettings) addFastCGI(file, name, value string) {
	if name == "PHP_VALUE" || name == "PHP_ADMIN_VALUE" {
		s.addINI(file, strings.ReplaceAll(value, `\n`, "\n"), name == "PHP_ADMIN_VALUE")
	}
}

func (s *phpSettings) addNginx(http, server directive) {
	for _, d := range slices.Concat(http.Block.Named("fastcgi_param"), server.Block.All().Named("fastcgi_param")) {
		s.addFastCGI(d.File, d.Arg(0), d.Arg(1))
	}
}

var (
	apacheDirectory = regexp.MustCompile(`(?is)<Directory\s+"?([^">]*)"?\s*>.*?</Directory>`)
	apachePHPValue  = regexp.MustCompile(`(?im)^\s*php_(admin_)?value\s+(\S+)[ \t]+(.*)`)
	apacheVariable  = regexp.MustCompile(`\b(PHP_(?:ADMIN_)?VALUE)[ \t]+"?(.*)`)
)

// addApache adds the PHP settings from an Apache configuration file. It skips the VirtualHost
// and Directory sections of other sites.
func (s *phpSettings) addApache(file string, modPHP bool) {
	text := apacheComment.ReplaceAllString(s.read(file), "")
	for _, host := range apacheVirtualHost.FindAllString(text, -1) {
		if roots := apacheArguments(host, "DocumentRoot"); roots == nil || !sameFile(roots[0], s.root) {
			text = strings.Replace(text, host, "", 1)
		}
	}
	for _, match := range apacheDirectory.FindAllStringSubmatch(text, -1) {
		if dir := match[1]; plainPath.MatchString(dir) && !isWithin(s.root, dir) {
			text = strings.Replace(text, match[0], "", 1)
		}
	}
	if modPHP {
		for _, match := range apachePHPValue.FindAllStringSubmatch(text, -1) {
			s.add(file, match[2], match[3], match[1] != "")
		}
		return
	}
	for _, match := range apacheVariable.FindAllStringSubmatch(text, -1) {
		s.addFastCGI(file, match[1], match[2])
	}
}

// addAppFiles adds the settings files in the folders that match pattern, which is relative to
// the document root. mod_php reads .htaccess, and PHP-FPM reads .user.ini.
func (s *phpSettings) addAppFiles(pattern string, modPHP bool) {
	if modPHP {
		for _, file := range glob(s.root, pattern, ".htaccess") {
			s.addApache(file, true)
		}
		return
	}
	for _, file := range glob(s.root, pattern, ".user.ini") {
		s.addINI(file, s.read(file), false)
	}
}

func glob(elements ...string) []string {
	files, _ := filepath.Glob(filepath.Join(elements...)) // an invalid pattern matches no files
	return files
}

// isWithin reports whether path is dir or is below dir, either as written or after the symbolic
// links in path are resolved.
func isWithin(path, dir string) bool {
	if dir == "" {
		return false
	}
	prefix := strings.TrimSuffix(dir, "/") + "/"
	if strings.HasPrefix(path+"/", prefix) {
		return true
	}
	resolved, err := filepath.EvalSymlinks(path)
	return err == nil && strings.HasPrefix(resolved+"/", prefix)
}
