package configfile

import (
	"errors"
	"slices"
	"strings"

	"oncegate/verify"
)

// errUnsetVariable is the error for a setting that [Options.SecretsOptional] leaves unchecked.
var errUnsetVariable = errors.New("uses a variable that is not set")

// expand is like [variables.expand], but returns errUnsetVariable if that is allowed and applies.
func (l *loader) expand(text string) (string, error) {
	if l.options.SecretsOptional {
		_, names, _ := cutVariables(text) // the call below reports a syntax error
		if slices.ContainsFunc(names, l.vars.lacks) {
			return "", errUnsetVariable
		}
	}
	return l.vars.expand(text)
}

// lacks reports whether a variable is unset, or is empty as CI systems pass a secret that they lack.
func (v *variables) lacks(name string) bool {
	_, err := v.get(name)
	return err != nil
}

// leaveUnchecked replaces errors with warnings. The errors still suppress their consequences.
func (l *loader) leaveUnchecked(errs Errors, reason string) {
	errs.assign(noSection)
	for _, e := range errs {
		e.Msg = "was not checked, because it " + reason
		l.warnings = append(l.warnings, e.FieldError.String())
	}
}

// checkSchemesAlone records those errors in a route's signature schemes that are not about secrets.
func (l *loader) checkSchemesAlone(field string, specs []verify.Spec, o verify.Options) {
	_, err := verify.Compile(specs, o)
	errs, _ := errors.AsType[verify.SpecErrors](err)
	errs = slices.DeleteFunc(errs, func(e verify.SpecError) bool { return strings.HasSuffix(e.Field, ".secrets") })
	if len(errs) > 0 {
		l.schemeErrors(field, false, false, errs)
	}
}
