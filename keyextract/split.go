package keyextract

import (
	"bytes"
	"errors"
	"slices"

	"oncegate/delivery"
)

// CanSplit returns nil if [Rules.Only] can remove items from a batch, or an error that
// explains why it cannot.
func (r *Rules) CanSplit() error {
	switch {
	case r.label == "":
		return errors.New("deliveries are not batches, because the route has no each setting")
	case r.eachXML != nil:
		return errors.New("an XML batch can only be forwarded whole")
	case len(r.each) > 1:
		return errors.New("the each setting selects from nested arrays, and splitting could leave an inner array empty")
	case slices.ContainsFunc(r.key, (*selector).digestsBody):
		return errors.New("the key includes the body's digest, which changes when the batch is split")
	}
	return nil
}

func (sel *selector) digestsBody() bool {
	if sel.in == isDigest && !sel.inItem {
		return true
	}
	return slices.ContainsFunc(sel.first, (*selector).digestsBody)
}

// A Portion is the result of filtering a batch.
type Portion struct {
	Cut  bool     // whether any item was removed
	Body []byte   // the new body, or nil if no item was removed
	Keys []string // the key of each remaining item, in order
}

// Only filters a batch to the items with the given keys, and removes identical duplicates.
// The new body is uncompressed. The remaining items and the text around the array, including
// any item count, are copied byte for byte. If the batch is in a URL-encoded form field,
// that field is encoded again.
//
// Only returns the error from [Rules.CanSplit], or an *Error if the batch cannot be parsed.
func (r *Rules) Only(doc *Document, keys []string) (left Portion, err error) {
	if err := r.CanSplit(); err != nil {
		return Portion{}, err
	}
	b, failed := r.batch(doc)
	if failed != nil {
		return Portion{}, failed
	}
	wanted := make(map[string]bool, len(keys))
	for _, key := range keys {
		wanted[key] = true
	}
	var kept []delivery.Node
	seen := make(map[string]bool)
	for n, it := range b.items {
		key, failed := b.key(n)
		if failed != nil {
			return Portion{}, failed
		}
		if !wanted[key] {
			continue
		}
		sum := it.sum()
		if id := key + " " + string(sum[:]); !seen[id] {
			seen[id] = true
			kept = append(kept, it.node)
			left.Keys = append(left.Keys, key)
		}
	}
	if len(kept) == len(b.items) {
		return left, nil
	}
	left.Cut = true
	if left.Body, failed = r.withItems(doc, kept); failed != nil {
		return Portion{}, failed
	}
	if r.inForm != nil {
		left.Body, failed = doc.withField(r.inForm.field, left.Body)
		if failed != nil {
			return Portion{}, failed
		}
	}
	return left, nil
}

// withItems returns a copy of the batch's JSON document whose array has only the given items.
func (r *Rules) withItems(doc *Document, items []delivery.Node) ([]byte, *Error) {
	root, failed := r.batchTree(doc)
	if failed != nil {
		return nil, failed
	}
	array, err := root.Find(r.each[0])
	if err != nil || array.Kind() != '[' {
		return nil, malformed("a single event cannot be split")
	}
	before, after := array.Around()
	text := append(bytes.Clone(before), '[')
	for i, item := range items {
		if i > 0 {
			text = append(text, ',')
		}
		text = append(text, item.Raw()...)
	}
	text = append(text, ']')
	return append(text, after...), nil
}
