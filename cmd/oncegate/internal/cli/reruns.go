package cli

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"time"

	"oncegate/admin"
)

// reruns are the claims of all pages by their kept request. The events of a batch share one,
// and each call that names one of them forwards it.
type reruns struct {
	calls [][]admin.Claim
	place map[[sha256.Size]byte]int // in calls
}

func (r *reruns) add(ctx context.Context, d desk, claims []admin.Claim) error {
	if r.place == nil {
		r.place = map[[sha256.Size]byte]int{}
	}
	for _, c := range claims {
		at := len(r.calls)
		switch kept, err := d.Request(ctx, c.Scope, c.Digest); {
		case errors.Is(err, admin.ErrNoRequest): // the decision says what follows from that
		case err != nil:
			return fmt.Errorf("nothing was changed: %w", err)
		default:
			sum := sha256.Sum256(fmt.Appendf(kept.Body, "%q%q%q", c.Scope, kept.Target, kept.Header))
			if known, ok := r.place[sum]; ok && len(r.calls[known]) < admin.MostDecided {
				at = known
			}
			r.place[sum] = at
		}
		if at == len(r.calls) {
			r.calls = append(r.calls, nil)
		}
		r.calls[at] = append(r.calls[at], admin.Claim{Scope: c.Scope, Key: c.Key, Digest: c.Digest, Version: c.Version})
	}
	return nil
}

// rerunEach makes a call for each request, with a command's time. So what has run is said at
// once, and a call without an answer leaves one request in doubt.
func (r *decisionRun) rerunEach(ctx context.Context) (err error) {
	failures, next := 0, time.Now()
	for _, claims := range r.reruns.calls {
		if err != nil || failures >= admin.MostFailures {
			r.failed += len(claims)
			why := map[bool]string{true: "three before it failed", false: "the command ended before it"}[err == nil]
			_ = r.say("left as it was: "+why, claims...) // it ends with an error as it is
			continue
		}
		select {
		case <-time.After(time.Until(next)):
		case <-ctx.Done():
		}
		if r.request.Rate > 0 {
			next = time.Now().Add(admin.Seconds(1 / r.request.Rate))
		}
		err = r.withDesk(ctx, &r.flags.deskFlags, func(ctx context.Context, d desk) error {
			outcomes, err := r.send(ctx, d, claims)
			if slices.ContainsFunc(outcomes, func(o admin.Outcome) bool { return o.Failed() }) {
				failures++
			}
			return err
		})
		if errors.Is(err, admin.ErrQuery) {
			return err
		} else if err != nil {
			err = errors.Join(err, r.say("not known whether it ran: see oncegate claims show", claims...))
		}
	}
	return err
}
