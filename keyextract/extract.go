package keyextract

import (
	"fmt"
	"slices"
)

// Extract applies the rules to doc. It returns an *Error if a key or the secondary key cannot be
// read. Tags that cannot be read are omitted.
func (r *Rules) Extract(doc *Document) (Values, error) {
	var v Values
	var err *Error
	if r.label != "" {
		err = r.batchKeys(doc, &v)
	} else {
		v.Keys, err = r.keys(doc)
	}
	if err != nil {
		return Values{}, err
	}
	if v.SecondaryKey, err = r.secondaryKeyText(doc); err != nil {
		return Values{}, err
	}
	if v.ItemTags != nil {
		v.Tags = v.ItemTags[0]
	} else {
		v.Tags = r.readTags(doc, item{})
	}
	return v, nil
}

// readable reports whether v is a string, number or boolean.
func (v Value) readable() bool { return v.usable() || v.Kind == Bool }

func (r *Rules) keys(doc *Document) ([]string, *Error) {
	if len(r.key) == 0 {
		return nil, nil
	}
	key, err := keyText(doc, item{}, r.key, nil)
	if err != nil {
		return nil, err
	}
	if key == "" {
		return nil, allAbsentError("key")
	}
	return []string{key}, nil
}

func (r *Rules) secondaryKeyText(doc *Document) (string, *Error) {
	return keyText(doc, item{}, r.secondaryKey, nil)
}

// batchKeys stores the distinct keys of a batch in v. It fails if any item has no key.
func (r *Rules) batchKeys(doc *Document, v *Values) *Error {
	batch, err := r.batch(doc)
	if err != nil {
		return err
	}
	if err := doc.reserve(len(batch.items) * eventCost); err != nil {
		return err
	}
	seen := make(map[string]int, len(batch.items))
	keys, sums := make([]string, 0, len(batch.items)), make([][32]byte, 0, len(batch.items))
	items := make([]int, 0, len(batch.items))
	tagsVary := slices.ContainsFunc(r.tags, func(tag namedSelector) bool { return tag.selector.readsItem() })
	for n := range batch.items {
		key, err := batch.key(n)
		if err != nil {
			return err
		}
		sum := batch.items[n].sum()
		if at, ok := seen[key]; ok {
			v.Conflicting = v.Conflicting || sums[at] != sum
			items = append(items, at)
			continue
		}
		var tags []string
		if tagsVary {
			tags = r.readTags(doc, batch.items[n])
			v.ItemTags = append(v.ItemTags, tags)
		}
		if err := doc.reserve(len(key) + textSize(tags)); err != nil {
			return err
		}
		seen[key] = len(keys)
		items = append(items, len(keys))
		keys, sums = append(keys, key), append(sums, sum)
	}
	v.Keys = keys
	v.Sums = sums
	v.Items = items
	return nil
}

// eventCost estimates the bytes of memory used per event, excluding its key.
const eventCost = 256

// Size estimates the memory used by the keys and the items' tags, in bytes.
func (v *Values) Size() int {
	size := len(v.Keys)*eventCost + textSize(v.Keys)
	for _, tags := range v.ItemTags {
		size += textSize(tags)
	}
	return size
}

func textSize(texts []string) (size int) {
	for _, text := range texts {
		size += len(text)
	}
	return size
}

// keyText reads the selectors in parts and joins their values into a key. It returns "" if
// no value that identifies the event is present. For a batch, shared can avoid repeated
// work: if parts[i] does not depend on the batch item, its value is taken from shared[i].
func keyText(doc *Document, from item, parts []*selector, shared []Value) (string, *Error) {
	var few [4]Value
	values := few[:0]
	identifies := false // whether any value can differ between events
	for i, sel := range parts {
		var v Value
		if shared != nil && !sel.readsItem() {
			v = shared[i]
		} else {
			var err *Error
			if v, err = sel.readForKey(doc, from); err != nil {
				return "", err
			}
		}
		if !identifies {
			identifies = v.usable() && !sel.isFixed()
		}
		values = append(values, v)
	}
	if !identifies {
		return "", nil
	}
	text := joinKey(values)
	if len(text) > MaxKeyText {
		return "", &Error{Kind: Malformed, Location: "key", Detail: fmt.Sprintf("longer than %d bytes", MaxKeyText)}
	}
	return text, nil
}

// readForKey returns a string or number, or the zero Value if an optional value is absent.
func (sel *selector) readForKey(doc *Document, from item) (Value, *Error) {
	v, err := sel.read(doc, from)
	if err != nil {
		return Value{}, err
	}
	if !v.usable() && !(sel.optional && v.Kind == 0) {
		return Value{}, &Error{Kind: Missing, Location: sel.label, Detail: v.describe()}
	}
	return v, nil
}

func allAbsentError(location string) *Error {
	return &Error{Kind: Missing, Location: location, Detail: "all selected values are absent"}
}

// describe explains why v cannot be part of a key.
func (v Value) describe() string {
	switch v.Kind {
	case Bool:
		return "a boolean"
	case container:
		return "an object or array"
	}
	return "absent, null or blank"
}
