// Package order extracts ordering information from a delivery: the objects to lock, the
// delay, and the event's version or timestamp. Package lock enforces the order. See
// docs/guides/ordering.md.
package order

import (
	"slices"
	"time"

	"oncegate/keyextract"
	"oncegate/lock"
)

// A Kind is a kind of object, such as "order". All routes and pages that lock this kind
// share its settings.
type Kind struct {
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
	Kind *Kind
	Key  string // visible ASCII, at most 256 bytes
}

// MaxObjects is the maximum number of objects that one delivery can lock.
const MaxObjects = 16

// Rules are the compiled settings of a route or a page. They don't change and may be
// used concurrently.
type Rules struct {
	// Lock selects the objects to lock, and may be nil. Kinds[i] is the object kind of its
	// rule i.
	Lock  *keyextract.ObjectRules
	Kinds []*Kind
	// Delay selects the delay rules that apply, and may be nil. Delays[i] is the delay of
	// its rule i.
	Delay  *keyextract.ObjectRules
	Delays []time.Duration
	// Named extracts the event's type and its version or timestamp. It is nil if neither is
	// needed.
	Named *keyextract.Rules
	// Newest is nil unless newest_by is set.
	Newest *Comparison
	// Latest is true for run: latest. FullState is true if each body contains its object's
	// complete state, so that it can replace earlier notifications.
	Latest, FullState bool
}

// The names under which Rules.Named extracts an event's type and its version or timestamp.
const (
	NameType  = "type"
	NameStamp = "value"
)

// Values contains the ordering information of one delivery.
type Values struct {
	// Objects lists the distinct objects in rule order. Features that need a single object
	// use the first.
	Objects []Object
	// TooMany is true if Objects was truncated to MaxObjects.
	TooMany bool
	// Delay is measured from the event's arrival. A batch uses the longest delay of its
	// events.
	Delay time.Duration
	// Type is the event type. It is empty if it is missing or not needed.
	Type string
	// To find out whether this event is outdated, its Stamp is compared with those of other
	// events that have the same Objects[0] and the same Series. By default there is one
	// Series per event type. An empty Series disables the comparison. Stamp is the event's
	// version or timestamp, or nil if that cannot be parsed.
	Series string
	Stamp  *lock.Stamp
}

// Read extracts the ordering information from doc. It returns nil if r is nil. Missing and
// malformed values are skipped, so the only possible error is [keyextract.ErrNoCapacity].
func (r *Rules) Read(doc *keyextract.Document) (*Values, error) {
	if r == nil {
		return nil, nil
	}
	v := &Values{}
	if err := r.readObjects(doc, v); err != nil {
		return nil, err
	}
	if r.Delay != nil {
		found, err := r.Delay.Select(doc, len(r.Delays))
		if err != nil {
			return nil, err
		}
		for _, s := range found {
			v.Delay = max(v.Delay, r.Delays[s.Case])
		}
	}
	if r.Named != nil {
		read, err := r.Named.Extract(doc)
		if err != nil {
			return nil, err
		}
		v.Type = read.Named[NameType].Text
		if len(v.Objects) > 0 && r.Newest.Compares(v.Objects[0].Kind) {
			v.Series, v.Stamp = r.Newest.series(v.Type), parseStamp(read.Named[NameStamp].Text, r.Newest.Zone)
		}
	}
	return v, nil
}

func (r *Rules) readObjects(doc *keyextract.Document, v *Values) error {
	if r.Lock == nil {
		return nil
	}
	found, err := r.Lock.Select(doc, MaxObjects*len(r.Kinds)+1) // several rules may select the same object
	for _, s := range found {
		switch o := (Object{r.Kinds[s.Case], s.Key}); {
		case slices.Contains(v.Objects, o):
		case len(v.Objects) == MaxObjects:
			v.TooMany = true
		default:
			v.Objects = append(v.Objects, o)
		}
	}
	return err
}

// Locks returns an object lock for each of the objects.
func (v *Values) Locks() []lock.ObjectLock {
	locks := make([]lock.ObjectLock, len(v.Objects))
	for i, o := range v.Objects {
		locks[i] = lock.ObjectLock{Kind: o.Kind.Name, Object: o.Key, Wait: o.Kind.Wait, Required: o.Kind.Reject}
	}
	return locks
}
