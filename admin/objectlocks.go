package admin

import (
	"context"
	"slices"
	"time"

	"oncegate/lock"
	"oncegate/lock/object"
)

// An ObjectLock is a lock on an object, such as an order. The object's other events wait for
// it.
type ObjectLock struct {
	Kind   string    `json:"kind"`   // the kind of object
	Key    string    `json:"key"`    // the object's key
	Holder string    `json:"holder"` // "delivery: " followed by the event, or "page: " followed by the page's name
	Since  time.Time `json:"since"`  // when the lock was acquired
	Until  time.Time `json:"until"`  // when the lock expires unless it is renewed
}

// ObjectLocks is a list of locks that are currently held.
type ObjectLocks struct {
	Locks []ObjectLock `json:"locks"`          // the locks, oldest first
	More  bool         `json:"more,omitempty"` // the list was cut off at 10,000 locks for one kind of object
}

// ObjectLocks returns the current locks on all configured kinds of object. Errors come from
// the store.
func (svc *Service) ObjectLocks(ctx context.Context) (ObjectLocks, error) {
	all, now := ObjectLocks{Locks: []ObjectLock{}}, time.Now().UTC()
	for _, kind := range svc.Settings().Objects {
		filter := lock.Filter{Namespace: svc.Namespace, Scope: object.ScopePrefix + kind.Name}
		records, err := svc.Catalog.List(ctx, filter, lock.Cursor{}, MaxLimit)
		if err != nil {
			return all, err
		}
		all.More = all.More || len(records) == MaxLimit
		for _, r := range records {
			if holder := object.Holder(&r); holder != "" {
				all.Locks = append(all.Locks, ObjectLock{kind.Name, r.Text, holder, now.Add(-r.FirstSeen), now.Add(r.Retain)})
			}
		}
	}
	slices.SortStableFunc(all.Locks, func(a, b ObjectLock) int { return a.Since.Compare(b.Since) })
	return all, nil
}
