package passthrough

import (
	"net/http"

	"oncegate/engine/problem"
	"oncegate/telemetry/outcome"
)

// A StatusWriter is a ResponseWriter that remembers what was answered. All that the
// writer below can do besides is reached through Unwrap.
type StatusWriter struct {
	http.ResponseWriter
	Result outcome.Result // put on the answer; empty: not a route's
	Status int
	Class  outcome.ErrorClass // of a failure

	// Final says that 1xx answers are left out. HTTP/1.0 has none: its clients
	// take the first for the answer, and the answer for its body.
	Final bool
	// Turn is a page's; nil: it has none.
	Turn *PageTurn
}

// Unwrap is for http.ResponseController.
func (w *StatusWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// failed notes a failure. Where the answer has not begun it will be row's.
func (w *StatusWriter) failed(row *problem.Row) {
	w.Class = row.Class
	if w.Result != "" && w.Status == 0 {
		w.Result = row.Word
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
	if w.Turn != nil && streams(w.Header()) {
		w.Turn.End()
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

// note lets the writer know why its answer is what it is.
func note(w http.ResponseWriter, row *problem.Row) {
	if w, ok := w.(*StatusWriter); ok {
		w.failed(row)
	}
}

// Refuse answers a request that is no delivery and can't be forwarded.
func Refuse(w http.ResponseWriter, err error) {
	row := problem.Of(err)
	note(w, &row)
	row.Write(w, row.Status, problem.RetryAfter, false)
}
