package lock

import (
	"context"
	"errors"
	"time"

	"oncegate/transaction"
)

// A MarkerReader sends a query ticket to the app's agent. request is the event's stored
// request, or nil. The function must be safe for concurrent use.
type MarkerReader func(ctx context.Context, t *transaction.Ticket, request []byte) (*transaction.Outcome, error)

// pollMarkers reads the markers of claims that are in doubt, so that the claims are resolved
// without another delivery. If time runs out or the agent fails, the next round continues
// with the next claim.
func (b *Background) pollMarkers(ctx context.Context) error {
	var errs []error
	for scope, p := range b.o.Policies {
		if p.ReadMarker == nil {
			continue
		}
		f := Filter{Namespace: b.o.Namespace, Scope: scope, State: StateUnknown}
		err := eachInDoubt(ctx, b.catalog, f, b.lastMarker[scope], func(r *Record) error {
			b.lastMarker[scope] = Cursor{Scope: r.Scope, Digest: r.Digest}
			return b.g.consultMarker(ctx, r.Key, p)
		})
		switch {
		case err == nil:
			delete(b.lastMarker, scope)
		case !errors.Is(err, errMarkerUnread):
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// errMarkerUnread means that a MarkerReader failed. Reporting the cause is up to the reader.
var errMarkerUnread = errors.New("the marker could not be read")

// consultMarker reads the marker of an unknown claim and saves the result. The write expects
// the version that was read before the query, so it never applies to a later attempt.
func (g *Gate) consultMarker(ctx context.Context, key Key, p *Policy) error {
	r, err := g.readOne(key)
	if err != nil || r.State != StateUnknown || !r.InDoubt() || r.Newer() {
		return err
	}
	request, _ := Unseal(r.Request) // the query works without the request
	o, err := p.ReadMarker(ctx, p.ticket(transaction.Query, &r), request)
	if err != nil {
		return errMarkerUnread
	}
	next, ok := p.resolvedByMarker(&r, o)
	if !ok {
		return nil
	}
	next.Version = r.Version
	applied, err := g.rewrite(ctx, &next)
	if applied {
		g.observe(Event{Kind: EventMarker, Scope: r.Scope, Key: r.Key, Text: r.Text, Attempt: r.Attempt, Transaction: o})
		g.wake(r.Digest)
	}
	return err
}

// resolvedByMarker returns the record that replaces r after a query for its marker. It
// returns false if the query's outcome is not final.
func (p *Policy) resolvedByMarker(r *Record, o *transaction.Outcome) (next Record, ok bool) {
	switch {
	case o.Result == transaction.Committed:
		next = witnessed(r, WitnessYes, p)
		next.Reason = ReasonCommitted
	case r.RunsUntil > 0: // the attempt may yet start or finish
		return next, false
	case o.Result == transaction.Absent:
		next = witnessed(r, WitnessNo, p)
		next.Reason = ReasonRolledBack
	case o.Result == transaction.Partial:
		next = *r
		next.Reason = partialReason(o)
		next.endPartial()
		if next.Acknowledged() {
			next.Due = DueNow // a worker applies OnUnknown
		}
	default:
		return next, false
	}
	next.Mark &^= MarkWitness
	return next, true
}

// pruneMargin is how long markers are kept after they have expired. It covers claims that
// change state while PruneAge lists them.
const pruneMargin = 24 * time.Hour

// PruneAge returns the age from which a scope's markers can be deleted. The result exceeds
// both retention and the age of every claim that is in doubt.
func PruneAge(ctx context.Context, c Catalog, namespace, scope string, retention time.Duration) (time.Duration, error) {
	var oldest time.Duration
	// List unknown claims twice, because a retry can start or end between two listings.
	for _, state := range []State{StateUnknown, StateRunning, StateUnknown} {
		f := Filter{Namespace: namespace, Scope: scope, State: state}
		err := eachInDoubt(ctx, c, f, Cursor{}, func(r *Record) error {
			oldest = max(oldest, r.FirstSeen)
			return nil
		})
		if err != nil {
			return 0, err
		}
	}
	return retention + oldest + pruneMargin, nil
}

// eachInDoubt calls do for each claim after the cursor that matches f and is in doubt. The
// records passed to do may omit the stored request.
func eachInDoubt(ctx context.Context, c Catalog, f Filter, after Cursor, do func(*Record) error) error {
	const page = 256
	for {
		records, err := c.List(ctx, f, after, page)
		if err != nil {
			return err
		}
		for i := range records {
			r := &records[i]
			after = Cursor{Scope: r.Scope, Digest: r.Digest}
			if !r.InDoubt() {
				continue
			}
			if err := do(r); err != nil {
				return err
			}
		}
		if len(records) < page {
			return nil
		}
	}
}
