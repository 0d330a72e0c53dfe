package keyextract

import (
	"fmt"
	"slices"
)

// A Case is one rule for finding the object, such as an order, that an event is about. If
// When matches, Key selects the object's ID.
type Case struct {
	// Limits the rule to matching events. Default: all events. Example: `when: {json: /type,
	// equals: refund}`.
	When *Condition `yaml:"when"`
	// The values that identify the object. If one is missing, the next rule is tried. Required.
	// Example: `key: {json: /order_id}`.
	Key []Selector `yaml:"key"`
	// Continues with the next rule even if this one applies, so that an event can lock several
	// objects. Default: `false`. Example: `continue: true`.
	Continue bool `yaml:"continue"`
}

// ObjectRules extracts object keys, which identify what an event is about, such as an order.
// It uses the first case whose condition matches and whose key is present.
//
// Unlike an event key, an object key may be a constant or come from the path, and the number
// 12 equals the string "12". ObjectRules is immutable and safe for concurrent use.
type ObjectRules struct {
	batch *Rules // nil unless deliveries are batches
	cases []objectCase
}

type objectCase struct {
	when *Match
	key  []*selector
	also bool
}

// A Selection is an object key and the index of the case that produced it.
type Selection struct {
	Case int
	Key  string // visible ASCII; hashed if longer than 256 bytes
}

const maxSelectedKey = 256

// CompileObjectRules validates and compiles cases. If events is not nil and describes a
// batch, conditions and keys are relative to each item. Any error is of type SpecErrors,
// with fields such as "[0].key[1]".
func CompileObjectRules(cases []Case, events *Rules) (*ObjectRules, error) {
	c, r := &compiler{}, &ObjectRules{}
	if events != nil && events.label != "" {
		r.batch = events
		c.batch = true
		c.batchXML = events.eachXML != nil
		if events.inForm != nil {
			c.batchForm = events.inForm.name
		}
	}
	for i, spec := range cases {
		field := fmt.Sprintf("[%d]", i)
		compiled := objectCase{key: c.selectors(field+".key", spec.Key, true), also: spec.Continue}
		if len(spec.Key) == 0 {
			c.errorf(field+".key", "is missing; select the object's ID, for example key: {json: /data/object/id}")
		}
		if spec.When != nil {
			compiled.when = c.condition(field+".when", *spec.When, 0)
		}
		r.cases = append(r.cases, compiled)
	}
	if len(c.errs) > 0 {
		return nil, c.errs
	}
	return r, nil
}

// Select returns up to limit distinct object keys, ordered by item and then by case. It
// skips missing and malformed values, so the only possible error is ErrNoCapacity.
func (r *ObjectRules) Select(doc *Document, limit int) ([]Selection, error) {
	items := []item{{}}
	if r.batch != nil {
		var err *Error
		if items, err = r.batch.items(doc); err != nil && err.Kind == NoCapacity {
			return nil, err
		}
	}
	var found []Selection
	for _, from := range items {
		for i, c := range r.cases {
			key, err := c.read(doc, from)
			if err != nil && err.Kind == NoCapacity {
				return nil, err
			}
			if key == "" {
				continue
			}
			if one := (Selection{i, key}); len(found) < limit && !slices.Contains(found, one) {
				found = append(found, one)
			}
			if !c.also {
				break
			}
		}
	}
	return found, nil
}

// Malformed reports whether Select skips a value because doc is invalid or ambiguous. It does not
// look inside the items of a batch.
func (r *ObjectRules) Malformed(doc *Document) bool {
	if r.batch != nil {
		_, err := r.batch.items(doc)
		return err != nil && err.Kind == Malformed
	}
	return slices.ContainsFunc(r.cases, func(c objectCase) bool {
		_, err := c.read(doc, item{})
		return err != nil && err.Kind == Malformed
	})
}

// read returns the case's key, or "" if the case does not apply.
func (c *objectCase) read(doc *Document, from item) (string, *Error) {
	if c.when != nil {
		if ok, err := c.when.matchesItem(doc, from); !ok {
			return "", err
		}
	}
	values := make([]Value, len(c.key))
	for i, sel := range c.key {
		v, err := sel.readForKey(doc, from)
		if err != nil {
			return "", err
		}
		if v.Kind == Number {
			v.Kind = Text
		}
		if sel.readsCookie() && v.usable() {
			v.Text = digestText([]byte(v.Text))
		}
		values[i] = v
	}
	key := joinKey(values)
	if len(key) > maxSelectedKey {
		key = digestText([]byte(key))
	}
	return key, nil
}

// readsCookie reports whether sel or one of its alternatives reads a cookie. Cookies may be
// credentials, so an object key contains only a hash of such a value.
func (sel *selector) readsCookie() bool {
	return sel.in == inCookie || slices.ContainsFunc(sel.first, (*selector).readsCookie)
}
