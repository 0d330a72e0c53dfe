package admin

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"oncegate/lock"
	"oncegate/lock/decision"
	"oncegate/telemetry/outcome"
)

// MostFailures is after how many failed attempts a rerun of many claims stops: an app that
// is still broken must not get another go at each of them.
const MostFailures = 3

// rerunEach reopens and forwards one request after the other, so that the claims it does not
// come to stay as they are. Events that came in one request go together: each alone would
// bring the others to the app again, or be held for them.
func (svc *Service) rerunEach(ctx context.Context, req *Decision, decisions []decision.Decision) []Outcome {
	outcomes := make([]Outcome, len(decisions))
	left := make(map[lock.Key]int, len(decisions)) // where the undecided stand in both slices
	for i := range decisions {
		left[decisions[i].Key] = i
	}
	failures, next := 0, time.Now()
	for i := range decisions {
		one, o := &decisions[i], &outcomes[i]
		if _, ok := left[one.Key]; !ok {
			continue
		}
		delete(left, one.Key)
		*o = awaitRerun(ctx, one, failures, next)
		if o.Code != "" {
			continue
		}
		request, events, err := svc.keptRequest(ctx, one)
		if err != nil {
			o.Code, o.Error = codeOf(err), err.Error()
			continue
		}
		together, theirs := []decision.Decision{*one}, []*Outcome{o}
		for _, key := range events {
			if at, ok := left[key]; ok {
				together, theirs = append(together, decisions[at]), append(theirs, &outcomes[at])
				delete(left, key)
			}
		}
		if req.Rate > 0 {
			next = time.Now().Add(Seconds(1 / req.Rate))
		}
		svc.rerun(ctx, req, request, together, theirs)
		if slices.ContainsFunc(theirs, (*Outcome).Failed) {
			failures++
		}
	}
	return outcomes
}

// awaitRerun waits until next. The outcome has a code where the claim is to be left alone.
func awaitRerun(ctx context.Context, w *decision.Decision, failures int, next time.Time) Outcome {
	o := Outcome{Scope: w.Key.Scope, Digest: w.Key.Digest}
	if failures == MostFailures {
		o.Code, o.Error = "skipped", "left as it was: three before it failed"
		return o
	}
	select {
	case <-time.After(time.Until(next)):
	case <-ctx.Done():
	}
	if ctx.Err() != nil {
		o.Code, o.Error = "skipped", "left as it was: the time for this decision was over"
	}
	return o
}

// keptRequest returns a claim's request and the events in it, or says, before anything is
// changed, why it can't be forwarded. Whether there is one, and all else, is for the decision
// to find.
func (svc *Service) keptRequest(ctx context.Context, w *decision.Decision) (request []byte, events []lock.Key, _ error) {
	records, err := svc.Store.Read(ctx, []lock.Key{w.Key})
	if err != nil || records[0].Request == nil || records[0].Version != w.Version {
		return nil, nil, err
	}
	if request, err = lock.Unseal(records[0].Request); err == nil {
		if events, err = svc.Forwardable(w.Key, request); err != nil {
			err = fmt.Errorf("rerun: %w: %w", decision.ErrRefused, err)
		}
	}
	if records[0].Acknowledged() { // workers deliver it, and say what is in their way
		err = nil
	}
	return request, events, err
}

// rerun reopens events of one request, and forwards that once, whether or not the operator
// still waits. Its time is the route's upstream_timeout.
func (svc *Service) rerun(ctx context.Context, req *Decision, request []byte, decisions []decision.Decision, outcomes []*Outcome) {
	forward := sync.OnceValues(func() (Run, error) {
		return svc.Rerun(context.WithoutCancel(ctx), decisions[0].Key.Scope, request)
	})
	for i, result := range decision.Decide(ctx, svc.Store, decisions) {
		o := outcomes[i]
		*o = outcomeOf(&decisions[i], &result)
		if !o.Stands() {
			continue
		}
		if !result.Record.Acknowledged() { // else a worker delivers it
			if run, err := forward(); err != nil {
				o.Code, o.Error = "failed", "the claim is open, and the next delivery runs; the kept request was not forwarded: "+err.Error()
			} else {
				o.Run = &run
			}
		}
		svc.followUp(ctx, req, &decisions[i], o)
	}
}

// Succeeded reports whether the decision stands and, of a rerun, the event is done.
func (o *Outcome) Succeeded() bool {
	done := []outcome.Result{outcome.Fresh, outcome.Replay, outcome.Waited, outcome.Superseded}
	return o.Stands() && (o.Run == nil || slices.Contains(done, outcome.Result(o.Run.Result)))
}

// Failed reports whether a rerun was tried, and counts towards MostFailures: once for all the
// events of a request.
func (o *Outcome) Failed() bool { return o.Code == "failed" || o.Run != nil && !o.Succeeded() }

// Claims returns claims as they are now, in the order of refs, for a last look before a
// decision. Its error is ErrQuery or the store's.
func (svc *Service) Claims(ctx context.Context, refs []Ref) ([]Claim, error) {
	if len(refs) > MostDecided {
		return nil, malformed("the decision", "it must be about 1 to %d claims", MostDecided)
	}
	var claims []Claim
	for some := range slices.Chunk(refs, 64) {
		keys := make([]lock.Key, len(some))
		for i, ref := range some {
			keys[i] = lock.Key{Namespace: svc.Namespace, Scope: ref.Scope, Digest: ref.Digest}
		}
		records, err := svc.read(ctx, keys)
		if err != nil {
			return nil, err
		}
		for i := range records {
			records[i].Key = keys[i] // which one that is absent lacks
			claims = append(claims, svc.claim(&records[i], time.Now()))
		}
	}
	_ = svc.addEvidence(ctx, claims, true) // one can decide without it; a listing says why it is missing
	return claims, svc.addTaken(ctx, claims)
}
