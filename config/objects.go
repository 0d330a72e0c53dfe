package config

import (
	"regexp"
	"slices"
	"time"

	"oncegate/keyextract"
	"oncegate/lock/object"
	"oncegate/transport/routing"
)

// An ObjectKind is a kind of object, such as "order". All routes and pages that lock this kind
// share its settings.
type ObjectKind struct {
	Name string
	// Wait is the longest time to wait for an object lock.
	Wait time.Duration
	// Reject is true if a delivery is rejected instead of forwarded when Wait expires.
	Reject bool
	// Explicit is true if the user set on_timeout. Otherwise each route chooses Reject
	// according to whether a rejected delivery would be retried.
	Explicit bool
}

// An Object is something that several events can concern, such as one order.
type Object struct {
	Kind *ObjectKind
	Key  string // visible ASCII, at most 256 bytes
}

// maxObjects is the maximum number of objects that one delivery can lock.
const maxObjects = 16

// An Ordering contains the compiled lock rules of a route or a page. It does not change and
// may be used concurrently.
type Ordering struct {
	// Lock selects the objects to lock. Kinds[i] is the object kind of its rule i. With
	// run: turns, both may be nil.
	Lock  *keyextract.ObjectRules
	Kinds []*ObjectKind
	// FromPreset is true if a route with run: turns has no rules of its own, but has a preset.
	FromPreset bool
}

// An ObjectSet contains the objects that one delivery concerns.
type ObjectSet struct {
	// Objects lists the distinct objects in rule order. Features that need a single object
	// use the first.
	Objects []Object
	// TooMany is true if Objects was truncated to maxObjects.
	TooMany bool
}

// Read extracts the objects from doc. It returns nil if ord is nil. Missing and
// malformed values are skipped, so the only possible error is [keyextract.ErrNoCapacity].
func (ord *Ordering) Read(doc *keyextract.Document) (*ObjectSet, error) {
	if ord == nil {
		return nil, nil
	}
	set := &ObjectSet{}
	if ord.Lock == nil {
		return set, nil
	}
	found, err := ord.Lock.Select(doc, maxObjects*len(ord.Kinds)+1) // several rules may select the same object
	if err != nil {
		return nil, err
	}
	for _, s := range found {
		switch o := (Object{ord.Kinds[s.Case], s.Key}); {
		case slices.Contains(set.Objects, o):
		case len(set.Objects) == maxObjects:
			set.TooMany = true
		default:
			set.Objects = append(set.Objects, o)
		}
	}
	return set, nil
}

// Locks returns an object lock for each of the objects.
func (s *ObjectSet) Locks() []object.Lock {
	locks := make([]object.Lock, len(s.Objects))
	for i, o := range s.Objects {
		locks[i] = object.Lock{Kind: o.Kind.Name, Object: o.Key, Wait: o.Kind.Wait, Required: o.Kind.Reject}
	}
	return locks
}

// A Page is a page of the app that takes an object lock, so that it does not run at the same
// time as webhooks for the same object. Its requests are otherwise passed through.
type Page struct {
	Name string
	// One of Path and PathMatches is set. Pattern has the same Path, and the conditions on the query.
	Path        string
	Pattern     routing.Pattern
	PathMatches *regexp.Regexp
	Methods     []string
	Ordering    *Ordering
	// ReadsBody is true if a lock rule needs the request's body.
	ReadsBody bool
}
