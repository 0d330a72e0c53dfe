package drill

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"oncegate/internal/sleep"
	"oncegate/proxy/probe"
	"oncegate/telemetry/outcome"
)

// A step is one failure scenario.
type step struct {
	name       string
	do         func(context.Context, []Event) (result, error)
	check      func(result) verdict
	skipAdvice string // if not empty, the step is skipped with this advice
	// breaksApp is true if the step makes the app fail on purpose.
	breaksApp bool
}

// A result contains what the drill observed during one failure scenario.
type result struct {
	status  int            // status of the last response, or of the one that failed
	outcome outcome.Result // Oncegate-Result of that response
	events  int            // number of events in the "reordered" step
	// runs is the number of requests that reached the app, and effects is the number of
	// effects that they caused.
	runs, effects int
	rollbacks     int  // requests that the PHP agent rolled back; not counted in the runs field
	missed        bool // the fault came too late
	appFailed     bool // the app failed although the step did not break it
}

func (r result) succeeded() bool { return r.status/100 == 2 }

// held reports whether the event is held because of the injected fault, not because of an
// error in the app.
func (r result) held() bool { return r.outcome == outcome.Held && !r.appFailed }

func (d *drill) steps() []step {
	alone := step{name: "handler alone", do: d.withoutGate, check: d.checkHandler}
	if d.Effects == nil {
		alone.skipAdvice = "use --count-effects to test whether the handler ignores duplicates without oncegate"
	}
	killed := step{name: "killed worker", do: d.killedWorker, check: d.checkOnce, breaksApp: true}
	if d.KillWorker == nil {
		killed.skipAdvice = "use --kill-worker with a command that kills the staging app's workers"
	}
	steps := []step{
		{name: "one event", do: d.withFault(func(run func()) bool { run(); return true }), check: d.checkFirst},
		alone,
		{name: "duplicates", do: d.duplicates, check: d.checkOnce},
		{name: "slow response", do: d.slowResponse, check: d.checkOnce},
		{name: "reordered", do: d.reordered, check: d.checkOrder},
		{name: "lost request", do: d.withFault(func(func()) bool { return false }), check: d.checkOnce},
		{name: "lost response", do: d.withFault(func(run func()) bool { run(); return false }), check: d.checkOnce},
	}
	if d.Route.Transaction {
		steps = append(steps, step{name: "rollback", do: d.rollback, check: d.checkOnce, breaksApp: true})
	}
	return append(steps, killed)
}

// withFault returns a scenario that injects f into an event's first delivery. If the outcome
// is unknown, the scenario redelivers the event, as a provider would.
func (d *drill) withFault(f fault) func(context.Context, []Event) (result, error) {
	return func(ctx context.Context, events []Event) (result, error) {
		d.relay.arm(f)
		r, err := d.send(ctx, d.gate.addr, events[0], 0)
		if err != nil || r.outcome != outcome.Unknown {
			return r, err
		}
		return d.retry(ctx, events[0])
	}
}

func (d *drill) withoutGate(ctx context.Context, events []Event) (result, error) {
	if _, err := d.send(ctx, d.relay.addr, events[0], 0); err != nil {
		return result{}, err
	}
	return d.send(ctx, d.relay.addr, events[0], 1)
}

func (d *drill) duplicates(ctx context.Context, events []Event) (result, error) {
	var senders errgroup.Group
	for n := range 10 {
		senders.Go(func() error { _, err := d.send(ctx, d.gate.addr, events[0], n); return err })
	}
	if err := senders.Wait(); err != nil {
		return result{}, err
	}
	return d.retry(ctx, events[0])
}

// slowResponse delays the app's response until the sender has disconnected and retried.
func (d *drill) slowResponse(ctx context.Context, events []Event) (result, error) {
	first, hangUp := context.WithCancel(ctx)
	defer hangUp()
	d.relay.arm(func(run func()) bool {
		run()
		hangUp()
		return sleep.For(ctx, 2*retryEvery)
	})
	if _, err := d.send(first, d.gate.addr, events[0], 0); err != nil && !errors.Is(err, context.Canceled) {
		return result{}, err
	}
	return d.retry(ctx, events[0])
}

// reordered sends the events in reverse order, and then again in the right order.
func (d *drill) reordered(ctx context.Context, events []Event) (r result, err error) {
	if len(events) == 1 {
		later, err := d.NewEvents()
		if err != nil {
			return r, err
		}
		events = append(events, later[0])
	}
	backward := slices.Clone(events)
	slices.Reverse(backward)
	for i, e := range slices.Concat(backward, events) {
		if r, err = d.send(ctx, d.gate.addr, e, i/len(events)); err != nil || !r.succeeded() {
			break
		}
	}
	r.events = len(events)
	return r, err
}

// killedWorker kills the app's workers during a request, after half of the app's fastest
// response time.
func (d *drill) killedWorker(ctx context.Context, events []Event) (r result, err error) {
	fastest, _ := d.relay.durations()
	var killer errgroup.Group
	killer.Go(func() error {
		if !sleep.For(ctx, fastest/2) {
			return ctx.Err()
		}
		return d.KillWorker(ctx)
	})
	r, err = d.send(ctx, d.gate.addr, events[0], 0)
	if err := errors.Join(err, killer.Wait()); err != nil || r.succeeded() && d.relay.failure() == 0 {
		r.missed = true
		return r, err
	}
	return d.retry(ctx, events[0])
}

// The simulated sender retries every retryEvery. It gives up after retryFor unless an
// attempt is still running.
const (
	retryEvery = 250 * time.Millisecond
	retryFor   = 30 * time.Second
)

// retry redelivers an event for as long as an earlier attempt is still running, and for up
// to retryFor after other temporary failures. It returns the last result. On an inbox route
// it delivers only once, because the inbox does the retrying.
func (d *drill) retry(ctx context.Context, e Event) (result, error) {
	for began := time.Now(); ; {
		r, err := d.send(ctx, d.gate.addr, e, 1)
		transient := r.outcome == outcome.Settling || r.outcome != outcome.Held && r.status >= http.StatusBadGateway
		if again := r.outcome == outcome.Busy || transient && time.Since(began) < retryFor; err != nil || !again || d.Route.Inbox.On {
			return r, err
		}
		if !sleep.For(ctx, retryEvery) {
			return r, ctx.Err()
		}
	}
}

func (d *drill) send(ctx context.Context, addr string, e Event, n int) (result, error) {
	signed, err := e(n, time.Now())
	if err != nil {
		return result{}, err
	}
	req, err := http.NewRequestWithContext(ctx, signed.Method, "http://"+addr+signed.Target, bytes.NewReader(signed.Body))
	if err != nil {
		return result{}, errors.Unwrap(err) // omit the URL, which may contain a token
	}
	req.Host, req.Header = signed.Host, signed.Header.Clone()
	resp, err := probe.NewClient(2 * longestRun(d.Route)).Do(req)
	if err != nil {
		return result{}, errors.Unwrap(err)
	}
	defer resp.Body.Close()
	_, err = io.Copy(io.Discard, resp.Body)
	r := result{status: resp.StatusCode, outcome: outcome.Result(resp.Header.Get("Oncegate-Result"))}
	if err == nil && r.outcome == outcome.Accepted {
		return d.awaitInbox(ctx)
	}
	return r, err
}
