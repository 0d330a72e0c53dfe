package storekit

import (
	"context"
	"fmt"
	"sync/atomic"

	"oncegate/lock"
)

// A Setup runs work until it has succeeded once. Unlike sync.Once, it retries after a
// failure, and waiting can be canceled. It is safe for concurrent use.
type Setup struct {
	done atomic.Bool
	busy chan struct{} // semaphore held while the work runs
}

// NewSetup returns a Setup that has not run yet.
func NewSetup() *Setup { return &Setup{busy: make(chan struct{}, 1)} }

// Do calls work unless an earlier call succeeded. If another call is running, Do first waits
// for it or for ctx to end.
func (s *Setup) Do(ctx context.Context, work func() error) error {
	if s.done.Load() {
		return nil
	}
	select {
	case s.busy <- struct{}{}:
		defer func() { <-s.busy }()
	case <-ctx.Done():
		return fmt.Errorf("wait for the store's tables: %w: %w", lock.ErrUnavailable, ctx.Err())
	}
	if s.done.Load() {
		return nil
	}
	if err := work(); err != nil {
		return err
	}
	s.done.Store(true)
	return nil
}

// Forget makes the next Do run its work again, for example after the tables were dropped.
func (s *Setup) Forget() { s.done.Store(false) }
