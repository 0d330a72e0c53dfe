package lock

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"
)

// maxRetryPause is the longest pause between two tries of a store call.
const maxRetryPause = 200 * time.Millisecond

// Retry calls try with backoff until it succeeds, returns ErrTooLarge or ctx ends, and
// returns the last error. It also retries ErrUnusable, because a store can be briefly
// read-only after a failover or full before a purge.
func Retry(ctx context.Context, try func() error) error {
	for pause := 10 * time.Millisecond; ; pause = min(2*pause, maxRetryPause) {
		err := try()
		if err == nil || errors.Is(err, ErrTooLarge) {
			return err
		}
		timer := time.NewTimer(jitter(pause))
		select {
		case <-timer.C:
		case <-ctx.Done():
			timer.Stop()
			return err
		}
	}
}

// jitter returns a random duration between pause/2 and pause, so that replicas do not retry
// in step.
func jitter(pause time.Duration) time.Duration {
	return pause/2 + rand.N(pause/2+1)
}

// maxTimeouts is the time limit of backgroundContext, as a multiple of the store timeout.
const maxTimeouts = 8

// backgroundContext returns a context for work that no sender waits for. Such work can take
// several round trips, and would never finish within one timeout on a slow store.
func (g *Gate) backgroundContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, maxTimeouts*g.timeout)
}

// oneCall limits ctx to the store timeout, so that background work detects an outage as
// quickly as a delivery does.
func (g *Gate) oneCall(ctx context.Context) (context.Context, context.CancelFunc) {
	if end, bounded := ctx.Deadline(); bounded && g.timeout > 0 && time.Until(end) > g.timeout {
		return context.WithTimeout(ctx, g.timeout)
	}
	return ctx, func() {}
}

// apply normalizes and sends batch, and retries until the store timeout. Retrying is safe: a
// change whose reply was lost is reported as applied.
func (g *Gate) apply(ctx context.Context, batch []Change) (results []Result, err error) {
	ctx, cancel := g.oneCall(ctx)
	defer cancel()
	for i := range batch {
		batch[i].Next.Normalize()
	}
	err = Retry(ctx, func() error {
		if results, err = g.store.Apply(ctx, batch); err != nil {
			return err
		}
		for i := range results {
			if results[i].Err != nil {
				return results[i].Err
			}
		}
		return nil
	})
	return results, err
}

// read reads keys, and retries until the store timeout.
func (g *Gate) read(ctx context.Context, keys []Key) (records []Record, err error) {
	ctx, cancel := g.oneCall(ctx)
	defer cancel()
	err = Retry(ctx, func() error {
		records, err = g.store.Read(ctx, keys)
		return err
	})
	return records, err
}
