package config

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"oncegate/internal/strictyaml"
	"oncegate/provider"
)

// Providers returns the providers that a configuration's routes can name, whatever
// else is wrong with it: who looks one up has not its secret yet. Without a file they
// are those of the environment's folder. Its error is as Load's; the Catalog beside it
// holds what could be read.
func Providers(o Options) (provider.Catalog, error) {
	l := &loader{options: o, set: map[string]string{}}
	l.readVariables()
	if o.Path == "" && !exists(DefaultPath) || l.readFile() {
		l.applyEnvironment()
		l.faults = slices.DeleteFunc(l.faults, func(f strictyaml.Fault) bool { return f.Field != "providers_dir" && f.Field != "presets" })
		l.readProviders()
	}
	l.hideValues()
	return l.providers, l.faults.Err()
}

// ReadProvider reads one provider file, as one in providers_dir is read. Its error is
// as Load's.
func ReadProvider(file string) (*provider.Preset, error) {
	l := &loader{}
	return l.readProvider(file), l.faults.Err()
}

// readProviders reads the provider files of the folder and of the file itself, those
// that no route names too.
func (l *loader) readProviders() {
	l.providers = provider.Catalog{}
	before := len(l.faults)
	for _, file := range l.providerFiles() {
		l.addProvider("providers_dir", l.readProvider(file))
	}
	for _, name := range slices.Sorted(maps.Keys(l.top.Presets)) {
		node, field := l.top.Presets[name], "presets."+name
		p := l.decodeProvider(&node, l.file, field, name)
		if p != nil && p.Name != name {
			l.fault(field+".name", "is not the name under which it stands; remove it")
		}
		l.addProvider(field, p)
	}
	l.providersFaulty = len(l.faults) > before
}

// providersDir is the folder; a relative one counts from the file that names it.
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
	entries, err := os.ReadDir(l.providersDir())
	if err != nil {
		l.fault("providers_dir", "can't be read (%s); name a folder of provider files", err)
	}
	for _, e := range entries {
		// What begins with a dot is an editor's, or a ConfigMap's.
		if ext := filepath.Ext(e.Name()); (ext == ".yaml" || ext == ".yml") && e.Name()[0] != '.' {
			files = append(files, filepath.Join(l.providersDir(), e.Name()))
		}
	}
	if len(files) > maxRoutes {
		l.fault("providers_dir", "holds more than %d files", maxRoutes)
		return nil
	}
	return files
}

// readProvider returns nil beside a fault.
func (l *loader) readProvider(file string) *provider.Preset {
	data, err := l.read(file, strictyaml.MaxBytes)
	if err != nil {
		l.addFaults(file, strictyaml.Faults{{Msg: fmt.Sprintf("can't be read (%s)", err)}})
		return nil
	}
	root, faults := strictyaml.ParseAliased(data)
	l.addFaults(file, faults)
	if faults != nil {
		return nil
	}
	return l.decodeProvider(root, file, "", strings.TrimSuffix(filepath.Base(file), filepath.Ext(file)))
}

// decodeProvider returns nil beside a fault. Field is where the node stands in the file.
func (l *loader) decodeProvider(node *yaml.Node, file, field, name string) *provider.Preset {
	p, faults := provider.Decode(node, name)
	for i := range faults {
		faults[i].Field = strings.Trim(field+"."+faults[i].Field, ".")
	}
	l.addFaults(file, faults)
	if faults != nil {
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
	// Not a fault: a later oncegate may bring a preset of that name.
	switch other, err := l.providers.Get(p.Name); {
	case err != nil:
	case other.File == "":
		l.warn(field, "%s of %s takes the place of the built-in preset", p.Name, p.File)
	default:
		l.fault(field, "%s is described twice, in %s and in %s; remove one", p.Name, other.File, p.File)
	}
	l.providers[p.Name] = p
}

// preset returns the route's preset; nil without one.
func (l *loader) preset(field string, spec routeSpec) *provider.Preset {
	if spec.Provider == nil {
		return nil
	}
	preset, err := l.providers.Get(*spec.Provider)
	switch {
	case errors.Is(err, provider.ErrUnknown):
		l.unknownProvider(field+".provider", *spec.Provider)
	case err != nil:
		l.fault(field+".provider", "%s", err)
	}
	return preset
}

func (l *loader) unknownProvider(field, name string) {
	if dir := l.providersDir(); dir != "" && provider.ValidName(name) {
		// Noted as a source, so that the configuration is read anew when the file comes.
		_, _ = l.read(filepath.Join(dir, name+".yaml"), strictyaml.MaxBytes)
	}
	names, err := l.providers.Names()
	switch similar, _ := provider.Similar(name, names); {
	case l.providersFaulty:
		l.fault(field, "names no preset that could be read; mend the provider files first")
	case err == nil && similar != nil:
		l.fault(field, "names no preset; did you mean %s? `oncegate providers` lists them", strings.Join(similar, " or "))
	default:
		l.fault(field, "names no preset; `oncegate providers` lists them; without one, say path, secrets, verify and key by hand")
	}
}

// setTraits sets what a preset says of its provider beside schemes, rules and
// policies, unless the route says it.
func setTraits(spec routeSpec, preset *provider.Preset, r *Route) {
	of := value(preset)
	r.Payments, r.Bare = or(spec.Payments, of.Payments), or(spec.Bare, of.Bare)
	r.MismatchCoversTarget = or(spec.DigestTarget, of.DigestTarget)
	r.Sample, r.Probe = or(spec.Sample, of.Sample).WithDefaults(r.Methods), or(spec.Probe, of.Probe)
}
