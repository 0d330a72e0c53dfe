package admin

import (
	"context"
	"iter"
	"time"

	"oncegate/lock"
)

// storeTimeout limits each step of work that has no time limit as a whole.
const storeTimeout = time.Minute

func (svc *Service) keyOf(ref Ref) lock.Key {
	return lock.Key{Namespace: svc.Namespace, Scope: ref.Scope, Digest: ref.Digest}
}

// Cursor returns what identifies the event, without its version.
func (ref Ref) Cursor() lock.Cursor { return lock.Cursor{Scope: ref.Scope, Digest: ref.Digest} }

// claims yields the events' claims in order, and stops after an error. An absent claim has only its
// key. The errors are those of [Service.read].
func (svc *Service) claims(ctx context.Context, refs []Ref) iter.Seq2[*lock.Record, error] {
	keys := make([]lock.Key, len(refs))
	for i, ref := range refs {
		keys[i] = svc.keyOf(ref)
	}
	return func(yield func(*lock.Record, error) bool) {
		next := 0
		for part, err := range lock.ReadParts(ctx, claimReader{svc}, keys) {
			if err != nil {
				yield(nil, err)
				return
			}
			for _, r := range part {
				r.Key = keys[next]
				next++
				if !yield(&r, nil) {
					return
				}
			}
		}
	}
}

// A claimReader calls [Service.read] with a time limit.
type claimReader struct{ svc *Service }

func (c claimReader) Read(ctx context.Context, keys []lock.Key) ([]lock.Record, error) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	return c.svc.read(ctx, keys)
}

// Events returns the current state of the given events, in order, so that an operator can
// review them before a decision. It returns ErrQuery or a store error.
func (svc *Service) Events(ctx context.Context, refs []Ref) ([]Event, error) {
	if len(refs) > MaxDecisionEvents {
		return nil, malformed("the decision", "it must list 1 to %d events", MaxDecisionEvents)
	}
	var claims []lock.Record
	var keys []lock.Key
	for r, err := range svc.claims(ctx, refs) {
		if err != nil {
			return nil, err
		}
		claims = append(claims, r.WithoutBodies())
		keys = append(keys, r.Key)
	}
	// Operators must be able to decide even if the delivery log is unavailable.
	entries, _ := svc.entriesOf(ctx, keys)
	events := make([]Event, len(keys))
	for i, key := range keys {
		events[i] = svc.describe(key, &claims[i], entries[key], true)
	}
	if svc.hasOtherLogs(ctx) {
		markLowerBounds(events)
	}
	return events, nil
}
