package enginetest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"testing/iotest"

	"oncegate/transport/forward"
)

// An App is a [forward.App] that records its requests and responds as the test tells it to.
// By default it responds with 200 and "response N", where N counts the requests from 1. It is
// safe for concurrent use.
type App struct {
	forward.Streamer // nil, because the engine streams nothing

	t *testing.T

	mu       sync.Mutex // guards the fields below
	requests []forward.Request
	behavior behavior
}

type behavior struct {
	handler   http.HandlerFunc
	err       *forward.Error
	truncates bool
}

func (a *App) set(b behavior) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.behavior = b
}

// Handle makes the app call h, which must return when its request's context ends. A nil h
// restores the default response.
func (a *App) Handle(h http.HandlerFunc) { a.set(behavior{handler: h}) }

// Reply makes the app send a fixed response. header contains name-value pairs.
func (a *App) Reply(status int, body string, header ...string) {
	a.Handle(fixedResponse(status, body, header...))
}

// Truncate makes the app break the connection after the given start of a response.
func (a *App) Truncate(status int, body string) {
	a.set(behavior{handler: fixedResponse(status, body), truncates: true})
}

// Fail makes requests fail without a response.
func (a *App) Fail(kind forward.Kind) {
	cause := errors.New("injected fault")
	if kind == forward.Invalid || kind == forward.Unreached {
		a.set(behavior{err: &forward.Error{Kind: kind, Err: cause}})
		return
	}
	a.set(behavior{err: forward.SentError(kind, cause)})
}

// Block makes requests wait until release is called or the test ends. They then get 200 and
// the body "released".
func (a *App) Block() (release func()) {
	blocked, release := context.WithCancel(a.t.Context())
	a.Handle(func(w http.ResponseWriter, req *http.Request) {
		select {
		case <-blocked.Done():
			fmt.Fprint(w, "released")
		case <-req.Context().Done():
		}
	})
	return release
}

func fixedResponse(status int, body string, header ...string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		for i := 0; i < len(header); i += 2 {
			w.Header().Add(header[i], header[i+1])
		}
		w.WriteHeader(status)
		fmt.Fprint(w, body)
	}
}

// Count returns how many requests the app has received.
func (a *App) Count() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.requests)
}

// WantCount checks that the app has received n requests.
func (a *App) WantCount(n int) {
	a.t.Helper()
	if got := a.Count(); got != n {
		a.t.Errorf("the app received %d requests, want %d", got, n)
	}
}

// Last returns the latest request, and fails the test if there is none.
func (a *App) Last() forward.Request {
	a.t.Helper()
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.requests) == 0 {
		a.t.Fatal("the app received no request")
	}
	return a.requests[len(a.requests)-1]
}

// Forward implements [forward.Forwarder].
func (a *App) Forward(ctx context.Context, r *forward.Request) (*forward.Response, error) {
	a.mu.Lock()
	b := a.behavior
	a.mu.Unlock()
	if err := ctx.Err(); err != nil {
		return nil, &forward.Error{Kind: forward.Unreached, Err: err}
	}
	if b.err != nil && !b.err.Sent() {
		return nil, b.err
	}
	if r.BeforeFirstByte != nil {
		if err := r.BeforeFirstByte(); err != nil {
			return nil, err
		}
	}

	a.mu.Lock()
	a.requests = append(a.requests, *r)
	n := len(a.requests)
	a.mu.Unlock()
	if b.err != nil {
		return nil, b.err
	}
	if b.handler == nil {
		b.handler = fixedResponse(http.StatusOK, fmt.Sprint("response ", n))
	}
	return b.respond(ctx, r)
}

func (b behavior) respond(ctx context.Context, r *forward.Request) (*forward.Response, error) {
	req := httptest.NewRequestWithContext(ctx, r.Method, r.Target, bytes.NewReader(r.Body))
	req.Host = r.Host
	req.Header = r.Header
	w := httptest.NewRecorder()
	b.handler(w, req)
	switch err := ctx.Err(); {
	case errors.Is(err, context.DeadlineExceeded):
		return nil, forward.SentError(forward.Timeout, err)
	case err != nil:
		return nil, forward.SentError(forward.Broken, err)
	}

	var body io.Reader = w.Body
	length := int64(w.Body.Len())
	if b.truncates {
		body = io.MultiReader(body, iotest.ErrReader(forward.SentError(forward.Broken, io.ErrUnexpectedEOF)))
		length = -1
	}
	return &forward.Response{Status: w.Code, Header: w.Header(), Length: length, Body: io.NopCloser(body)}, nil
}

// Close implements [forward.App].
func (a *App) Close() error { return nil }
