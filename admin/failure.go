package admin

import (
	"context"
	"errors"
	"net/http"

	"oncegate/lock"
)

// A Failure maps a Service error to an HTTP status and an API error code.
type Failure struct {
	Err    error
	Status int
	Code   string
}

// Failures lists the errors that have their own HTTP status and API error code.
func Failures() []Failure {
	return []Failure{
		{ErrQuery, http.StatusBadRequest, "malformed"},
		{ErrNotFound, http.StatusNotFound, "not_found"},
		{ErrNoRequest, http.StatusNotFound, "no_request"},
		{ErrNoForwarding, http.StatusConflict, "no_forwarding"},
		{lock.ErrUnusable, http.StatusServiceUnavailable, "unfit"},
		{lock.ErrUnavailable, http.StatusServiceUnavailable, "unavailable"},
		{context.DeadlineExceeded, http.StatusServiceUnavailable, "timeout"},
	}
}

// FailureOf returns the HTTP status and API error code for err. Errors that are not listed
// in [Failures] get status 500 and the code "failed".
func FailureOf(err error) Failure {
	for _, f := range Failures() {
		if errors.Is(err, f.Err) {
			return f
		}
	}
	return Failure{err, http.StatusInternalServerError, "failed"}
}
