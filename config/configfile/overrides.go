package configfile

import (
	"maps"
	"slices"
	"strings"

	"github.com/caarlos0/env/v10"
	"go.yaml.in/yaml/v4"

	"oncegate/internal/strictyaml"
	"oncegate/transport/agentproto"
)

// envPrefix is the prefix of the environment variables that override settings.
const envPrefix = "ONCEGATE_"

// applyEnvironment overrides top-level settings with ONCEGATE_* variables. Empty variables
// are ignored.
func (l *loader) applyEnvironment() {
	ours := map[string]string{}
	for name, value := range l.vars.env {
		if strings.HasPrefix(name, envPrefix) && name != envPrefix && value != "" {
			ours[name] = value
		}
	}
	var given envSettings
	if err := env.ParseWithOptions(&given, env.Options{Environment: ours, Prefix: envPrefix}); err != nil {
		// The library's error is left out, because it could quote a value.
		l.recordIn(AllSections, strictyaml.FieldError{Field: envPrefix + "*", Msg: "cannot read the environment"})
		return
	}
	if given.Store.URL != "" && l.store.URL != nil {
		l.store = storeSpec{} // the file's store settings belong to a different store
	}
	l.override(&l.store, "store.", &given.Store)
	if password := given.Store.Password; password != "" {
		l.store.Password = new(strings.TrimSuffix(password, "\n")) // spaces may be part of the password
	}
	for _, name := range l.override(&l.top, "", &given) {
		l.top.give(name)
	}
}

// checkEnvironment warns about ONCEGATE_* variables that nothing reads.
func (l *loader) checkEnvironment() {
	for _, name := range slices.Sorted(maps.Keys(l.vars.env)) {
		switch {
		case !strings.HasPrefix(name, envPrefix), name == envPrefix, l.vars.env[name] == "":
		case l.isSet(name), slices.Contains(l.vars.requested, name):
		case name == configVariable:
		case name == routesVariable && l.root == nil:
			l.checkUnreadFile()
		case slices.Contains(clientVariables, name), setByKubernetes(name):
		default:
			l.warnings = append(l.warnings, "the environment variable "+name+" does not match any setting and is ignored")
		}
	}
}

// checkUnreadFile reports a configuration file that is not read because $ONCEGATE_ROUTES is set.
// The file may have routes that the variable lacks, and those would be unprotected.
func (l *loader) checkUnreadFile() {
	const advice = "; move the routes to the file, and remove " + routesVariable
	switch {
	case l.vars.env[configVariable] != "":
		l.recordIn(SectionRoutes, strictyaml.FieldError{Field: routesVariable, Msg: "cannot be combined with " + configVariable + advice})
	case exists(DefaultPath):
		// The app may be able to create this file. An error would let it disable the routes.
		l.warnings = append(l.warnings, DefaultPath+" is ignored, because "+routesVariable+" is set"+advice)
	}
}

// checkEnvFile warns about ONCEGATE_* variables in the --env-file. They do not override
// settings, because the app may be able to write that file. ONCEGATE_CLAIMS* variables are
// expected there, since the app's claims client reads them.
func (l *loader) checkEnvFile() {
	v := l.vars
	for _, name := range slices.Sorted(maps.Keys(v.file.values)) {
		text := v.file.values[name].text
		if strings.HasPrefix(name, envPrefix) && !strings.HasPrefix(name, envPrefix+"CLAIMS") && text != "" && text != v.env[name] && !slices.Contains(v.requested, name) {
			l.warnings = append(l.warnings, v.fileName+": "+name+" is ignored, because this file only supplies values for ${NAME} references; "+
				"write ${"+name+"} as the setting's value, or set the variable in oncegate's environment")
		}
	}
}

// clientVariables are read by clients of the admin and claims APIs.
var clientVariables = []string{envPrefix + "ADMIN_TOKEN", envPrefix + "CLAIMS_TOKEN"}

func (l *loader) isSet(variable string) bool {
	for _, by := range l.set {
		if by == variable {
			return true
		}
	}
	return false
}

// setByKubernetes reports whether Kubernetes sets this variable in every container when a
// Service is named oncegate, or oncegate-admin as in deploy/k8s/admin.
func setByKubernetes(name string) bool {
	name = strings.Replace(name, envPrefix+"ADMIN_", envPrefix, 1)
	return strings.HasPrefix(name, envPrefix+"SERVICE_") || name == envPrefix+"PORT" || strings.HasPrefix(name, envPrefix+"PORT_")
}

// override decodes the nonempty fields of given into the settings of spec that have the same
// names, and returns those names. Both are pointers to structs. prefix is the path of spec,
// such as "store.".
func (l *loader) override(spec any, prefix string, given any) (names []string) {
	for _, text := range settingsOf(given) {
		if text.value.IsZero() {
			continue
		}
		s, _ := findSetting(spec, text.name) // a test checks that every variable has a setting
		variable := envPrefix + text.tag.Get("env")
		l.set[prefix+s.name] = variable
		errs := strictyaml.Decode(nodeOf(text.value.Interface()), s.value.Addr().Interface(), strictyaml.Options{Field: variable})
		for _, f := range errs {
			l.record(prefix+s.name, f)
		}
		if errs == nil {
			names = append(names, s.name)
		}
	}
	return names
}

// nodeOf converts a string or a []string to a YAML node.
func nodeOf(text any) *yaml.Node {
	list, isList := text.([]string)
	if !isList {
		return scalarNode(strings.TrimSpace(text.(string)))
	}
	node := &yaml.Node{Kind: yaml.SequenceNode}
	for _, element := range list {
		node.Content = append(node.Content, nodeOf(element))
	}
	return node
}

// Flags contains the settings given on the command line. Empty fields are ignored.
type Flags struct {
	Listen, Upstream, Mode string
	// Routes defines routes without a configuration file. Each has the form NAME=PATH, where
	// NAME is a preset. Its secret comes from a variable such as STRIPE_WEBHOOK_SECRET. If
	// agent_key_file is set, the routes have agent: track. They have lock: auto if the preset
	// has lock rules. NAME:turns=PATH selects run: turns, and NAME then need not be a preset.
	Routes []string
}

// applyFlags overrides settings from the file and the environment with flags.
func (l *loader) applyFlags() {
	f := l.options.Flags
	for _, flag := range []struct {
		name, field, value string
		into               **string
	}{
		{"--listen", "listen", f.Listen, &l.top.Listen},
		{"--upstream", "upstream", f.Upstream, &l.top.Upstream},
		{"--mode", "mode", f.Mode, &l.top.Mode},
	} {
		if flag.value != "" {
			*flag.into = &flag.value
			l.set[flag.field] = flag.name
		}
	}
	if len(f.Routes) == 0 {
		return
	}
	if l.root != nil {
		l.recordIn(SectionPaths, strictyaml.FieldError{Field: "--route", Msg: "cannot be combined with a configuration file; add the route to " + l.file})
		return
	}
	l.top.Routes = map[string]routeSpec{}
	for _, text := range f.Routes {
		l.addFlagRoute(text)
	}
}

func (l *loader) addFlagRoute(text string) {
	problem := func(msg string) {
		l.recordIn(SectionPaths, strictyaml.FieldError{Field: routesVariable + " or --route", Msg: msg})
	}
	name, path, ok := strings.Cut(text, "=")
	name, turns := CutTurns(name)
	if !ok || !routeName.MatchString(name) {
		problem("must be NAME=PATH, such as stripe=/stripe/webhook")
		return
	}
	if _, twice := l.top.Routes[name]; twice {
		problem("names " + name + " twice; use a configuration file for several routes with the same provider")
		return
	}
	l.order = append(l.order, name)
	for _, field := range []string{"path", "provider", "secrets", "params", "caller", "key", "verify"} {
		l.set["routes."+name+"."+field] = "--route " + name
	}
	_, path = CutOrigin(path)
	spec := routeSpec{Provider: &name, Path: &path}
	preset, err := l.providers.Get(name)
	if turns {
		if err != nil {
			spec.Provider = nil
		}
		spec.Run = new(runTurns)
		l.top.Routes[name] = spec
		return
	}
	if err == nil && OffersAutoLock(preset) {
		spec.Lock = *scalarNode(lockAuto)
	}
	if err == nil && needsSecret(preset.Verify) {
		variable := variableOf(name, "webhook_secret")
		secret, err := l.vars.get(variable)
		if err != nil {
			before := len(l.errs)
			l.errorf("routes."+name+".secrets", "%s", err)
			if l.options.SecretsOptional {
				l.leaveUnchecked(l.errs[before:], errUnsetVariable.Error())
			}
		}
		spec.Secrets = []string{secret}
	}
	if l.top.AgentKeyFile != nil {
		spec.Agent = agentproto.Track
		spec.give("agent")
	}
	l.top.Routes[name] = spec
}
