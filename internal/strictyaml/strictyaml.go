// Package strictyaml decodes YAML into structs and rejects anything unexpected.
//
// Strictness ensures that a misspelled key cannot silently disable a check. All errors are
// reported together, each with its line and field path.
//
// # Use
//
//	root, faults := strictyaml.Parse(data)
//	if faults == nil {
//		faults = strictyaml.Decode(root, &into, strictyaml.Options{})
//	}
//
// Only fields with a `yaml:"name"` tag are decoded, including those of embedded structs,
// which carry the tag `yaml:",inline"`. The supported types are strings, booleans, integers,
// floats, time.Duration, [Size], slices, map[string]T, structs, and pointers to these. A
// slice also accepts a single value. A pointer stays nil if its key is absent. A yaml.Node
// receives the raw node.
//
// # Rejected input
//
// The package rejects unknown and duplicate keys, null values, values of the wrong type, tags,
// anchors, aliases, merge keys, multiple documents, and documents that exceed [MaxBytes] or
// [MaxDepth]. Use [ParseAliased] to allow anchors, aliases and merge keys.
//
// # Secrets
//
// Errors never quote values, because a value in the wrong field may be a secret.
package strictyaml

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// A FieldError describes one problem in a document.
type FieldError struct {
	// File is the document's file name. The caller sets it.
	File string
	// Line starts at 1. It is 0 if the position is not known.
	Line int
	// Field is the dotted path to the value, as in "routes.stripe.secrets[0]";
	// empty for the document as a whole.
	Field string
	// Msg describes the problem and its fix in one line.
	Msg string
}

// String returns "file:line: field: message", without the parts that are empty.
func (f FieldError) String() string {
	var b strings.Builder
	switch {
	case f.File != "" && f.Line > 0:
		fmt.Fprintf(&b, "%s:%d: ", f.File, f.Line)
	case f.File != "":
		fmt.Fprintf(&b, "%s: ", f.File)
	case f.Line > 0:
		fmt.Fprintf(&b, "line %d: ", f.Line)
	}
	if f.Field != "" {
		b.WriteString(f.Field + ": ")
	}
	b.WriteString(f.Msg)
	return b.String()
}

// Errors lists all problems in a document.
type Errors []FieldError

// maxReported is the maximum number of problems that Errors.Error lists.
const maxReported = 100

// Error returns one line for each problem.
func (errs Errors) Error() string {
	lines := make([]string, 0, min(len(errs), maxReported+1))
	for i, f := range errs {
		if i == maxReported {
			lines = append(lines, fmt.Sprintf("and %d more", len(errs)-i))
			break
		}
		lines = append(lines, f.String())
	}
	return strings.Join(lines, "\n")
}

// Err returns errs as an error, or nil if errs is empty. Use it to avoid a non-nil error that
// contains a nil slice.
func (errs Errors) Err() error {
	if len(errs) == 0 {
		return nil
	}
	return errs
}

// Sort sorts the errors by line. Those without a line come last.
func (errs Errors) Sort() {
	slices.SortStableFunc(errs, ByLine)
}

// ByLine compares two errors by their lines. An error without a line comes last.
func ByLine(a, b FieldError) int {
	if (a.Line == 0) != (b.Line == 0) {
		return cmp.Compare(b.Line, a.Line)
	}
	return cmp.Compare(a.Line, b.Line)
}

// Options configures Decode.
type Options struct {
	// Field is the path of the node, such as "routes.stripe". It is prepended to the field
	// of every error.
	Field string
	// Expand, if not nil, transforms every string scalar before it is decoded, even if the
	// target is a number or duration. Its errors are shown to the user and must not contain
	// secrets.
	Expand func(string) (string, error)
	// UnknownKey, if not nil, returns the error message for a key that the struct type owner
	// does not have, or "" for the usual message.
	UnknownKey func(owner reflect.Type, key string) string
}
