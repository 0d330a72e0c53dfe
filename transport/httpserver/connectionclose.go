package httpserver

import (
	"net/http"
	"sync/atomic"
)

// serveHandedOver serves a request that net/http has read.
func (s *Server) serveHandedOver(w http.ResponseWriter, r *http.Request) {
	if faultyFraming(r) {
		w.Header().Set("Connection", "close")
		http.Error(w, "400 Bad Request: ambiguous body length", http.StatusBadRequest)
		return
	}
	s.handler.ServeHTTP(&closingWriter{ResponseWriter: w, draining: &s.draining, always: ambiguousFraming(r)}, r)
}

// ambiguousFraming reports whether a proxy in front of oncegate might disagree with net/http
// about where the request ends. Reusing the connection would then allow request smuggling
// (RFC 9112, section 6.1).
//
// The risky requests have Transfer-Encoding together with either Content-Length or HTTP/1.0.
// net/http hides both combinations from the handler, so all chunked and HTTP/1.0 requests
// count as ambiguous.
func ambiguousFraming(r *http.Request) bool {
	return len(r.TransferEncoding) > 0 || !r.ProtoAtLeast(1, 1)
}

// A closingWriter adds "Connection: close" to the response if always is set or the server is
// draining.
type closingWriter struct {
	http.ResponseWriter
	draining    *atomic.Bool
	always      bool
	wroteHeader bool
}

// Unwrap returns the underlying writer, for http.ResponseController.
func (w *closingWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// WriteHeader implements http.ResponseWriter.
func (w *closingWriter) WriteHeader(status int) {
	if status >= http.StatusOK {
		w.wroteHeader = true
		if w.always || w.draining.Load() {
			w.Header().Set("Connection", "close")
		}
	}
	w.ResponseWriter.WriteHeader(status)
}

// Write implements http.ResponseWriter.
func (w *closingWriter) Write(b []byte) (int, error) {
	if !w.wroteHeader {
		w.WriteHeader(http.StatusOK)
	}
	return w.ResponseWriter.Write(b)
}
