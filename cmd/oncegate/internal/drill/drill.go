// Package drill makes the faults that cause duplicates, on purpose and against a staging
// app, and says what a route's settings and its handler make of them.
//
//	sender ──▶ gate ──▶ relay ──▶ app
//
// The gate is the real request flow with the route's own policies and witness, on a
// store in memory: a drill leaves no claim behind, and needs no running oncegate. The
// relay loses requests, cuts and delays answers, and counts what reaches the app.
//
// The relay sees when the app has ended, so the gate does not wait for app_limit after a
// fault. Instead the limit is compared with the time that the app really took.
//
// On an inbox the sender is content at once. There the real workers try again, on a
// schedule of seconds, and the claim says how it ended.
package drill

import (
	"context"
	"errors"
	"fmt"
	"time"

	"oncegate/admin/doctor"
	"oncegate/config"
	"oncegate/delivery"
)

// ErrNotStaging says that the configuration does not allow drills.
var ErrNotStaging = errors.New("drill sends events that the app acts on, some of them twice, so it runs only where the configuration says `staging: true`; nothing was signed or sent")

// An Event returns its n-th delivery, from 0, signed at a moment. It is called concurrently.
type Event func(n int, now time.Time) (*delivery.Delivery, error)

// Options say what is drilled.
type Options struct {
	Config *config.Config
	Route  *config.Route
	// NewEvents returns one or more events that were never sent, in the order in which
	// they would happen. Only the step about order takes more than the first.
	NewEvents func() ([]Event, error)
	// Effects returns how many effects the app has had so far. Nil: runs are counted instead.
	Effects func(context.Context) (int, error)
	// KillWorker kills what works on a request. Nil: that step is left out.
	KillWorker func(context.Context) error
}

// A drill is one run on one route.
type drill struct {
	Options
	relay  *relay
	gate   *gate
	report doctor.Report
	// perEvent is how many effects one undisturbed event has; 0 where that is not known.
	perEvent int
}

// Unfit says why a route can't be drilled; it is empty where it can.
func Unfit(r *config.Route) string {
	switch {
	case r.Mode == config.ModeOff:
		return "the route is off"
	case r.DoubleSubmit != nil:
		return "the route is for a form, which needs a visitor's session"
	case r.Ordering != nil && r.Ordering.Latest:
		return "under run: latest a notification is meant to run again"
	case r.Rules == nil, r.RunsLatest(), r.Preset != nil && r.Preset.Key == nil && !r.KeyHandmade:
		return "the route has no event key"
	}
	return ""
}

// Run drills one route, as if it were enforced. What does not hold is a fault in the
// report; an error is ErrNotStaging, or says why the drill could not go on.
func Run(ctx context.Context, o Options) (report doctor.Report, err error) {
	if !o.Config.Staging {
		return nil, ErrNotStaging
	}
	d := &drill{Options: o}
	if d.relay, err = startRelay(o.Config, o.Route); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, d.relay.close()) }()
	for i, s := range d.steps() {
		if err := d.take(ctx, s); err != nil {
			return d.report, fmt.Errorf("route %s, %s: %w", o.Route.Name, s.name, err)
		}
		if i == 0 && d.report.Faults() > 0 {
			return d.report, nil // the app takes no event at all
		}
	}
	d.add("app_limit", d.judgeLimit())
	return d.report, nil
}

// take takes one step with new events, and reports what came of it.
func (d *drill) take(ctx context.Context, s step) error {
	if s.lacks != "" {
		d.add(s.name, verdict{doctor.Skipped, "left out", s.lacks})
		return nil
	}
	events, err := d.NewEvents()
	if err != nil {
		return err
	}
	before, err := d.effects(ctx)
	if err != nil {
		return err
	}
	if d.gate, err = startGate(ctx, d.Config, d.Route, d.relay.addr); err != nil {
		return err
	}
	result, err := s.do(ctx, events)
	if err := errors.Join(err, d.gate.close(ctx)); err != nil {
		return err
	}
	after, err := d.effects(ctx)
	if err != nil {
		return err
	}
	runs, faulty := d.relay.takeRuns()
	result.runs, result.effects, result.appFailed = runs, after-before, faulty && !s.hurtsApp
	d.add(s.name, s.judge(result))
	return nil
}

func (d *drill) effects(ctx context.Context) (int, error) {
	if d.Effects == nil {
		return 0, nil
	}
	return d.Effects(ctx)
}

func (d *drill) add(what string, v verdict) {
	d.report = append(d.report, doctor.Finding{What: what, Where: d.Route.Name, Verdict: v.Verdict, Found: v.found, Advice: v.advice})
}
