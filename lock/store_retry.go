package lock

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"
)

// mostTryPause is the longest pause between two tries of somebody who waits.
const mostTryPause = 200 * time.Millisecond

// Persist tries until it succeeds or ctx is over. A store that is unfit may be so for
// a moment: a failover leaves a server read-only, a purge makes room on its disk.
func Persist(ctx context.Context, try func() error) error {
	for pause := 10 * time.Millisecond; ; pause = min(2*pause, mostTryPause) {
		err := try()
		if err == nil || errors.Is(err, ErrTooLarge) {
			return err
		}
		timer := time.NewTimer(scattered(pause))
		select {
		case <-timer.C:
		case <-ctx.Done():
			timer.Stop()
			return err
		}
	}
}

// scattered returns between a half and the whole of a pause, so that replicas
// that failed together do not come again together.
func scattered(pause time.Duration) time.Duration {
	return pause/2 + rand.N(pause/2+1)
}

// maxTimeouts is for how many of the store's timeouts work may go on that no sender waits for.
const maxTimeouts = 8

// unhurried returns the context of such work. Under one timeout for all of its round trips it
// would never end on a store that is slow.
func (g *Gate) unhurried(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, maxTimeouts*g.timeout)
}

// oneCall ends ctx after the store's timeout, if it would last longer: a store that is away is
// found so as soon by unhurried work.
func (g *Gate) oneCall(ctx context.Context) (context.Context, context.CancelFunc) {
	if end, bounded := ctx.Deadline(); bounded && g.timeout > 0 && time.Until(end) > g.timeout {
		return context.WithTimeout(ctx, g.timeout)
	}
	return ctx, func() {}
}

// apply sends a batch until it is answered or its time is over: every change is safe
// to send again, and one whose reply was lost is found applied.
func (g *Gate) apply(ctx context.Context, batch []Change) (results []Result, err error) {
	ctx, cancel := g.oneCall(ctx)
	defer cancel()
	for i := range batch {
		batch[i].Next.Normalize()
	}
	err = Persist(ctx, func() error {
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

// read reads until it is answered or its time is over.
func (g *Gate) read(ctx context.Context, keys []Key) (records []Record, err error) {
	ctx, cancel := g.oneCall(ctx)
	defer cancel()
	err = Persist(ctx, func() error {
		records, err = g.store.Read(ctx, keys)
		return err
	})
	return records, err
}
