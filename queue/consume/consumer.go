package consume

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"oncegate/config"
	"oncegate/internal/sleep"
	"oncegate/lock"
	"oncegate/telemetry/fleet"
)

const (
	firstReconnect, lastReconnect = 250 * time.Millisecond, 15 * time.Second
	lagEvery                      = 10 * time.Second
	// closeTimeout limits the time for final acknowledgements. Messages that miss it are
	// redelivered and recognized as duplicates.
	closeTimeout = 3 * time.Second
)

// A consumer consumes one queue and reconnects when its session ends.
type consumer struct {
	queue *config.Queue
	// latest is the queue after the last reload. It has the same consumer settings, but may have
	// another upstream.
	latest   atomic.Pointer[config.Queue]
	driver   Driver
	handler  Handler
	checkApp func(context.Context, *config.Queue) error
	shared   fleet.Registry
	catalog  lock.Catalog
	unsafe   error
	log      *slog.Logger

	// endSession ends the current session. It is set before the session's goroutines start.
	endSession context.CancelCauseFunc

	window  window
	breaker breaker
	// places has one element for each message that is being tried, or that keeps its place between
	// tries. Its capacity is the queue's concurrency.
	places chan struct{}
	// keyMatched is true once a message has matched the key rule since the last reload. Until
	// then, invalid messages count as breaker failures, because the rule itself may be wrong.
	keyMatched atomic.Bool
	stats
}

func (cs *Consumers) newConsumer(q *config.Queue) *consumer {
	c := &consumer{
		queue: q, driver: cs.Drivers[q.Provider], checkApp: cs.CheckApp, shared: cs.Shared, catalog: cs.Catalog, unsafe: cs.Unsafe,
		log: cs.Log.With("queue", q.Name), places: make(chan struct{}, q.Concurrency),
	}
	c.losses = new(losses)
	c.latest.Store(q)
	c.handler = safeHandler{cs.Handler, c.log}
	c.breaker.log = c.log
	c.lag.Store(-1)
	c.progressed.mark()
	return c
}

// run consumes until ctx is done and the last session has drained.
func (c *consumer) run(ctx context.Context) {
	for failures := 1; ctx.Err() == nil; failures++ {
		began := time.Now()
		if err := c.session(ctx); ctx.Err() == nil {
			c.report(err)
		}
		if time.Since(began) > 2*BrokerTimeout {
			failures = 1
		}
		sleep.For(ctx, backoff(firstReconnect, lastReconnect, failures))
	}
}

// session consumes until ctx is done or the source fails, and returns the cause.
func (c *consumer) session(ctx context.Context) error {
	if c.unsafe != nil {
		return c.unsafe
	}
	if err := c.check(ctx); err != nil {
		return err
	}
	if err := c.checkRename(ctx); err != nil {
		return err
	}
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	c.endSession = end
	source, err := c.driver.Open(ctx, &c.queue.Consumer, c.report)
	if err != nil {
		return err
	}
	c.connected.Store(true)
	c.log.Info("consuming", "source", c.queue.Provider, "scope", c.queue.Scope)

	var work sync.WaitGroup
	idle := make(chan *task)
	for range source.Limits().Receivers {
		work.Go(func() { end(c.receive(ctx, source, &work, idle)) })
	}
	c.watchBacklog(ctx, source)
	if cause := context.Cause(ctx); !errors.Is(cause, context.Canceled) {
		c.connected.Store(false) // a slow handler can delay the next session
		c.report(cause)
	}
	work.Wait()

	c.connected.Store(false)
	c.noteBacklog(Backlog{Waiting: -1})
	closing, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
	defer cancel()
	c.report(source.Close(closing))
	return context.Cause(ctx)
}

func (c *consumer) check(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, BrokerTimeout)
	defer cancel()
	warnings, err := c.driver.Check(ctx, &c.queue.Consumer)
	for _, warning := range warnings {
		c.log.Warn("broker configuration may be unsafe", "warning", warning)
	}
	return err
}

// receive fetches messages from the broker and starts a task for each. It waits while too
// many messages are unfinished or the queue is paused, because the broker may
// count every fetch towards a message's retry limit.
func (c *consumer) receive(ctx context.Context, source Source, tasks *sync.WaitGroup, idle chan *task) error {
	defer onPanic(c.log, c.endSession)
	limits, failures := source.Limits(), 0
	for c.window.reserve(ctx, limits.Batch, limits.Window) {
		var messages []*Message
		err := c.breaker.awaitResume(ctx)
		if err == nil {
			messages, err = source.Receive(ctx, limits.Batch)
		}
		for _, t := range c.newTasks(messages) {
			select {
			case idle <- t:
			default:
				tasks.Go(func() { runTasks(ctx, t, idle) })
			}
		}
		c.window.unreserve(limits.Batch)
		switch {
		case ctx.Err() != nil, errors.Is(err, ErrSessionOver):
			return err
		case err != nil:
			failures++
			c.connected.Store(false)
			c.report(err)
			sleep.For(ctx, backoff(firstReconnect, lastReconnect, failures))
		default:
			failures = 0
			c.connected.Store(true)
		}
	}
	return nil
}

// runTasks runs t and then further tasks until the session ends. Reusing the goroutine
// avoids growing a new stack, which is about 7% of the cost of a message.
func runTasks(ctx context.Context, t *task, next <-chan *task) {
	for {
		t.run(ctx)
		select {
		case t = <-next:
		case <-ctx.Done():
			return
		}
	}
}

func (c *consumer) watchBacklog(ctx context.Context, source Source) {
	defer onPanic(c.log, c.endSession)
	staller, stalls := source.(Staller)
	for ok := true; ok; ok = sleep.For(ctx, lagEvery) {
		if stalls {
			err := staller.Stalled()
			c.stalled.Store(err != nil)
			c.report(err)
		}
		call, cancel := context.WithTimeout(ctx, BrokerTimeout)
		backlog, err := source.Backlog(call)
		cancel()
		if err != nil && ctx.Err() == nil {
			backlog.Waiting = -1
			c.report(err)
		}
		c.noteBacklog(backlog)
	}
}

// backoff returns the nth delay of a sequence that doubles from first to last, plus up to
// 20% jitter.
func backoff(first, last time.Duration, n int) time.Duration {
	d := max(first, min(first<<min(n-1, 20), last))
	return d + rand.N(d/5+1)
}
