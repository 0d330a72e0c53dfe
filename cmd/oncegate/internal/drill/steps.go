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

	"oncegate/proxy/probe"
	"oncegate/telemetry/outcome"
)

// A step is one kind of trouble.
type step struct {
	name  string
	do    func(context.Context, []Event) (result, error)
	judge func(result) verdict
	lacks string // what it would need, where it can't be taken
	// hurtsApp: the app is meant to fail.
	hurtsApp bool
}

// A result is what came of a step.
type result struct {
	status int            // of the last answer, or of one that was no 2xx
	word   outcome.Result // the same answer's
	events int            // in the step about order
	// runs is how often the app got a request, and effects how many it had.
	runs, effects int
	missed        bool // the fault came too late
	appFailed     bool // by itself
}

func (r result) taken() bool { return r.status/100 == 2 }

// held reports whether the event waits for a person, and the app is not to blame.
func (r result) held() bool { return r.word == outcome.Held && !r.appFailed }

func (d *drill) steps() []step {
	alone := step{name: "handler alone", do: d.withoutGate, judge: d.judgeHandler}
	if d.Effects == nil {
		alone.lacks = "--count-effects tells whether the handler takes a duplicate well by itself"
	}
	killed := step{name: "killed worker", do: d.killedWorker, judge: d.judgeOnce, hurtsApp: true}
	if d.KillWorker == nil {
		killed.lacks = "--kill-worker names a command that kills the staging app's workers"
	}
	return []step{
		{name: "one event", do: d.after(func(run func()) bool { run(); return true }), judge: d.judgeFirst},
		alone,
		{name: "duplicates", do: d.duplicates, judge: d.judgeOnce},
		{name: "slow answer", do: d.slowAnswer, judge: d.judgeOnce},
		{name: "reordered", do: d.reordered, judge: d.judgeOrder},
		{name: "lost request", do: d.after(func(func()) bool { return false }), judge: d.judgeOnce},
		{name: "cut answer", do: d.after(func(run func()) bool { run(); return false }), judge: d.judgeOnce},
		killed,
	}
}

// after is the step in which an event's first delivery meets a fault, and its sender
// comes again if that left it without the app's answer.
func (d *drill) after(f fault) func(context.Context, []Event) (result, error) {
	return func(ctx context.Context, events []Event) (result, error) {
		d.relay.arm(f)
		r, err := d.send(ctx, d.gate.addr, events[0], 0)
		if err != nil || r.word != outcome.Unknown {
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

// slowAnswer holds the app's answer back until the sender has hung up and come again.
func (d *drill) slowAnswer(ctx context.Context, events []Event) (result, error) {
	first, hangUp := context.WithCancel(ctx)
	defer hangUp()
	d.relay.arm(func(run func()) bool {
		run()
		hangUp()
		return pause(ctx, 2*retryEvery) == nil
	})
	if _, err := d.send(first, d.gate.addr, events[0], 0); err != nil && !errors.Is(err, context.Canceled) {
		return result{}, err
	}
	return d.retry(ctx, events[0])
}

// reordered sends the last event first, and then all of them again in their order.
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
		if r, err = d.send(ctx, d.gate.addr, e, i/len(events)); err != nil || !r.taken() {
			break
		}
	}
	r.events = len(events)
	return r, err
}

// killedWorker kills when half of the time has passed that the app needs at least.
func (d *drill) killedWorker(ctx context.Context, events []Event) (r result, err error) {
	fastest, _ := d.relay.took()
	var killer errgroup.Group
	killer.Go(func() error {
		if err := pause(ctx, fastest/2); err != nil {
			return err
		}
		return d.KillWorker(ctx)
	})
	r, err = d.send(ctx, d.gate.addr, events[0], 0)
	if err := errors.Join(err, killer.Wait()); err != nil || r.taken() && d.relay.failure() == 0 {
		r.missed = true
		return r, err
	}
	return d.retry(ctx, events[0])
}

// A sender comes again this often, and this long where nothing runs any more.
const (
	retryEvery = 250 * time.Millisecond
	retryFor   = 30 * time.Second
)

// retry delivers an event again until it is taken or held, or the app refuses it.
func (d *drill) retry(ctx context.Context, e Event) (result, error) {
	for began := time.Now(); ; {
		r, err := d.send(ctx, d.gate.addr, e, 1)
		away := r.word == outcome.Settling || r.word != outcome.Held && r.status >= http.StatusBadGateway
		if again := r.word == outcome.Busy || away && time.Since(began) < retryFor; err != nil || !again || d.Route.Inbox.On {
			return r, err
		}
		if err := pause(ctx, retryEvery); err != nil {
			return r, err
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
		return result{}, errors.Unwrap(err) // without the URL, in which a token may stand
	}
	req.Host, req.Header = signed.Host, signed.Header.Clone()
	resp, err := probe.NewClient(2 * longestRun(d.Route)).Do(req)
	if err != nil {
		return result{}, errors.Unwrap(err)
	}
	defer resp.Body.Close()
	_, err = io.Copy(io.Discard, resp.Body)
	r := result{status: resp.StatusCode, word: outcome.Result(resp.Header.Get("Oncegate-Result"))}
	if err == nil && r.word == outcome.Accepted {
		return d.delivered(ctx)
	}
	return r, err
}

func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}
