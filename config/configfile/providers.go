package configfile

import (
	"errors"
	"fmt"
	"maps"
	"net/mail"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"oncegate/config"
	"oncegate/internal/strictyaml"
	"oncegate/provider"
	"oncegate/verify"
)

// ReadProvider reads and validates one provider file. Errors have the same type as those
// from [Load].
func ReadProvider(file string) (*provider.Preset, error) {
	l := &loader{}
	return l.readProvider(file), l.errs.err()
}

// readProviders reads all providers from providers_dir and presets, even those that no route
// uses.
func (l *loader) readProviders() {
	l.providers = provider.Catalog{}
	before := len(l.errs)
	for _, file := range l.providerFiles() {
		l.addProvider("providers_dir", l.readProvider(file))
	}
	for _, name := range slices.Sorted(maps.Keys(l.top.Presets)) {
		node, field := l.top.Presets[name], "presets."+name
		p := l.decodeProvider(&node, l.file, field, name)
		if p != nil && p.Name != name {
			l.errorf(field+".name", "differs from the name under which this preset is listed in presets; remove it")
		}
		l.addProvider(field, p)
	}
	l.errs[before:].assign(SectionProviders)
	l.providersInvalid = len(l.errs) > before
}

// providersDir returns providers_dir. A relative path in the configuration file is resolved
// against that file's directory.
func (l *loader) providersDir() string {
	dir := value(l.top.ProvidersDir)
	if _, outside := l.setBy("providers_dir"); outside || dir == "" || filepath.IsAbs(dir) {
		return dir
	}
	return filepath.Join(filepath.Dir(l.file), dir)
}

func (l *loader) providerFiles() (files []string) {
	if l.top.ProvidersDir == nil {
		return nil
	}
	dir := l.providersDir()
	for file := range l.options.Overlay {
		if filepath.Dir(file) == dir {
			files = append(files, file)
		}
	}
	entries, err := os.ReadDir(dir)
	if err != nil && files == nil {
		l.errorf("providers_dir", "cannot be read (%s); set it to a directory of provider files", err)
	}
	for _, e := range entries {
		ext := filepath.Ext(e.Name())
		isYAML := ext == ".yaml" || ext == ".yml"
		// Skip hidden files, which editors and ConfigMap mounts create.
		if isYAML && e.Name()[0] != '.' {
			files = append(files, filepath.Join(dir, e.Name()))
		}
	}
	slices.Sort(files)
	files = slices.Compact(files)
	if len(files) > maxRoutes {
		l.errorf("providers_dir", "contains more than %d files", maxRoutes)
		return nil
	}
	return files
}

// readProvider reads a provider file. On failure it records the errors and returns nil.
func (l *loader) readProvider(file string) *provider.Preset {
	data, err := l.read(file, strictyaml.MaxBytes)
	if err != nil {
		l.addErrors(file, strictyaml.Errors{{Msg: fmt.Sprintf("cannot be read (%s)", err)}})
		return nil
	}
	root, errs := strictyaml.ParseAliased(data)
	l.addErrors(file, errs)
	if errs != nil {
		return nil
	}
	return l.decodeProvider(root, file, "", strings.TrimSuffix(filepath.Base(file), filepath.Ext(file)))
}

// decodeProvider decodes the provider at the given field of file. On failure it records the
// errors and returns nil.
func (l *loader) decodeProvider(node *yaml.Node, file, field, name string) *provider.Preset {
	p, errs := provider.Decode(node, name)
	for i := range errs {
		errs[i].Field = strings.Trim(field+"."+errs[i].Field, ".")
	}
	l.addErrors(file, errs)
	if errs != nil {
		return nil
	}
	p.File = file
	if !slices.Contains(strictyaml.Keys(node, ""), "key_signed") {
		p.KeySigned = keySigned(p.Verify, p.KeySpec())
	}
	return p
}

func (l *loader) addProvider(field string, p *provider.Preset) {
	if p == nil {
		return
	}
	// Overriding a built-in preset is only a warning, because an upgrade may add a preset
	// whose name the user has already taken.
	switch other, err := l.providers.Get(p.Name); {
	case err != nil:
	case other.File == "":
		l.warn(field, "%s from %s overrides the built-in preset", p.Name, p.File)
	default:
		l.errorf(field, "%s is defined twice, in %s and in %s; remove one", p.Name, other.File, p.File)
	}
	l.providers[p.Name] = p
}

// preset returns the route's preset, or nil if it has none.
func (l *loader) preset(field string, spec routeSpec) *provider.Preset {
	if spec.Provider == nil {
		return nil
	}
	preset, err := l.providers.Get(*spec.Provider)
	switch {
	case errors.Is(err, provider.ErrUnknown):
		l.unknownProvider(field+".provider", *spec.Provider)
	case err != nil:
		l.errorf(field+".provider", "%s", err)
	}
	return preset
}

func (l *loader) unknownProvider(field, name string) {
	if dir := l.providersDir(); dir != "" && provider.ValidName(name) {
		// Try to read the file that would define this provider. That adds it to the watched
		// files, so creating it triggers a reload.
		_, _ = l.read(filepath.Join(dir, name+".yaml"), strictyaml.MaxBytes)
	}
	names, err := l.providers.Names()
	switch similar, _ := provider.Similar(name, names); {
	case l.providersInvalid:
		l.errorf(field, "unknown provider; fix the errors in the provider files first")
	case err == nil && similar != nil:
		l.errorf(field, "unknown provider; did you mean %s? Run `oncegate providers` for a list", strings.Join(similar, " or "))
	default:
		l.errorf(field, "unknown provider; run `oncegate providers` for a list, or remove this setting and configure verify and key yourself")
	}
}

// describeSender copies the preset's description of the sender to r.
func describeSender(r *config.Route, p provider.Preset) {
	r.Payments = p.Payments
	r.SenderTimeout = p.SenderTimeout
	r.RetriesFor = p.Retries.For
	r.NeverRetries = p.Retries.Never
	r.Statuses = p.Statuses
	r.EmptyErrorBody = p.EmptyErrorBody
	r.MismatchCoversTarget = p.CompareMethodAndURL
	r.DashboardURL = p.DashboardURL
	r.Sample = p.Sample.WithDefaults(r.Methods)
	r.Probe = p.Probe
}

// providerFileHint returns an error message if key, which the spec type owner does not have,
// is a setting in the corresponding part of a provider file. Otherwise it returns "".
func providerFileHint(owner reflect.Type, key string) string {
	counterpart, ok := map[reflect.Type]any{
		reflect.TypeFor[routeSpec]():  &provider.Preset{},
		reflect.TypeFor[schemeSpec](): &verify.Spec{},
		reflect.TypeFor[timeSpec]():   &verify.Time{},
	}[owner]
	if !ok || key == "secret" { // on a route, secret is a misspelling of secrets
		return ""
	}
	if _, ok := findSetting(counterpart, key); !ok {
		return ""
	}
	return "is allowed only in a provider file; describe the provider in one, and set the route's provider to its name (docs/reference/provider-files.md)"
}

// params validates the route's params and returns them with the preset's defaults added.
func (l *loader) params(field string, spec routeSpec, preset *provider.Preset) map[string]string {
	known := map[string]provider.Param{}
	if preset != nil {
		known = preset.Params
	}
	params := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(spec.Params)) {
		text, at := spec.Params[name], field+".params"
		if routeName.MatchString(name) {
			at += "." + name
		}
		param, ok := known[name]
		switch {
		case !ok && len(known) == 0:
			l.errorf(at, "is not used by this route's provider; remove it")
		case !ok:
			l.errorf(at, "is not a parameter of this provider; its parameters are %s", strings.Join(slices.Sorted(maps.Keys(known)), ", "))
		case !validParam(param, text):
			l.errorf(at, "has an invalid value; expected: %s", param.Description)
		case param.Warnings[text] != "":
			l.warn(at, "%s", param.Warnings[text])
		}
		params[name] = text
	}
	for _, name := range slices.Sorted(maps.Keys(known)) {
		param := known[name]
		if _, explicit := params[name]; explicit {
			continue
		}
		if param.Default != "" {
			params[name] = param.Default
		} else if param.Required {
			l.errorf(field+".params."+name, "is missing: %s", param.Description)
		}
	}
	return params
}

var uuidShape = regexp.MustCompile(`^[0-9A-Fa-f]{8}(-[0-9A-Fa-f]{4}){3}-[0-9A-Fa-f]{12}$`)

// validParam reports whether text is a valid value for param.
func validParam(param provider.Param, text string) bool {
	if param.Pattern != "" {
		shape, err := regexp.Compile(`^(?:` + param.Pattern + `)$`)
		if err != nil || !shape.MatchString(text) {
			return false
		}
	}
	switch param.Type {
	case "url":
		u, err := url.Parse(text)
		return err == nil && u.Host != "" && config.IsWebScheme(u.Scheme)
	case "email":
		address, err := mail.ParseAddress(text)
		return err == nil && address.Address == text
	case "uuid":
		return uuidShape.MatchString(text)
	}
	return strings.TrimSpace(text) != ""
}
