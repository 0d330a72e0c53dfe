package faults

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"oncegate/admin"
	"oncegate/telemetry/outcome"
)

// A Resend records an operator's retry that sends an event's stored request.
type Resend struct {
	Event          string
	Gate           int
	Sent, Finished time.Time
	// Rerun is true if the operator knew that the event had taken effect.
	Rerun bool
	// Unsent is true if the replica has confirmed that the retry did not reach the app.
	Unsent bool
}

// resends reports whether the scenario's operator sends stored requests. The inbox sends them
// itself, and the claims API stores none.
func (o Options) resends() bool { return o.Policy == Hold && o.Inbox == "" && !o.Workers }

// resent reports whether an operator who resends does so for the event. For one group of events in
// four, the operator allows the next delivery instead.
func resent(event string) bool { return numberOf(event)/groupSize%4 != 0 }

// wantsRerun reports whether the operator still wants the event to run once more after its effect.
// The caller must hold o.mu.
func (o *operator) wantsRerun(event string) bool {
	if !o.resends || !resent(event) || numberOf(event)%2 == 0 {
		return false
	}
	return !slices.ContainsFunc(o.sent, func(r *Resend) bool { return r.Event == event && r.Rerun && !r.Unsent })
}

// resendTimeout allows for one attempt that hangs for each event of a group.
const resendTimeout = groupSize * hang

// resend retries the events of one group in one decision, because a batch does not run while one of
// its events is held. happened is the set of events that have taken effect.
func (o *operator) resend(ctx context.Context, g *gate, claims []claim, happened map[string]bool) error {
	// Wait for the response even at the end of the scenario, so that no run begins after that.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), resendTimeout)
	defer cancel()
	sent := time.Now()
	var response struct{ Outcomes []admin.Outcome }
	err := g.operate(ctx, http.MethodPost, "/v1/decisions", map[string]any{
		"action": "retry", "who": "faults", "reason": "the event must run", "events": refs(claims),
	}, &response)
	if errors.Is(err, errBadRequest) {
		return err
	}

	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.busy, claims[0].group())
	for i, c := range claims {
		r := &Resend{Event: eventOf(c.Key), Gate: g.number, Sent: sent, Finished: time.Now()}
		r.Rerun = happened[r.Event]
		if err == nil {
			run := response.Outcomes[i].Run
			if run == nil {
				continue // the replica rejected the retry
			}
			r.Unsent = run.Result == string(outcome.Unreached)
		}
		o.sent = append(o.sent, r)
	}
	return nil
}

// refusal is how long the app refuses connections. It is longer than two of the operator's rounds.
const refusal = 2500 * time.Millisecond

// refuseConnections makes the app unreachable for a while, so that the next retries send nothing. It
// returns at once. The refusal may overlap with the scenario's other faults.
func (o *operator) refuseConnections() {
	from := time.Now()
	for _, g := range o.gates {
		g.toApp.refuse()
	}
	o.calls.Go(func() (err error) {
		time.Sleep(refusal)
		for _, g := range o.gates {
			err = errors.Join(err, g.toApp.listen())
		}
		o.mu.Lock()
		defer o.mu.Unlock()
		o.faults = append(o.faults, Fault{What: "the app refuses connections", Gate: -1, From: from, To: time.Now()})
		return err
	})
}

// countResends returns how many of the operator's retries met each of the situations that the
// scenario is meant to produce.
func (sc *scenario) countResends() map[string]int {
	sizes := map[string]int{} // of the requests, by run ID
	for _, run := range sc.record.Runs {
		sizes[run.ID]++
	}
	counts := map[string]int{}
	for _, r := range sc.record.Resends {
		count := func(what string, applies bool) {
			if applies {
				counts[what]++
			}
		}
		during := func(moment time.Time) bool { return moment.After(r.Sent) && moment.Before(r.Finished) }
		count("all", true)
		count("the event had taken effect", r.Rerun)
		count("the event has a secondary key", sc.Shape() == SecondaryKeys)
		count("the app was unreachable", r.Unsent)
		count("the replica was killed or stopped", slices.ContainsFunc(sc.record.Faults, func(f Fault) bool {
			return f.Excuses == Death && f.hits(r.Gate, r.Sent, r.Finished) && during(f.From)
		}))
		i := slices.IndexFunc(sc.record.Runs, func(run *Run) bool { return run.Event == r.Event && during(run.Began) })
		if i >= 0 {
			run := sc.record.Runs[i]
			count("the app declined the request", run.behavior(sc.Seed).Declined)
			count("the request ran several events", sizes[run.ID] > 1)
		}
	}
	return counts
}
