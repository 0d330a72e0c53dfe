package config

import (
	"errors"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/caarlos0/env/v10"

	"oncegate/internal/strictyaml"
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
	var top topLevel
	l.parseEnvironment(&top, ours, "")
	l.parseEnvironment(&top.policy, ours, "") // the env package skips unexported fields
	var store storeSpec
	l.parseEnvironment(&store, ours, "store.")
	if password, ok := ours[envPrefix+"STORE_PASSWORD"]; ok {
		password = strings.TrimSuffix(password, "\n") // spaces may be part of the password
		store.Password = &password
	}
	if store.URL != nil && l.store.URL != nil {
		l.store = store // the file's store settings belong to a different store
	} else {
		fill(&store, &l.store)
		l.store = store
	}
	fill(&top, &l.top)
	l.top = top
	for _, name := range slices.Sorted(maps.Keys(ours)) {
		if !l.isSet(name) && name != configVariable && !slices.Contains(clientVariables, name) && !setByKubernetes(name) {
			l.warnings = append(l.warnings, "the environment variable "+name+" does not match any setting and is ignored")
		}
	}
}

// checkEnvFile warns about ONCEGATE_* variables in the --env-file. They do not override
// settings, because the app may be able to write that file. ONCEGATE_CLAIMS* variables are
// expected there, since the app's claims client reads them.
func (l *loader) checkEnvFile() {
	v := l.vars
	for _, name := range slices.Sorted(maps.Keys(v.file)) {
		text := v.file[name].text
		if strings.HasPrefix(name, envPrefix) && !strings.HasPrefix(name, envPrefix+"CLAIMS") && text != "" && text != v.env[name] && !slices.Contains(v.requested, name) {
			l.warnings = append(l.warnings, v.fileName+": "+name+" is ignored, because this file only supplies values for ${NAME} references; "+
				"write ${"+name+"} as the setting's value, or set the variable in oncegate's environment")
		}
	}
}

// clientVariables are read by clients of the claims API, or set by `oncegate once`.
var clientVariables = []string{envPrefix + "CLAIMS_TOKEN", envPrefix + "EVENT", envPrefix + "ATTEMPT"}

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

// parseEnvironment fills the struct *into from vars and records which variable set each
// field. It replaces the env package's errors, which name the Go field and quote the value.
func (l *loader) parseEnvironment(into any, vars map[string]string, prefix string) {
	variableOf := map[string]string{} // Go field → variable
	for _, f := range reflect.VisibleFields(reflect.TypeOf(into).Elem()) {
		tag := f.Tag.Get("env")
		if tag == "" || len(f.Index) > 1 {
			continue
		}
		variable := envPrefix + tag
		variableOf[f.Name] = variable
		if _, ok := vars[variable]; ok {
			l.set[prefix+f.Tag.Get("yaml")] = variable
		}
	}
	err := env.ParseWithOptions(into, env.Options{Environment: vars, Prefix: envPrefix, FuncMap: envParsers()})
	var all env.AggregateError
	switch {
	case err == nil:
		return
	case !errors.As(err, &all):
		l.errs = append(l.errs, strictyaml.FieldError{Field: envPrefix + "*", Msg: "cannot read the environment"})
		return
	}
	for _, err := range all.Errors {
		problem := strictyaml.FieldError{Field: envPrefix + "*", Msg: "has a value of the wrong type"}
		var parse env.ParseError
		if errors.As(err, &parse) {
			problem.Field = variableOf[parse.Name]
			// After a parse error, the env package leaves the field pointing to a zero
			// value. Reset it to nil, so that the setting counts as unset.
			reflect.ValueOf(into).Elem().FieldByName(parse.Name).SetZero()
			// ParseError does not implement Unwrap, so inspect its Err field.
			if known := (envValueError{}); errors.As(parse.Err, &known) {
				problem.Msg = known.Error()
			}
		}
		l.errs = append(l.errs, problem)
	}
}

// An envValueError comes from envParsers. It is safe to print because it does not quote the
// value.
type envValueError struct{ error }

// envParsers returns the custom parsers for fields that have an env tag.
func envParsers() map[reflect.Type]env.ParserFunc {
	parser := func(parse func(string) (any, error)) env.ParserFunc {
		return func(text string) (any, error) {
			value, err := parse(strings.TrimSpace(text))
			if err != nil {
				return nil, envValueError{err}
			}
			return value, nil
		}
	}
	return map[reflect.Type]env.ParserFunc{
		reflect.TypeFor[time.Duration]():   parser(func(s string) (any, error) { return strictyaml.ParseDuration(s) }),
		reflect.TypeFor[strictyaml.Size](): parser(func(s string) (any, error) { return strictyaml.ParseSize(s) }),
		reflect.TypeFor[string]():          parser(func(s string) (any, error) { return s, nil }),
		reflect.TypeFor[int](): parser(func(s string) (any, error) {
			n, err := strconv.Atoi(s)
			if err != nil {
				return nil, errors.New("must be a whole number")
			}
			return n, nil
		}),
	}
}
