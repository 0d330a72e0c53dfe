package configfile

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"oncegate/config"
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
	// PathFound and EnvFileFound are true if the user did not name the file. Load then refuses it
	// if another user controls it; see [untrusted.ReadOwnFile]. An empty Path implies PathFound.
	PathFound, EnvFileFound bool
	// Env is the process's environment, as os.Environ returns it.
	Env   []string
	Flags Flags
	// NoFileHint is optional advice that is appended to the error for a missing file.
	NoFileHint string
	// ValidateStore, if not nil, checks that the store's driver accepts the URL and options.
	// It must not connect, and its error must not contain secrets.
	ValidateStore func(config.Store) error
	// Keys, if not nil, caches providers' public keys across reloads.
	Keys *verify.KeyCache
	// Overlay maps file names to content that replaces what is on disk. It allows files to be
	// validated before they are written.
	Overlay map[string]string
	// PodMounts, if not nil, makes Load check a configuration that will run in a pod. Load then
	// assumes that the pod has the store's URL, and the secret files in these directories. The
	// result must never be used to serve traffic.
	PodMounts []string
	// SecretsOptional makes Load only warn about a setting whose secret file or variable does not
	// exist. The result must never be used to serve traffic.
	SecretsOptional bool
}

// Load reads, compiles and validates a configuration. It fails if any of the sections in need has
// an error. Without need, all sections are needed. A non-nil error is an [Errors] that lists the
// problems in those sections, ordered by line.
//
// An error in another section is added to Config.Warnings. With [ForPages], whatever depends on
// that section is turned off, and described in Config.Disabled. With any other subset, the invalid
// settings are merely incomplete, so the result must never be used to serve traffic.
func Load(o Options, need ...Section) (*config.Config, error) {
	return newLoader(o, need...).load()
}

// StateDir returns the state directory of a configuration that is loaded with only
// [SectionState]. A user who queries a running oncegate may not have access to its secrets.
func StateDir(o Options) (string, error) {
	c, err := Load(o, SectionState)
	if err != nil {
		return "", err
	}
	return c.StateDir, nil
}

// A loader contains the state of one call to Load.
type loader struct {
	options  Options
	need     Section
	file     string     // the YAML file's name, or empty if there is no file
	text     string     // the file's content
	root     *yaml.Node // the parsed file, or nil
	vars     *variables
	top      topLevel
	store    storeSpec
	order    []string          // route names in file order
	set      map[string]string // top-level field → variable or flag that set it
	sources  []config.SourceFile
	errs     Errors
	warnings []string
	hidden   []string // secrets to remove from messages

	signingFiles []string // see [config.Sources]

	recognized       map[string]bool // the routes whose requests can be recognized, by name
	providers        provider.Catalog
	providersInvalid bool // some provider files have errors
}

func newLoader(o Options, need ...Section) *loader {
	l := &loader{options: o, need: SectionFile, set: map[string]string{}}
	for _, section := range need {
		l.need |= section
	}
	if len(need) == 0 {
		l.need = AllSections
	}
	if o.PodMounts != nil {
		l.options.Env = append(slices.Clip(o.Env), envPrefix+"STORE=postgres://unknown")
	}
	return l
}

// load implements [Load].
func (l *loader) load() (*config.Config, error) {
	c := l.readAndCompile()
	if len(l.errs) >= maxErrors {
		l.need = AllSections // a section whose errors were dropped would look valid
	}
	l.hideValues()
	l.errs = l.errs.in(AllSections) // drops those of noSection
	slices.SortStableFunc(l.errs, func(a, b Error) int { return strictyaml.ByLine(a.FieldError, b.FieldError) })
	if err := l.errs.in(l.need).err(); err != nil {
		return nil, err
	}
	for _, e := range l.errs {
		l.warnings = append(l.warnings, e.String())
	}
	if len(l.errs) > 0 && l.need == SectionFile|ForPages {
		disable(c, l.errs)
	}
	c.Warnings = l.warnings
	c.Sources.Files = l.sources
	c.Sources.SigningFiles = l.signingFiles
	c.Sources.InlineSecrets = l.containsSecrets(l.text)
	return c, nil
}

// readAndCompile returns nil if the file is needed and cannot be read.
func (l *loader) readAndCompile() *config.Config {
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
	c.FromInit = filepath.Base(l.file) == DefaultPath && exists(filepath.Join(filepath.Dir(l.file), InitRecord))
	c.Sources.Providers = l.providers
	l.checkEnvFile()
	return c
}

// InitRecord is the file, beside the configuration, in which `oncegate init` records its changes.
const InitRecord = "init.json"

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
	l.vars = &variables{env: environment(l.options.Env), fileName: l.options.EnvFile, forPod: l.options.PodMounts != nil}
	if l.options.EnvFile == "" {
		return
	}
	l.vars.installedDir = l.installedDir()
	data, err := l.readSource(config.SourceFile{Name: l.options.EnvFile, Limit: maxDotenv, Found: l.options.EnvFileFound})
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
		if errors.Is(err, untrusted.ErrOtherUser) {
			problem.Msg = refusal(err, "--env-file, or set its variables in the environment")
		}
		l.errs = append(l.errs, Error{FieldError: problem, Section: SectionStore, ReadErr: err})
	}
}

// refusal returns the message for a file that another user controls.
func refusal(cause error, howToName string) string {
	return fmt.Sprintf("is refused, because %s; if you trust everyone who can change the file, name it with %s", cause, howToName)
}

// installedDir returns the configuration's folder if the variables come from the file "env" in it,
// or from systemd's copy of that file. Otherwise it returns "".
func (l *loader) installedDir() string {
	dir, dirErr := filepath.Abs(filepath.Dir(l.options.Path))
	file, fileErr := filepath.Abs(l.options.EnvFile)
	if dirErr != nil || fileErr != nil || filepath.Base(file) != installedEnv {
		return ""
	}
	if from := filepath.Dir(file); from != dir && from != l.vars.env["CREDENTIALS_DIRECTORY"] {
		return ""
	}
	return dir
}

// read reads a file of at most limit bytes. It adds the file to l.sources, even on failure,
// so that a later change to the file triggers a reload.
func (l *loader) read(name string, limit int64) ([]byte, error) {
	return l.readSource(config.SourceFile{Name: name, Limit: limit})
}

func (l *loader) readSource(s config.SourceFile) ([]byte, error) {
	if text, ok := l.options.Overlay[s.Name]; ok {
		return []byte(text), nil
	}
	data, err := readAndRecord(&s)
	l.sources = append(l.sources, s)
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
	found := l.options.Path == "" || l.options.PathFound
	data, err := l.readSource(config.SourceFile{Name: l.file, Limit: strictyaml.MaxBytes, Found: found})
	l.text = string(data)
	if errors.Is(err, untrusted.ErrOtherUser) {
		msg := refusal(err, "--config; otherwise keep your configuration in "+SystemDir+", and run the command in another folder")
		l.recordIn(AllSections, strictyaml.FieldError{File: l.file, Msg: msg})
		return false
	}
	if err != nil {
		msg := fmt.Sprintf("cannot be read (%s); specify another file with --config", err)
		if l.options.Path == "" {
			msg = fmt.Sprintf("cannot be read (%s), and %s does not exist; specify the file with --config or %s", err, filepath.Join(SystemDir, DefaultPath), configVariable)
		}
		if l.options.NoFileHint != "" && errors.Is(err, fs.ErrNotExist) {
			msg += ", or " + l.options.NoFileHint
		}
		sections := l.sectionsThatNeedFile()
		problem := strictyaml.FieldError{File: l.file, Msg: msg}
		l.errs = append(l.errs, Error{FieldError: problem, Section: sections, ReadErr: err})
		return !l.need.Has(sections)
	}
	root, errs := strictyaml.Parse(data)
	if errs != nil {
		if bytes.Contains(data, []byte("${")) {
			errs[0].Msg += "; note that ${NAME} needs quotes inside {...} and [...]"
		}
		l.addErrors(l.file, errs)
		l.errs.assign(AllSections)
		return false
	}
	l.root = root
	l.decode("", root, &l.top)
	l.order = strictyaml.Keys(root, "routes")
	l.decodeEither("store", &l.top.Store, &l.store, &l.store.URL)
	return true
}

// sectionsThatNeedFile returns the sections that are invalid if the file cannot be read. If the
// user has no file at all, a few sections can do with their defaults or a variable.
func (l *loader) sectionsThatNeedFile() Section {
	if l.options.Path != "" || exists(DefaultPath) {
		return AllSections
	}
	sections := AllSections &^ (SectionFile | SectionState | SectionProviders)
	if l.vars.env[envPrefix+"STORE"] != "" {
		sections &^= SectionStore
	}
	return sections
}

// decode decodes n, the value of a field of the configuration file, and records its errors.
func (l *loader) decode(field string, n *yaml.Node, into any) {
	options := strictyaml.Options{Field: field, Expand: l.expand, UnknownKey: providerFileHint}
	before := len(l.errs)
	l.addErrors(l.file, strictyaml.Decode(n, into, options))
	for i := before; i < len(l.errs); i++ {
		if l.errs[i].Msg == errUnsetVariable.Error() { // Decode keeps only the text of an error
			l.leaveUnchecked(l.errs[i:i+1], errUnsetVariable.Error())
		}
	}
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

// SystemDir is the configuration directory of a system-wide installation.
const SystemDir = "/etc/oncegate"

// SecretExt is the extension of the secret files that `oncegate init` writes next to the configuration.
const SecretExt = ".secret"

// Find sets o.Path and o.EnvFile if they are empty. For o.Path, it tries $ONCEGATE_CONFIG,
// DefaultPath in the working directory, and DefaultPath in the system directory. If the
// configuration is installed in or below the system directory, o.EnvFile becomes the file
// "env" beside it, so that commands see the same variables as the service.
//
// If flags or $ONCEGATE_ROUTES define the routes, there is no file. Secrets that the environment
// lacks then come from .env in the working directory.
//
// Find does not skip a file that another user controls, because the next one may configure a
// different app. Load refuses that file.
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
			return env[variableOf(name, "webhook_secret")] == "" && mayNeedSecret(name)
		}
		if o.EnvFile == "" && slices.ContainsFunc(o.Flags.Routes, lacksSecret) && exists(appEnvFile) {
			o.EnvFile = appEnvFile
			o.EnvFileFound = true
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
		o.EnvFileFound = o.EnvFile != ""
	}
	return reported
}

// mayNeedSecret reports whether the route that --route defines for name may have a signing secret.
func mayNeedSecret(name string) bool {
	if _, turns := CutTurns(name); turns {
		return false
	}
	preset, err := provider.Get(name)
	return err != nil || needsSecret(preset.Verify)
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
	if file := filepath.Join(filepath.Dir(path), installedEnv); err == nil && filepath.IsLocal(relative) && exists(file) {
		return file
	}
	return ""
}

const (
	configVariable = envPrefix + "CONFIG"
	routesVariable = envPrefix + "ROUTES" // like Flags.Routes, separated by commas
	appEnvFile     = ".env"
	installedEnv   = "env"
)

// exists reports whether a file may exist. An unreadable file counts, so that it causes an
// error instead of a silent fallback to another file.
func exists(name string) bool {
	_, err := os.Lstat(name)
	if err == nil {
		return true
	}
	// Any error for a relative path counts as a missing file, because the user may not have
	// access to the working directory.
	return !errors.Is(err, fs.ErrNotExist) && filepath.IsAbs(name)
}
