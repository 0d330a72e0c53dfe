package passthrough

import (
	"net/http"

	"oncegate/engine/problem"
	"oncegate/telemetry/outcome"
)

// A StatusWriter is a ResponseWriter that records the status. Other features of the
// underlying writer are available through Unwrap.
type StatusWriter struct {
	http.ResponseWriter
	Result outcome.Result // sent in the result header; empty outside routes
	Status int
	Class  outcome.ErrorClass // of a failure

	// Final suppresses 1xx responses. An HTTP/1.0 client would mistake one for the final response.
	Final bool
	// Lock is the page's object lock, or nil.
	Lock *PageLock
}

// Unwrap is for http.ResponseController.
func (w *StatusWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// failed records the error class of a failure. If w sends a result header and has not sent
// it yet, failed also changes that header's value to row.Outcome.
func (w *StatusWriter) failed(row *problem.Row) {
	w.Class = row.Class
	if w.Result != "" && w.Status == 0 {
		w.Result = row.Outcome
	}
}

func (w *StatusWriter) WriteHeader(status int) {
	if status < 200 && status != http.StatusSwitchingProtocols {
		if !w.Final {
			w.ResponseWriter.WriteHeader(status)
		}
		return
	}
	w.Status = status
	if w.Lock != nil && streams(w.Header()) {
		w.Lock.End()
	}
	if w.Result != "" {
		w.Header().Set(problem.ResultHeader, string(w.Result))
	}
	w.ResponseWriter.WriteHeader(status)
}

func (w *StatusWriter) Write(b []byte) (int, error) {
	if w.Status == 0 {
		w.WriteHeader(http.StatusOK)
	}
	return w.ResponseWriter.Write(b)
}

// note records a failure if w is a StatusWriter.
func note(w http.ResponseWriter, row *problem.Row) {
	if w, ok := w.(*StatusWriter); ok {
		w.failed(row)
	}
}

// Reject responds to a pass-through request that cannot be forwarded.
func Reject(w http.ResponseWriter, err error) {
	row := problem.Of(err)
	note(w, &row)
	row.Write(w, row.Status, problem.RetryAfter, false)
}
