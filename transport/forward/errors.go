package forward

import (
	"context"
	"errors"
	"fmt"
)

// A Kind classifies a failed exchange.
type Kind string

const (
	// Invalid means that the request could not be encoded or buffered. Nothing was sent.
	Invalid Kind = "invalid"
	// Unreached means that connecting to the app failed, or that the context ended before
	// the first byte was written. Nothing was sent.
	Unreached Kind = "unreached"
	// Broken means that at least part of the request was sent, but no complete response
	// arrived.
	Broken Kind = "broken"
	// Timeout means that the context's deadline passed after sending began.
	Timeout Kind = "timeout"
	// Upgraded means that the app responded with 101 to a request that did not ask for an
	// upgrade.
	Upgraded Kind = "upgraded"
)

// An Error describes a failed exchange with the app. It never contains header values or body
// data.
type Error struct {
	Kind Kind
	Err  error
	sent bool
}

// SentError returns an Error for a request that may have reached the app.
func SentError(kind Kind, err error) *Error { return &Error{Kind: kind, Err: err, sent: true} }

func (e *Error) Error() string { return fmt.Sprintf("app %s: %v", e.Kind, e.Err) }

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

// Sent reports whether any part of the request may have been written. If it returns false,
// the app has certainly not seen the request.
func (e *Error) Sent() bool { return e.sent }

var (
	// ErrRequestBody means that a streamed body could not be read from the client.
	ErrRequestBody = errors.New("could not read the request body")

	// ErrTooLarge means that a request body exceeds the size limit.
	ErrTooLarge = errors.New("request body is too large")

	// ErrNoCapacity means that other requests are using the space needed to buffer the body.
	ErrNoCapacity = errors.New("no capacity left to buffer the request body")

	// ErrDisk means that a request body could not be written to disk.
	ErrDisk = errors.New("could not buffer the request body on disk")

	errNotHTTP        = errors.New("response is not valid HTTP")
	errHeaderTooLarge = errors.New("response headers are too large")
	errInterim        = errors.New("too many 1xx responses")
	errStatus         = errors.New("response has an invalid status code")
	errSwitched       = errors.New("unexpected 101 Switching Protocols response")
	errBodyClosed     = errors.New("read on closed response body")
)

func invalid(err error) *Error   { return &Error{Kind: Invalid, Err: err} }
func unreached(err error) *Error { return &Error{Kind: Unreached, Err: err} }

// failure classifies an error on an established connection. If ctx has ended, its cause
// replaces err, which is then only a result of closing the socket.
func failure(ctx context.Context, sent bool, err error) *Error {
	if ended := ctx.Err(); ended != nil {
		err = context.Cause(ctx)
		if sent && errors.Is(ended, context.DeadlineExceeded) {
			return SentError(Timeout, err)
		}
	}
	if !sent {
		return unreached(err)
	}
	if errors.Is(err, errSwitched) {
		return SentError(Upgraded, err)
	}
	return SentError(Broken, err)
}
