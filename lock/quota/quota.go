// Package quota limits how many new events a scope may claim in a day, across all replicas. It
// bounds the storage of a route on which anyone can create claims.
//
// The count is a document that expires a day after its first event. A flood therefore uses up
// the quota for at most a day, and not for as long as its claims are kept. Unknown claims never
// expire, so a scope that has too many of them gets no quota until an operator resolves them.
package quota

import (
	"context"
	"errors"
	"slices"
	"time"

	"oncegate/lock"
	"oncegate/lock/document"
)

const (
	// Period is how long one count lasts.
	Period = 24 * time.Hour
	// Unit is the size in bytes that counts as one event. A larger request counts as several,
	// because it may be stored with its claim.
	Unit = 4 << 10
	// maxRecent is how many events a count remembers.
	maxRecent = 32
	// maxUnknown is the number of unknown claims at which a scope gets no quota, unless its
	// limit is lower.
	maxUnknown = 1000
)

// ErrUsedUp means that an event must not be claimed, because its scope has reached its limit.
var ErrUsedUp = errors.New("the route has reached max_daily_events")

// A count is the value of a scope's document.
type count struct {
	Used int `json:"used"`
	// Recent lists the events that were counted last, oldest first. Their copies may arrive
	// before the claim exists, and must not be counted again.
	Recent []lock.Digest `json:"recent"`
}

// A Counter counts new events. It is safe for concurrent use.
type Counter struct {
	client  *lock.Client
	catalog lock.Catalog
	counts  document.Mutex
}

// New returns a Counter that keeps its counts in the client's store. catalog lists that store.
func New(c *lock.Client, catalog lock.Catalog) *Counter { return &Counter{client: c, catalog: catalog} }

// A Request describes an event that is about to be claimed.
type Request struct {
	Key lock.Key
	// Size is the size of the event's request in bytes.
	Size int
	// Limit is the number of events that the scope may claim in one Period.
	Limit int
	// Retention is how long the scope keeps a claim after its last change.
	Retention time.Duration
}

// Take returns nil if the event already has a claim, or if it fits in the quota and has been
// counted. Otherwise it returns ErrUsedUp or a store error. It takes at most the store timeout.
func (c *Counter) Take(req Request) error {
	ctx := c.client.Deadline()
	doc := document.New[count](req.Key.Namespace, document.Shared, "quota/"+req.Key.Scope)
	records, err := c.client.Read(ctx, []lock.Key{req.Key, doc.Key})
	if err != nil {
		return err
	}
	if claim := &records[0]; claim.Exists() {
		// Each failed attempt extends a claim's retention, so a sender could keep any number
		// of claims alive by repeating them.
		if claim.State == lock.StateReleased && claim.FirstSeen > req.Retention {
			return ErrUsedUp
		}
		return nil
	}
	if err := doc.Decode(&records[1]); err != nil {
		return err
	}

	cost := 1 + req.Size/Unit
	if done, err := doc.Value.decides(req, cost); done {
		return err
	}
	unlock, err := c.counts.Lock(ctx, doc.Key)
	if err != nil {
		return err
	}
	defer unlock()
	for {
		if !doc.Exists() {
			if err := c.startPeriod(ctx, doc, req); err != nil {
				return err
			}
		}
		if done, err := doc.Value.decides(req, cost); done {
			return err
		}
		doc.Retain = max(doc.Retain, document.ExpireNow) // zero would keep the count forever
		doc.Value.add(req.Key.Digest, cost)
		if err := document.Write(ctx, c.client, doc); !errors.Is(err, document.ErrConflict) {
			return err
		}
	}
}

// startPeriod creates the count for a new period, or loads it if another request has done so.
func (c *Counter) startPeriod(ctx context.Context, doc *document.Document[count], req Request) error {
	if err := document.Read(ctx, c.client, doc); err != nil || doc.Exists() {
		return err
	}
	tooMany := min(req.Limit, maxUnknown)
	filter := lock.Filter{Namespace: req.Key.Namespace, Scope: req.Key.Scope, State: lock.StateUnknown}
	unknown, err := c.catalog.List(ctx, filter, lock.Cursor{}, tooMany)
	if err != nil {
		return err
	}
	if len(unknown) == tooMany {
		doc.Value.Used = req.Limit
	}
	doc.Retain = Period
	if err := document.Write(ctx, c.client, doc); !errors.Is(err, document.ErrConflict) {
		return err
	}
	return nil
}

// decides reports whether Take needs no write, and if so, its result.
func (c *count) decides(req Request, cost int) (bool, error) {
	switch {
	case slices.Contains(c.Recent, req.Key.Digest):
		return true, nil
	case c.Used+cost > req.Limit:
		return true, ErrUsedUp
	}
	return false, nil
}

func (c *count) add(event lock.Digest, cost int) {
	c.Used += cost
	c.Recent = append(c.Recent, event)
	c.Recent = c.Recent[max(0, len(c.Recent)-maxRecent):]
}
