package lock

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"oncegate/internal/deadline"
	"oncegate/internal/sleep"
)

// DefaultStoreTimeout is the default of Options.StoreTimeout.
const DefaultStoreTimeout = 2 * time.Second

// MaxRounds limits how often a write is retried after losing a race with another process.
const MaxRounds = 16

// A Client calls a Store, and retries each failed call until a timeout. Retrying is safe,
// because a change whose reply was lost is reported as applied. A Client is safe for
// concurrent use.
type Client struct {
	store     Store
	timeout   time.Duration
	deadlines *deadline.Shared
}

// NewClient returns a Client that spends at most timeout on each call.
func NewClient(store Store, timeout time.Duration) *Client {
	return &Client{store: store, timeout: timeout, deadlines: deadline.New(context.Background(), timeout)}
}

// Timeout returns the time limit of one call.
func (c *Client) Timeout() time.Duration { return c.timeout }

// Deadline returns a context that ends after the timeout. Use it to limit several calls that
// a sender waits for.
func (c *Client) Deadline() context.Context { return c.deadlines.Context() }

// LongDeadline returns a context for work that no sender waits for. Such work can take
// several round trips, and would never finish within one timeout on a slow store.
func (c *Client) LongDeadline(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, 8*c.timeout)
}

// Apply is like [Store.Apply], but it first calls [Record.Normalize] on each change, and it
// retries for up to the store timeout. If it returns no error, no Result has one. After an error,
// any of the changes may have been applied.
func (c *Client) Apply(ctx context.Context, batch []Change) (results []Result, err error) {
	for i := range batch {
		batch[i].Next.Normalize()
	}
	ctx, cancel := c.limit(ctx)
	defer cancel()
	err = Retry(ctx, func() error {
		results, err = c.store.Apply(ctx, batch)
		if err != nil {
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

// applyOnce is like Apply, but it does not retry, and reports errors in the Results. ctx must
// end within the timeout.
func (c *Client) applyOnce(ctx context.Context, batch []Change) []Result {
	for i := range batch {
		batch[i].Next.Normalize()
	}
	results, err := c.store.Apply(ctx, batch)
	if err != nil {
		return slices.Repeat([]Result{{Err: err}}, len(batch))
	}
	return results
}

// Read is like [Store.Read].
func (c *Client) Read(ctx context.Context, keys []Key) (records []Record, err error) {
	ctx, cancel := c.limit(ctx)
	defer cancel()
	err = Retry(ctx, func() error {
		records, err = c.store.Read(ctx, keys)
		return err
	})
	return records, err
}

// Get reads one record. It returns the zero Record if there is none.
func (c *Client) Get(ctx context.Context, key Key) (Record, error) {
	records, err := c.Read(ctx, []Key{key})
	if err != nil {
		return Record{}, err
	}
	return records[0], nil
}

// Replace saves next under a new version if the stored record still has the version expect.
// It sets Change.Drains, so use it only for records that do not grow. After an error, next may
// have been saved, although applied is false.
func (c *Client) Replace(ctx context.Context, expect Version, next Record) (applied bool, err error) {
	next.Version = NewVersion()
	change := Change{Expect: expect, Next: next, Drains: true}
	results, err := c.Apply(ctx, []Change{change})
	if err != nil {
		return false, err
	}
	return results[0].Applied(change), nil
}

// limit shortens ctx to the timeout, so that background work detects an outage as quickly as
// a delivery does.
func (c *Client) limit(ctx context.Context) (context.Context, context.CancelFunc) {
	if end, ok := ctx.Deadline(); ok && time.Until(end) <= c.timeout {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, c.timeout)
}

// Retry calls try with backoff until it succeeds, returns ErrTooLarge or ErrWithheld, or ctx
// ends, and returns the last error. It also retries ErrUnusable, because a store can be briefly
// read-only after a failover or full before a purge.
func Retry(ctx context.Context, try func() error) error {
	const firstPause, maxPause = 10 * time.Millisecond, 200 * time.Millisecond
	for pause := firstPause; ; pause = min(2*pause, maxPause) {
		err := try()
		if err == nil || errors.Is(err, ErrTooLarge) || errors.Is(err, ErrWithheld) {
			return err
		}
		if !sleep.For(ctx, Jitter(pause)) {
			return err
		}
	}
}

// Jitter returns a random duration between pause/2 and pause, so that replicas do not retry
// in step.
func Jitter(pause time.Duration) time.Duration {
	return pause/2 + rand.N(pause/2+1)
}

// isRejection reports whether the store rejected one particular call. It returns false if
// the store is unreachable, read-only or full, since a retry may then succeed.
func isRejection(err error) bool {
	for _, outage := range []error{ErrUnavailable, ErrUnusable, context.DeadlineExceeded, context.Canceled} {
		if errors.Is(err, outage) {
			return false
		}
	}
	return true
}
