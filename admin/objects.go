package admin

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"oncegate/lock"
)

// An Object is one whose events wait in the inbox under order: arrival.
type Object struct {
	Name   string  `json:"name"`            // as kind:key
	Events int     `json:"events"`          // how many are listed for it; some may be done by now
	First  []Claim `json:"first,omitempty"` // the earliest that are not done, in the order in which they run
}

const (
	mostObjects = 20
	// How many events are read of each of many objects, and of one that is named.
	headOfEach, headOfOne = 3, 64
)

// Objects returns the object with a name or, without one, those for which most events wait;
// in a long backlog by a sample. Its error is the store's.
func (svc *Service) Objects(ctx context.Context, name string) (_ []Object, err error) {
	names, head, all := []string{name}, headOfOne, []Object{}
	if name == "" {
		if names, err = svc.busiestObjects(ctx); err != nil {
			return nil, err
		}
		head = headOfEach
	}
	for _, name := range names {
		keys, err := lock.Queued(ctx, svc.Store, svc.Namespace, name)
		if err != nil {
			return nil, err
		}
		var refs []Ref
		for _, k := range keys[:min(len(keys), head)] {
			refs = append(refs, Ref{Scope: k.Scope, Digest: k.Digest})
		}
		claims, err := svc.Claims(ctx, refs)
		if err != nil {
			return nil, err
		}
		claims = slices.DeleteFunc(claims, func(c Claim) bool { return !c.InInbox })
		if len(claims) > 0 || len(keys) > head {
			all = append(all, Object{name, len(keys), claims})
		}
	}
	return all, nil
}

func (svc *Service) busiestObjects(ctx context.Context) ([]string, error) {
	records, err := svc.Catalog.List(ctx, lock.Filter{Namespace: svc.Namespace, State: lock.StateAccepted}, lock.Cursor{}, listPage)
	events := map[string]int{}
	for i := range records {
		events[records[i].Group]++
	}
	delete(events, "")
	names := slices.SortedFunc(maps.Keys(events), func(a, b string) int { return cmp.Or(events[b]-events[a], cmp.Compare(a, b)) })
	return names[:min(len(names), mostObjects)], err
}
