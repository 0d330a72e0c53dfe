// Package clientconn is what a server does for the client at the other end of a connection,
// and what it asks of it: time to take an answer and to send a body, an end that is
// seen as such, and no half answer that looks whole.
package clientconn

import (
	"net/http"
	"time"
)

// A DeadlineWriter is a ResponseWriter that gives the client a time to take what is
// written: one that takes nothing of its answer must not stay in flight, nor keep a worker of the app
// that can't write on. The server ends the deadline with the request.
type DeadlineWriter struct {
	http.ResponseWriter
	Control *http.ResponseController
	Timeout time.Duration // with each write
}

// NewDeadlineWriter gives w's client so long with each write.
func NewDeadlineWriter(w http.ResponseWriter, timeout time.Duration) *DeadlineWriter {
	return &DeadlineWriter{w, http.NewResponseController(w), timeout}
}

// Unwrap is for http.ResponseController.
func (w *DeadlineWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w *DeadlineWriter) Write(b []byte) (int, error) {
	w.Renew()
	return w.ResponseWriter.Write(b)
}

// Renew begins anew. To be called at the end too: the server still has something
// to write, and the last write may be long ago.
func (w *DeadlineWriter) Renew() {
	// An error says that this connection has no deadlines.
	_ = w.Control.SetWriteDeadline(time.Now().Add(w.Timeout))
}
