package batcher

import "oncegate/lock"

// A PanicError says that the store panicked in a round trip, whose changes may have been
// applied or not. What the panic said is left out, since it may hold what was sent.
type PanicError struct {
	Stack string // for the log
}

func (*PanicError) Error() string {
	return "a programming error of oncegate's cut a round trip to the store off; the log has its stack"
}

// Unwrap returns lock.ErrUnfit: each caller is tried alone, and nothing is taken off a change
// for having been refused.
func (*PanicError) Unwrap() error { return lock.ErrUnfit }
