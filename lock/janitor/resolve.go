package janitor

import (
	"context"
	"errors"
	"time"

	"oncegate/lock"
)

// maxRemembered limits the size of Janitor.nextRead.
const maxRemembered = 10_000

// resolve reads the markers of unknown claims, so that they are resolved without another
// delivery.
func (j *Janitor) resolve(ctx context.Context) error {
	var errs []error
	for scope, p := range j.o.Policies {
		if p.Marker != nil {
			errs = append(errs, j.resolveScope(ctx, scope, p))
		}
	}
	return errors.Join(errs...)
}

// resolveScope makes a pass over the unknown claims of one scope. If it stops early, the next
// call resumes after the last claim that it tried.
func (j *Janitor) resolveScope(ctx context.Context, scope string, p *lock.Policy) error {
	f := lock.Filter{Namespace: j.o.Namespace, Scope: scope, State: lock.StateUnknown}
	for claims, err := range j.completeRecords(ctx, f, j.resumeAfter[scope], j.needsMarker) {
		if err != nil {
			return err
		}
		for i := range claims {
			if err := ctx.Err(); err != nil {
				return err
			}
			r := &claims[i]
			j.resumeAfter[scope] = r.Cursor()
			if r.MayFinishLate() {
				j.postponeRead(r)
			}
			// Reading a marker costs the app a request, so leave a failing app alone until the
			// next round. The Resolver or the Gate has reported the error.
			if failed := j.gate.Resolve(ctx, r, p) != nil; failed {
				return nil
			}
		}
	}
	delete(j.resumeAfter, scope)
	return nil
}

// needsMarker reports whether the marker of r should be read now.
func (j *Janitor) needsMarker(r *lock.Record) bool {
	if r.MayFinishLate() {
		return time.Now().After(j.nextRead[r.Key])
	}
	return r.State == lock.StateUnknown && r.InDoubt()
}

// postponeRead makes the reads of a partial claim's marker rarer as the claim ages, because most
// such attempts were killed and will never finish.
func (j *Janitor) postponeRead(r *lock.Record) {
	if len(j.nextRead) >= maxRemembered {
		clear(j.nextRead)
	}
	j.nextRead[r.Key] = time.Now().Add(r.Written / 2)
}
