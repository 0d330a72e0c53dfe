// Package order reads from a delivery what its route's settings about order make of it:
// which objects it is about, how long it is held back, and how new it is. It asks no
// store; package lock acts on what is read here. See docs/guides/ordering.md.
package order

import (
	"slices"
	"time"

	"oncegate/keyextract"
	"oncegate/lock"
)

// A Kind is a kind of object, such as orders, with the settings that all routes and
// pages share which name it.
type Kind struct {
	Name string
	// Wait bounds the wait for a turn.
	Wait time.Duration
	// Refuse says that a delivery is refused after that, and not forwarded.
	Refuse bool
}

// An Object is one thing that several events are about.
type Object struct {
	Kind *Kind
	Key  string // visible ASCII, at most 256 bytes
}

// MaxObjects bounds the objects of one delivery.
const MaxObjects = 16

// Rules are the compiled settings of a route or a page. They don't change and may be
// used concurrently.
type Rules struct {
	// Turn names objects, and Kinds has the kind of each of its cases. Nil: none.
	Turn  *keyextract.Selector
	Kinds []*Kind
	// Delay chooses among Delays in the same way.
	Delay  *keyextract.Selector
	Delays []time.Duration
	// Named reads NameType and NameStamp. Nil: neither is needed.
	Named *keyextract.Rules
	// Newest is newest_by. Nil: events are not compared.
	Newest *Comparison
	// Latest is run: latest. State says that a body holds its object's whole state, so
	// that it stands for earlier ones that differ from it.
	Latest, State bool
}

// The values that Rules.Named reads.
const (
	NameType  = "type"
	NameStamp = "value"
)

// Values are what was read of one delivery.
type Values struct {
	// Objects are the different objects, in the order of the rules. Where only one can
	// count, it is the first.
	Objects []Object
	// TooMany says that there are more than these MaxObjects.
	TooMany bool
	// Delay counts from the event's arrival. Of a batch it is the longest.
	Delay time.Duration
	// Type is the event's type; empty where it has none, or none is needed.
	Type string
	// Series names the events of the first object that this one is compared with; empty:
	// none. Stamp is how new it is; nil where that can't be read.
	Series string
	Stamp  *lock.Stamp
}

// Read reads a delivery; nil Rules give nil. What is missing or malformed is left out:
// the only error is keyextract.ErrNoRoom.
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
	if r.Turn == nil {
		return nil
	}
	found, err := r.Turn.Select(doc, MaxObjects*len(r.Kinds)+1) // several cases may name one object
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

// Turns returns a turn for each of the objects.
func (v *Values) Turns() []lock.Turn {
	turns := make([]lock.Turn, len(v.Objects))
	for i, o := range v.Objects {
		turns[i] = lock.Turn{Kind: o.Kind.Name, Object: o.Key, Wait: o.Kind.Wait, Refuse: o.Kind.Refuse}
	}
	return turns
}
