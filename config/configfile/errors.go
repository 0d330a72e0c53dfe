package configfile

import (
	"fmt"
	"slices"
	"strings"

	"oncegate/internal/strictyaml"
)

// An Error is a problem with one setting.
type Error struct {
	// FieldError is what the user sees. Its Field names a variable or a flag if one has set the
	// value.
	strictyaml.FieldError
	Section Section
	// Route is the name of the route or queue that has the setting, or "".
	Route string
	// ReadErr is the error from reading a file, if that caused the problem.
	ReadErr error

	setting string // the setting's path, such as "routes.stripe.secrets[0]"
}

// Errors lists the problems of a configuration.
type Errors []Error

// Error returns one line for each problem.
func (errs Errors) Error() string { return errs.Unwrap().Error() }

// Unwrap returns the problems as a [strictyaml.Errors].
func (errs Errors) Unwrap() error {
	fields := make(strictyaml.Errors, len(errs))
	for i, e := range errs {
		fields[i] = e.FieldError
	}
	return fields
}

// err returns errs, or nil if it is empty.
func (errs Errors) err() error {
	if len(errs) == 0 {
		return nil
	}
	return errs
}

// in returns the errors that belong to any of the sections.
func (errs Errors) in(sections Section) Errors {
	return slices.DeleteFunc(slices.Clone(errs), func(e Error) bool { return !e.Section.Has(sections) })
}

// assign moves the errors to other sections.
func (errs Errors) assign(sections Section) {
	for i := range errs {
		errs[i].Section = sections
	}
}

// setReadErr records that a failure to read a file caused the errors.
func (errs Errors) setReadErr(err error) {
	for i := range errs {
		errs[i].ReadErr = err
	}
}

// maxErrors limits the number of errors recorded for one configuration.
const maxErrors = 1000

// errorf records an error for a field. It does nothing if the field, its parent or one of
// its children already has an error, because the new error is probably a consequence.
func (l *loader) errorf(field, format string, args ...any) {
	if len(l.errs) >= maxErrors || l.hasError(field) {
		return
	}
	l.record(field, l.locate(field, fmt.Sprintf(format, args...)))
}

// record adds an error for a setting, even if the setting already has one.
func (l *loader) record(setting string, f strictyaml.FieldError) {
	section, route := sectionOf(setting)
	if l.recognized[route] && within(setting, "routes") && section.Has(SectionPaths) {
		section = SectionRoutes // the path is readable, but conflicts with something
	}
	l.errs = append(l.errs, Error{FieldError: f, Section: section, Route: route, setting: setting})
}

// recordIn adds an error that is not about one setting.
func (l *loader) recordIn(sections Section, f strictyaml.FieldError) {
	l.errs = append(l.errs, Error{FieldError: f, Section: sections})
}

// hideValues removes secrets and the values of variables from all errors and warnings. It is
// a safety net for messages from other packages. Values shorter than 4 bytes are not treated
// as secrets.
func (l *loader) hideValues() {
	var pairs []string
	for _, text := range slices.Concat(l.hidden, l.vars.used) {
		if len(text) >= 4 {
			pairs = append(pairs, text, "(hidden)")
		}
	}
	hide := strings.NewReplacer(pairs...)
	for i := range l.errs {
		l.errs[i].Msg = hide.Replace(l.errs[i].Msg)
	}
	for i := range l.warnings {
		l.warnings[i] = hide.Replace(l.warnings[i])
	}
}

// locate returns an error that names the source of the field's value: a line in the file, a
// variable or a flag.
func (l *loader) locate(field, msg string) strictyaml.FieldError {
	msg = strings.ReplaceAll(msg, "\n", "; ") // keep each error on one line
	if by, ok := l.setBy(field); ok {
		return strictyaml.FieldError{Field: by, Msg: msg}
	}
	f := strictyaml.FieldError{Field: field, Msg: msg}
	if l.root != nil {
		f.File = l.file
		f.Line = strictyaml.Line(l.root, field)
	}
	return f
}

// setBy returns the variable or flag that set a field.
func (l *loader) setBy(field string) (string, bool) {
	whole, _, _ := strings.Cut(field, "[")
	by, ok := l.set[whole]
	return by, ok
}

// hasError reports whether an error was recorded for field, for a setting that contains it,
// or for a setting inside it. As an exception, an error for a whole route ("routes.a") does
// not count for the route's settings ("routes.a.path").
func (l *loader) hasError(field string) bool {
	for _, e := range l.errs {
		inParent := e.setting != "" && within(field, e.setting) && !isRoute(e.setting)
		if e.setting == field || inParent || within(e.setting, field) {
			return true
		}
	}
	return false
}

// isUndecodable reports whether a route as a whole has an error, for example because it is
// not a mapping. Errors about its missing settings would then be noise.
func (l *loader) isUndecodable(route string) bool {
	return slices.ContainsFunc(l.errs, func(e Error) bool { return e.setting == route })
}

func within(inner, outer string) bool {
	rest, ok := strings.CutPrefix(inner, outer)
	if !ok || rest == "" {
		return false
	}
	return rest[0] == '.' || rest[0] == '['
}

func isRoute(field string) bool {
	if field == "routes" {
		return true
	}
	rest, ok := strings.CutPrefix(field, "routes.")
	return ok && !strings.ContainsAny(rest, ".[")
}

// addErrors records errors that already have a field path, and sets their file.
func (l *loader) addErrors(file string, errs strictyaml.Errors) {
	for _, f := range errs {
		f.File = file
		l.record(f.Field, f)
	}
}

func (l *loader) warn(field, format string, args ...any) {
	l.warnings = append(l.warnings, l.locate(field, fmt.Sprintf(format, args...)).String())
}
