package lock

import (
	"context"
	"time"
)

const (
	// trimEvery is the pause between two passes over a scope's done events.
	trimEvery = 12 * time.Hour
	// trimPage is the number of records per scope that one call of Background.trim checks
	// for old stored requests.
	trimPage = 1000
)

// A trimPass is the progress of deleting old requests in one scope.
type trimPass struct {
	after Cursor
	ended time.Time // when the previous pass ended
}

// trim deletes the stored requests of events that have been done for longer than KeepDoneFor.
// It works for at most an eighth of the lease, and the next round continues where it stopped.
func (b *Background) trim(ctx context.Context) error {
	until := time.Now().Add(b.o.Lease / 8)
	for scope, age := range b.o.KeepDoneFor {
		pass := b.trims[scope]
		if time.Since(pass.ended) < trimEvery {
			continue
		}
		page, err := b.catalog.List(ctx, Filter{Namespace: b.o.Namespace, Scope: scope, State: StateDone, NotSeenFor: age}, pass.after, trimPage)
		if err != nil {
			return err
		}
		for i := range page {
			r := &page[i]
			b.trims[scope] = trimPass{after: Cursor{r.Scope, r.Digest}}
			if r.Request == nil || r.Written < age || r.Newer() {
				continue
			}
			if err := b.deleteRequest(ctx, r); err != nil || time.Now().After(until) {
				return err
			}
		}
		if len(page) < trimPage {
			b.trims[scope] = trimPass{ended: time.Now()}
		}
	}
	return nil
}

// deleteRequest deletes a record's request, unless the record has changed since it was listed.
func (b *Background) deleteRequest(ctx context.Context, listed *Record) error {
	records, err := b.g.read(ctx, []Key{listed.Key}) // a listing may omit the response
	if err != nil || records[0].Version != listed.Version {
		return err
	}
	records[0].Request = nil
	_, err = b.g.rewrite(ctx, &records[0])
	return err
}
