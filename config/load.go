package config

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"oncegate/internal/strictyaml"
	"oncegate/internal/untrusted"
	"oncegate/provider"
	"oncegate/verify"
)

// DefaultPath is the file that Load reads if Options contains neither a path nor routes.
const DefaultPath = "oncegate.yaml"

// Options specifies the sources of a configuration.
type Options struct {
	// Path is the YAML file. If it is empty, Load reads DefaultPath, or no file if
	// Flags.Routes is set.
	Path string
	// EnvFile is an optional .env file that supplies values for ${NAME}.
	EnvFile string
	// Env is the process's environment, as os.Environ returns it.
	Env   []string
	Flags Flags
	// NoFileHint is optional advice that is appended to the error for a missing file.
	NoFileHint string
	// ValidateStore, if not nil, checks that the store's driver accepts the URL and options.
	// It must not connect, and its error must not contain secrets.
	ValidateStore func(Store) error
	// Keys, if not nil, caches providers' public keys across reloads.
	Keys *verify.KeyCache
	// Overlay maps file names to content that replaces what is on disk. It allows files to be
	// validated before they are written.
	Overlay map[string]string
}

// Load reads, compiles and validates a configuration. A non-nil error is a
// [strictyaml.Errors] that lists every problem, ordered by line.
func Load(o Options) (*Config, error) {
	config, _, errs := load(o)
	if err := errs.Err(); err != nil {
		return nil, err
	}
	return config, nil
}

// StateDir returns the configured state directory. It ignores errors in other settings,
// because a user who queries a running oncegate may not have access to its secrets. It also
// works without a file. Errors have the same type as those from [Load].
func StateDir(o Options) (string, error) {
	l := &loader{options: o, set: map[string]string{}}
	l.readVariables()
	withoutFile := o.Path == "" && !exists(DefaultPath)
	if !withoutFile && !l.readFile() {
		l.hideValues()
		return "", l.errs.Err()
	}
	l.applyEnvironment()
	l.applyFlags()
	by, set := l.setBy("state_dir")
	l.errs = slices.DeleteFunc(l.errs, func(f strictyaml.FieldError) bool {
		inOverride := set && f.Field == by
		return f.Field != "state_dir" && !inOverride
	})
	dir := l.stateDir()
	l.hideValues()
	return dir, l.errs.Err()
}

// load is like Load but also returns every file that it tried to read, so that a Watcher can
// monitor them.
func load(o Options) (*Config, []source, strictyaml.Errors) {
	l := &loader{options: o, set: map[string]string{}}
	config := l.load()
	l.hideValues()
	l.errs.Sort()
	if len(l.errs) > 0 {
		return nil, l.sources, l.errs
	}
	return l.finish(config), l.sources, nil
}

// finish adds the warnings and the list of files to c, and returns c.
func (l *loader) finish(c *Config) *Config {
	c.Warnings = l.warnings
	c.sources = l.sources
	c.inlineSecrets = l.containsSecrets(l.text)
	return c
}

// A loader contains the state of one call to Load.
type loader struct {
	options  Options
	file     string     // the YAML file's name, or empty if there is no file
	text     string     // the file's content
	root     *yaml.Node // the parsed file, or nil
	vars     *variables
	top      topLevel
	store    storeSpec
	order    []string          // route names in file order
	set      map[string]string // top-level field → variable or flag that set it
	sources  []source
	errs     strictyaml.Errors
	warnings []string
	hidden   []string // secrets to remove from messages

	unreadSecrets    []unreadSecret
	decodeErrors     int // how many of errs were found before compiling
	providers        provider.Catalog
	providersInvalid bool // some provider files have errors
}

func (l *loader) load() *Config {
	l.readVariables()
	if !l.readFile() {
		return nil
	}
	l.applyEnvironment()
	l.readProviders()
	l.checkEnvironment()
	l.applyFlags()
	l.applyDefaults()
	c := l.compile()
	c.Site = siteOf(l.file)
	l.checkEnvFile()
	return c
}

// siteOf returns NAME if file is in the folder sites/NAME of [SystemDir], and otherwise "".
func siteOf(file string) string {
	dir, err := filepath.Abs(filepath.Dir(file))
	if err != nil || filepath.Dir(dir) != filepath.Join(SystemDir, "sites") {
		return ""
	}
	return filepath.Base(dir)
}

// readVariables reads the environment and the optional .env file.
func (l *loader) readVariables() {
	l.vars = &variables{env: environment(l.options.Env), fileName: l.options.EnvFile}
	if l.options.EnvFile == "" {
		return
	}
	data, err := l.read(l.options.EnvFile, maxDotenv)
	if err == nil {
		l.vars.file, err = parseDotenv(data, l.vars.env)
	}
	if err != nil {
		l.vars.unread = true
		problem := strictyaml.FieldError{File: l.options.EnvFile, Msg: fmt.Sprintf("cannot be read (%s)", err)}
		var at dotenvError
		if errors.As(err, &at) {
			problem.Line = at.line
			problem.Msg = at.msg
		}
		l.errs = append(l.errs, problem)
	}
}

// read reads a file of at most limit bytes. It adds the file to l.sources, even on failure,
// so that a later change to the file triggers a reload.
func (l *loader) read(name string, limit int64) ([]byte, error) {
	if text, ok := l.options.Overlay[name]; ok {
		return []byte(text), nil
	}
	data, err := untrusted.ReadFile(name, limit)
	l.sources = append(l.sources, sourceOf(name, limit, data, err))
	return data, err
}

// readFile reads and decodes the YAML file, unless the routes come from flags. It reports
// whether loading can continue.
func (l *loader) readFile() bool {
	l.file = l.options.Path
	if l.file == "" && len(l.options.Flags.Routes) > 0 {
		return true
	}
	if l.file == "" {
		l.file = DefaultPath
	}
	data, err := l.read(l.file, strictyaml.MaxBytes)
	l.text = string(data)
	if err != nil {
		msg := fmt.Sprintf("cannot be read (%s); specify another file with --config", err)
		if l.options.Path == "" {
			msg = fmt.Sprintf("cannot be read (%s), and %s does not exist; specify the file with --config or %s", err, filepath.Join(SystemDir, DefaultPath), configVariable)
		}
		if l.options.NoFileHint != "" && errors.Is(err, fs.ErrNotExist) {
			msg += ", or " + l.options.NoFileHint
		}
		l.errs = append(l.errs, strictyaml.FieldError{File: l.file, Msg: msg})
		return false
	}
	root, errs := strictyaml.Parse(data)
	if errs != nil {
		if bytes.Contains(data, []byte("${")) {
			errs[0].Msg += "; note that ${NAME} needs quotes inside {...} and [...]"
		}
		l.addErrors(l.file, errs)
		return false
	}
	l.root = root
	l.decode("", root, &l.top)
	l.decodeErrors = len(l.errs)
	l.order = strictyaml.Keys(root, "routes")
	l.decodeEither("store", &l.top.Store, &l.store, &l.store.URL)
	return true
}

// decode decodes n, the value of a field of the configuration file, and records its errors.
func (l *loader) decode(field string, n *yaml.Node, into any) {
	options := strictyaml.Options{Field: field, Expand: l.vars.expand, UnknownKey: providerFileHint}
	l.addErrors(l.file, strictyaml.Decode(n, into, options))
}

// decodeEither decodes n into mapping if it is a YAML mapping, and into short otherwise.
func (l *loader) decodeEither(field string, n *yaml.Node, mapping, short any) {
	if n.Kind == yaml.MappingNode {
		short = mapping
	}
	if !n.IsZero() {
		l.decode(field, n, short)
	}
}

// optionalSecret matches the paths of settings that are used only to verify or sign requests,
// such as routes.stripe.secrets, or to send notifications.
var optionalSecret = regexp.MustCompile(`^notify\b|^(routes|queues)\.[^.]+\.(verify\b.*\.)?(secrets|test_key|params)\b|^agent_key_file$`)

// LoadWithoutSecrets is like [Load], but tolerates signing secrets and notification URLs that
// are missing or unreadable. It is for commands that only work with the store.
//
// A route whose secrets failed to load has no Verifier. The result must therefore never be
// used to serve traffic or to display stored requests.
func LoadWithoutSecrets(o Options) (*Config, error) {
	l := &loader{options: o, set: map[string]string{}}
	config := l.load()
	l.errs = slices.DeleteFunc(l.errs, func(f strictyaml.FieldError) bool { return optionalSecret.MatchString(f.Field) })
	l.hideValues()
	l.errs.Sort()
	if err := l.errs.Err(); err != nil {
		return nil, err
	}
	return config, nil
}

// LoadForPod is like [Load], for a configuration that will run in a pod. It assumes that the pod
// has the store's URL and the secret files in the directories in mounts. The result must never
// be used to serve traffic.
func LoadForPod(o Options, mounts ...string) (*Config, error) {
	o.Env = append(slices.Clip(o.Env), envPrefix+"STORE=postgres://unknown")
	l := &loader{options: o, set: map[string]string{}}
	config := l.load()
	unchecked := []string{"store.replicas", "store.user"} // these depend on the kind of store
	for _, secret := range l.unreadSecrets {
		if slices.Contains(mounts, filepath.Dir(secret.path)) {
			unchecked = append(unchecked, secret.field)
		}
	}
	l.errs = slices.DeleteFunc(l.errs, func(f strictyaml.FieldError) bool { return slices.Contains(unchecked, f.Field) })
	l.hideValues()
	l.errs.Sort()
	if err := l.errs.Err(); err != nil {
		return nil, err
	}
	return config, nil
}

// publicSetting matches the paths of the settings that say where and how the routes respond. The
// empty path stands for the whole file.
var publicSetting = regexp.MustCompile(`^(|version|namespace|public_url|probe_urls.*|mode|routes)$|` +
	`^routes\.[^.]+(\.(path|path_prefix|host|match|methods|mode|provider)\b.*)?$`)

// LoadPublic is like [Load], but ignores errors in settings that a probe of the public URL does not
// use. It needs neither secrets nor a store. The result must never be used to serve traffic.
func LoadPublic(o Options) (*Config, error) {
	l := &loader{options: o, set: map[string]string{}}
	config := l.load()
	if config != nil {
		l.errs = slices.DeleteFunc(l.errs, func(f strictyaml.FieldError) bool { return !publicSetting.MatchString(f.Field) })
	}
	l.hideValues()
	l.errs.Sort()
	if err := l.errs.Err(); err != nil {
		return nil, err
	}
	return config, nil
}

// LoadStore loads only the settings that locate the store and the delivery log, and ignores
// errors in the values of other settings. It needs no file if ONCEGATE_STORE is set. Errors
// have the same type as those from [Load].
func LoadStore(o Options) (*Config, error) {
	l := &loader{options: o, set: map[string]string{}}
	l.readVariables()
	c := new(Config)
	withoutFile := o.Path == "" && !exists(DefaultPath) && l.vars.env[envPrefix+"STORE"] != ""
	if withoutFile || l.readFile() {
		l.errs = slices.DeleteFunc(l.errs, unrelatedToStore)
		l.applyEnvironment()
		l.applyFlags()
		l.applyDefaults()
		c.StateDir = l.stateDir()
		c.Store = l.compileStore(c.StateDir)
		c.DeliveryLogRetention = value(l.top.DeliveryLogRetention)
	}
	l.hideValues()
	l.errs.Sort()
	if err := l.errs.Err(); err != nil {
		return nil, err
	}
	return c, nil
}

// unrelatedToStore reports whether e is in a setting that LoadStore does not use. It is false
// for an unknown setting, which may be a misspelling of "store".
func unrelatedToStore(e strictyaml.FieldError) bool {
	name := e.Field
	if i := strings.IndexAny(name, ".["); i >= 0 {
		name = name[:i]
	}
	switch name {
	case "", "store", "state_dir", "delivery_log_retention":
		return false
	}
	_, known := findSetting(&topLevel{}, name)
	return known
}

// SystemDir is the configuration directory of a system-wide installation.
const SystemDir = "/etc/oncegate"

// Find sets o.Path and o.EnvFile if they are empty. For o.Path, it tries $ONCEGATE_CONFIG,
// DefaultPath in the working directory, and DefaultPath in the system directory. If the
// configuration is installed in or below the system directory, o.EnvFile becomes the file
// "env" beside it, so that commands see the same variables as the service.
//
// If flags or $ONCEGATE_ROUTES define the routes, there is no file. Secrets that the environment
// lacks then come from .env in the working directory.
//
// Find returns true if it chose the file from $ONCEGATE_CONFIG or the system directory. The
// caller should then tell the user which file is in use.
func Find(o *Options, system string) (reported bool) {
	env := environment(o.Env)
	if o.Path == "" && len(o.Flags.Routes) == 0 && env[routesVariable] != "" {
		o.Flags.Routes = strings.Fields(strings.ReplaceAll(env[routesVariable], ",", " "))
	}
	if o.Path == "" && len(o.Flags.Routes) > 0 {
		lacksSecret := func(route string) bool {
			name, _, _ := strings.Cut(route, "=")
			return env[variableOf(name, "webhook_secret")] == ""
		}
		if o.EnvFile == "" && slices.ContainsFunc(o.Flags.Routes, lacksSecret) && exists(appEnvFile) {
			o.EnvFile = appEnvFile
		}
		return false
	}
	installed := filepath.Join(system, DefaultPath)
	if o.Path == "" {
		o.Path = env[configVariable]
		reported = o.Path != ""
	}
	if o.Path == "" && !exists(DefaultPath) && exists(installed) {
		o.Path = installed
		reported = true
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

const (
	configVariable = envPrefix + "CONFIG"
	routesVariable = envPrefix + "ROUTES" // like Flags.Routes, separated by commas
	appEnvFile     = ".env"
)

// exists reports whether a file may exist. An unreadable file counts, so that it causes an
// error instead of a silent fallback to another file.
func exists(name string) bool {
	_, err := os.Stat(name)
	if err == nil {
		return true
	}
	// Any error for a relative path counts as a missing file, because the user may not have
	// access to the working directory.
	return !errors.Is(err, fs.ErrNotExist) && filepath.IsAbs(name)
}
