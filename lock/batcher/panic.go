package batcher

import "oncegate/lock"

// A PanicError means that the store panicked during a round trip. The changes may or may not
// have been applied. The panic value is omitted because it may contain request data.
type PanicError struct {
	Stack string // for the log
}

func (*PanicError) Error() string {
	return "a store call panicked; this is a bug in oncegate, and the log contains the stack trace"
}

// Unwrap returns lock.ErrUnusable. The batcher then retries each call of the batch
// separately. The Gate treats the error as a store outage, so it retries the write unchanged
// instead of removing its request or response body.
func (*PanicError) Unwrap() error { return lock.ErrUnusable }
