package verify

import (
	"errors"
	"fmt"
)

// locationSecrets is the Location of errors about the route's secrets.
const locationSecrets = "secrets"

// A Kind classifies a verification error.
type Kind uint8

const (
	// Missing means that the signature or a signed value is absent.
	Missing Kind = iota + 1
	// Malformed means that the signature or a signed value cannot be parsed.
	Malformed
	// Mismatch means that no signature matches any secret, or that a required value is
	// wrong.
	Mismatch
	// Stale means that the signature matches but its timestamp is outside the tolerance.
	Stale
	// Unavailable means that verification is temporarily impossible, for example because a
	// key cannot be fetched.
	Unavailable
)

var kindNames = [...]string{Missing: "missing", Malformed: "malformed", Mismatch: "mismatch", Stale: "stale", Unavailable: "unavailable"}

// String returns the kind's lowercase name.
func (k Kind) String() string {
	if int(k) < len(kindNames) && kindNames[k] != "" {
		return kindNames[k]
	}
	return fmt.Sprintf("kind %d", uint8(k))
}

// A safeError contains no text that the sender controls, so it is safe to log. Errors from
// libraries give no such guarantee.
type safeError string

func (s safeError) Error() string { return string(s) }

// An Error explains why a delivery failed verification. Its message never contains a secret,
// a computed signature or text that the sender controls. The message of Err may contain
// them.
type Error struct {
	Kind     Kind
	Location string // such as "header Stripe-Signature"
	Detail   string // description of the problem
	Err      error  // underlying error, if any
}

func (e *Error) Error() string {
	s := "signature " + e.Kind.String()
	if e.Location != "" {
		s += ": " + e.Location
	}
	if e.Detail != "" {
		s += ": " + e.Detail
	}
	if cause, ok := errors.AsType[safeError](e.Err); ok {
		s += ": " + string(cause)
	} else if e.Err != nil && e.Location == locationSecrets { // these errors come from the configuration, not the sender
		s += ": " + e.Err.Error()
	}
	return s
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }
