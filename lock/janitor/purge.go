package janitor

import (
	"context"
	"time"

	"oncegate/internal/sleep"
	"oncegate/lock"
)

const (
	// stepTime is the target duration of a purge step. Steps are short because they can
	// block concurrent claims.
	stepTime = 5 * time.Millisecond
	// maxHalvings limits how far the step size shrinks. If the commit alone takes longer
	// than stepTime, smaller steps do not help.
	maxHalvings = 2
	// maxPurgeRate is the maximum number of records deleted per second. Released object locks
	// count too, so it keeps up with about 250 events a second. The disk writes of a faster
	// purge would slow down other commits, however short the steps.
	maxPurgeRate = 1000
)

// Purge deletes a namespace's expired records until none remain or ctx ends. It calls report
// after each step that deleted records.
//
// To avoid slowing down deliveries, it deletes at most maxBatch records per step, and fewer
// if steps are slow. It pauses between steps so that it uses at most a third of the store's
// time and deletes at most 1000 records per second.
func Purge(ctx context.Context, c lock.Catalog, namespace string, maxBatch int, report func(removed int)) error {
	minBatch := max(maxBatch>>maxHalvings, 1)
	for limit := minBatch; ; {
		start := time.Now()
		step, err := c.Purge(ctx, namespace, limit)
		took := time.Since(start)
		if step.Removed > 0 && report != nil {
			report(step.Removed)
		}
		if err != nil || !step.More {
			return err
		}
		switch {
		case took > stepTime:
			limit = max(limit/2, minBatch)
		case took < stepTime/2:
			limit = min(limit*2, maxBatch)
		}
		atMaxRate := time.Duration(step.Removed) * time.Second / maxPurgeRate
		if !sleep.For(ctx, max(2*took, atMaxRate-took)) {
			return ctx.Err()
		}
	}
}

// purge deletes expired records for at most a quarter of the lease, to leave time for the
// rest of the round. It reports whether some may remain.
func (j *Janitor) purge(ctx context.Context) (more bool, err error) {
	part, cancel := context.WithTimeout(ctx, j.o.Lease/4)
	defer cancel()
	err = Purge(part, j.catalog, j.o.Namespace, j.o.PurgeBatch, j.o.Purged)
	if part.Err() != nil {
		return true, ctx.Err()
	}
	return false, err
}
