package httpserver

import (
	"net/http"
	"sync/atomic"
)

// serveHandedOver serves a request that net/http has read.
func (s *Server) serveHandedOver(w http.ResponseWriter, r *http.Request) {
	s.handler.ServeHTTP(&lastAnswer{ResponseWriter: w, draining: &s.draining, always: unsure(r)}, r)
}

// unsure reports whether somebody in front of oncegate may see another end of the
// request than http.Server does, so that what follows it on its connection may be
// another request than he thinks, or none (RFC 9112, section 6.1). That is so where
// a Content-Length stood beside a Transfer-Encoding, and where HTTP/1.0 had the
// latter. http.Server takes both, and leaves no trace of either: so it is all
// chunked requests, and all of HTTP/1.0.
func unsure(r *http.Request) bool {
	return len(r.TransferEncoding) > 0 || !r.ProtoAtLeast(1, 1)
}

// A lastAnswer says, once it is time to or always, that it is its connection's last.
type lastAnswer struct {
	http.ResponseWriter
	draining *atomic.Bool
	always   bool
	answered bool
}

// Unwrap is for http.ResponseController.
func (w *lastAnswer) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// WriteHeader implements http.ResponseWriter.
func (w *lastAnswer) WriteHeader(status int) {
	if status >= http.StatusOK {
		w.answered = true
		if w.always || w.draining.Load() {
			w.Header().Set("Connection", "close")
		}
	}
	w.ResponseWriter.WriteHeader(status)
}

// Write implements http.ResponseWriter.
func (w *lastAnswer) Write(b []byte) (int, error) {
	if !w.answered {
		w.WriteHeader(http.StatusOK)
	}
	return w.ResponseWriter.Write(b)
}
