package setup

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"oncegate/install/setup/phpapp"
)

const manualAgentSetup = "load the agent by hand, as described in docs/reference/agent.md"

// A phpServer is the service that runs a site's PHP code: PHP-FPM, or Apache with mod_php.
type phpServer struct {
	unit, version string
	user, group   string
	iniDir        string // contains php.ini and conf.d
}

const apacheUnit = "apache2.service"

func (s phpServer) isModPHP() bool { return s.unit == apacheUnit }

func fpmServer(p pool) phpServer {
	return phpServer{unit: p.unit(), user: p.User, group: p.Group, version: p.version(), iniDir: filepath.Join(p.File, "../..")}
}

var errAppServer = errors.New("the agent needs PHP-FPM or mod_php")

// findPHPServer returns the site's PHP server, or an error if the agent cannot run there.
func (p *Plan) findPHPServer() (s phpServer, err error) {
	usesOctane := slices.ContainsFunc(p.site.main.Block.Named("location"), func(d directive) bool { return d.Arg(0) == "@octane" })
	switch {
	case p.Kind != Laravel:
		return s, errors.New("the agent supports only Laravel apps; see docs/guides/failures.md for other apps")
	case usesOctane, onlyProxies(p.site.main) && p.site.apache.file == "":
		return s, fmt.Errorf("%s proxies to Octane or another app server, but %w", p.site.main.Where(), errAppServer)
	case phpapp.UsesDoctrine(p.Dir):
		return s, errors.New("the app uses laravel-doctrine/orm, whose database connection the agent cannot see")
	case p.pool.Chroot != "":
		return s, fmt.Errorf("%s sets chroot, which hides the agent from PHP; "+manualAgentSetup, p.pool.File)
	case p.site.apache.file != "" && p.site.apache.fastCGI == "":
		s = p.host.modPHPServer()
	default:
		s = fpmServer(p.pool)
	}
	switch {
	case s.version == "" || s.user == "":
		return s, fmt.Errorf("cannot find the site's PHP version and user; %s, or "+manualAgentSetup, p.poolAdvice())
	case strings.HasPrefix(s.version, "7."):
		return s, fmt.Errorf("the site uses PHP %s, but the agent needs PHP 8 or later", s.version)
	}
	return s, nil
}

// modPHPServer describes Debian's mod_php. Fields that cannot be determined are empty.
func (h Host) modPHPServer() phpServer {
	s := phpServer{unit: apacheUnit}
	for _, module := range glob(h.Apache, "mods-enabled/php*.load") {
		s.version = strings.TrimSuffix(strings.TrimPrefix(filepath.Base(module), "php"), ".load")
		s.iniDir = filepath.Join(h.Apache, "../php", s.version, "apache2")
	}
	variables, _ := os.ReadFile(filepath.Join(h.Apache, "envvars")) // a missing file names no user
	if match := regexp.MustCompile(`(?m)^export APACHE_RUN_USER=([\w.-]+)`).FindSubmatch(variables); match != nil {
		s.user = string(match[1])
	}
	if match := regexp.MustCompile(`(?m)^export APACHE_RUN_GROUP=([\w.-]+)`).FindSubmatch(variables); match != nil {
		s.group = string(match[1])
	}
	return s
}

// readPHPSettings returns the PHP settings that apply to requests for an nginx server block.
func (p *Plan) readPHPSettings(php phpServer, pool pool, server directive) *phpSettings {
	s := &phpSettings{root: p.phpRoot()}
	s.addINIDir(php.iniDir, serverNames(server))
	s.addPool(pool)
	s.addNginx(p.site.http, server)
	if p.site.apache.file != "" {
		for _, file := range p.host.apacheFiles() {
			s.addApache(file, php.isModPHP())
		}
	}
	s.addAppFiles(".", php.isModPHP())
	return s
}

// checkPHPSettings returns the site's current auto_prepend_file, whose value may be empty. It
// returns an error if opcache.preload, open_basedir or an existing auto_prepend_file prevents init
// from loading the agent safely.
func (p *Plan) checkPHPSettings(php phpServer) (prepend phpSetting, err error) {
	main := p.readPHPSettings(php, p.pool, p.site.main)
	if preload := main.get("opcache.preload"); preload.value != "" {
		return prepend, fmt.Errorf("%s sets opcache.preload, which the agent does not support; remove that setting", preload.file)
	}
	prepend = main.get("auto_prepend_file")
	switch {
	case sameFile(prepend.value, p.host.agentFile()):
		return prepend, fmt.Errorf("%s already loads the agent; remove that setting, so that init can manage the agent", prepend.file)
	case prepend.value != "" && !plainPath.MatchString(prepend.value):
		return prepend, fmt.Errorf("%s sets auto_prepend_file to a path with variables or special characters; use a plain path there", prepend.file)
	}
	for _, s := range append(p.otherPHPSettings(php, main), main) {
		if other := s.get("auto_prepend_file"); other.value != prepend.value {
			return prepend, fmt.Errorf("%s sets an auto_prepend_file that applies to only part of the site; "+manualAgentSetup, cmp.Or(other.file, prepend.file))
		}
		if err := cmp.Or(s.err, checkBasedir(s, p.host.PHPDir, p.host.loaderFile(), p.host.keyFile())); err != nil {
			return prepend, err
		}
	}
	return prepend, nil
}

// otherPHPSettings returns the PHP settings of the other places where the agent would be loaded:
// folders up to two levels below the document root, and each nginx server block that runs the app
// on the same PHP service. main contains the settings of the site's main server block.
func (p *Plan) otherPHPSettings(php phpServer, main *phpSettings) []*phpSettings {
	subfolders := &phpSettings{root: main.root, all: slices.Clone(main.all)}
	subfolders.addAppFiles("*", php.isModPHP())
	subfolders.addAppFiles("*/*", php.isModPHP())
	all := []*phpSettings{subfolders}
	for _, server := range p.site.http.Block.Named("server") {
		if isInnerServer(server) || rootIn(server, p.Dir) == "" {
			continue
		}
		pool := p.poolAt(site{http: p.site.http, main: server}.fastCGI())
		if pool.unit() == php.unit {
			all = append(all, p.readPHPSettings(php, pool, server))
		}
	}
	return all
}

// checkBasedir returns an error if an open_basedir setting would stop PHP from opening any of
// paths. It checks even overridden settings, in case init is wrong about which one PHP uses. Every
// page would fail if PHP could not open its auto_prepend_file.
func checkBasedir(s *phpSettings, paths ...string) error {
	for _, setting := range s.all {
		if setting.name != "open_basedir" || setting.value == "" {
			continue
		}
		missing := slices.Clone(paths)
		for dir := range strings.SplitSeq(setting.value, ":") {
			missing = slices.DeleteFunc(missing, func(path string) bool { return isWithin(path, dir) })
		}
		if len(missing) > 0 {
			return fmt.Errorf("open_basedir in %s would stop PHP from loading the agent; append :%s to that setting and try again; "+
				"if a hosting panel writes that file, change its template too, or every page fails when the panel writes it again",
				setting.file, strings.Join(missing, ":"))
		}
	}
	return nil
}

// checkAgentReadable returns an error unless every user can read the agent and reach the site's
// configuration folder. Checking for one user is not enough, because several pools may serve a site.
func (h Host) checkAgentReadable() error {
	if _, err := os.Stat(h.agentFile()); err != nil {
		return fmt.Errorf("the agent is not installed (%w); install oncegate's Debian package", err)
	}
	for _, dir := range []string{h.PHPDir, h.ConfigDir} {
		for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
			if err := checkPublic(dir); err != nil {
				return err
			}
		}
	}
	return filepath.WalkDir(h.PHPDir, func(path string, _ fs.DirEntry, err error) error { return cmp.Or(err, checkPublic(path)) })
}

// checkPublic returns an error if path exists, but other users cannot read or enter it.
func checkPublic(path string) error {
	switch info, err := os.Stat(path); {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return err
	case info.IsDir() && info.Mode()&0o001 == 0:
		return fmt.Errorf("PHP must be able to enter %s; run `chmod o+x %[1]s`", path)
	case !info.IsDir() && info.Mode()&0o004 == 0:
		return fmt.Errorf("PHP must be able to read %s; run `chmod o+r %[1]s`", path)
	}
	return nil
}
