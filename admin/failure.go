package admin

import (
	"context"
	"errors"
	"net/http"

	"oncegate/lock"
)

// A Failure is how the API and the page answer one of a Service's errors.
type Failure struct {
	Err    error
	Status int
	Code   string
}

// Failures returns the table of them.
func Failures() []Failure {
	return []Failure{
		{ErrQuery, http.StatusBadRequest, "malformed"},
		{ErrNotFound, http.StatusNotFound, "not_found"},
		{ErrNoRequest, http.StatusNotFound, "no_request"},
		{ErrNoForwarding, http.StatusConflict, "no_forwarding"},
		{lock.ErrUnfit, http.StatusServiceUnavailable, "unfit"},
		{lock.ErrUnavailable, http.StatusServiceUnavailable, "unavailable"},
		{context.DeadlineExceeded, http.StatusServiceUnavailable, "timeout"},
	}
}

// FailureOf returns an error's row.
func FailureOf(err error) Failure {
	for _, f := range Failures() {
		if errors.Is(err, f.Err) {
			return f
		}
	}
	return Failure{err, http.StatusInternalServerError, "failed"}
}
