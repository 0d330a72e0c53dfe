package keyextract

import (
	"errors"
	"fmt"
	"strings"
)

// An ErrorKind classifies an extraction error.
type ErrorKind uint8

const (
	// Missing means that the delivery is well formed but lacks a required value.
	Missing ErrorKind = iota + 1
	// Malformed means that the delivery is invalid or ambiguous.
	Malformed
	// NoCapacity means that memory for parsing the delivery could not be reserved.
	NoCapacity
)

// Use errors.Is with these values to test the Kind of an *Error.
var (
	ErrMissing    = errors.New("no usable value")
	ErrMalformed  = errors.New("malformed")
	ErrNoCapacity = errors.New("not enough memory to parse the request")
)

// ErrTooLarge is the cause of a Malformed error for a body that is too large once decompressed.
var ErrTooLarge = errors.New("too large")

// An Error is returned by [Rules.Extract] and [Match.Matches]. It never contains data from
// the delivery, so it is safe to log.
type Error struct {
	Kind ErrorKind
	// Location identifies the selector, such as "json /id".
	Location string
	// Detail describes the problem.
	Detail string
	// Err is the underlying error, if any.
	Err error
}

func (e *Error) Error() string {
	return fmt.Sprintf("%s: %v: %s", e.Location, e.sentinel(), e.Detail)
}

// Is reports whether target is the sentinel error for e.Kind.
func (e *Error) Is(target error) bool { return target == e.sentinel() }

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

func (e *Error) sentinel() error {
	switch e.Kind {
	case Missing:
		return ErrMissing
	case NoCapacity:
		return ErrNoCapacity
	}
	return ErrMalformed
}

// malformed returns a Malformed error without a location.
func malformed(format string, args ...any) *Error {
	return &Error{Kind: Malformed, Detail: fmt.Sprintf(format, args...)}
}

// at returns a copy of e with the given location, unless e already has one.
func (e *Error) at(location string) *Error {
	if e.Location != "" {
		return e
	}
	at := *e
	at.Location = location
	return &at
}

// A SpecError describes one invalid field of a Spec or Condition.
type SpecError struct {
	Field string // path such as "key[0].json"; may be empty
	Msg   string
}

// SpecErrors lists all errors in a Spec or Condition, in field order.
type SpecErrors []SpecError

func (errs SpecErrors) Error() string {
	lines := make([]string, len(errs))
	for i, specErr := range errs {
		lines[i] = specErr.Msg
		if specErr.Field != "" {
			lines[i] = specErr.Field + ": " + specErr.Msg
		}
	}
	return strings.Join(lines, "\n")
}
