package keyextract

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash"

	"oncegate/delivery"
)

// maxItems is the maximum number of items in a batch.
const maxItems = 10_000

// wildcard, in Spec.Each, matches every item of an array.
const wildcard = "*"

// items returns the items of a batch.
func (r *Rules) items(doc *Document) ([]item, *Error) {
	if r.eachXML != nil {
		elements, err := doc.xmlBody()
		if err != nil {
			return nil, err.at(r.label)
		}
		found, err := itemsXML(elements, r.eachXML)
		if err != nil {
			return nil, err.at(r.label)
		}
		items := make([]item, len(found))
		for i, at := range found {
			items[i] = item{elements: elements, at: at}
		}
		return items, nil
	}
	tree, err := r.batchTree(doc)
	if err != nil {
		return nil, err.at(r.label)
	}
	if r.single && tree.Kind() == '{' {
		return []item{{node: tree}}, nil
	}
	found, err := itemsJSON(tree, r.each)
	if err != nil {
		return nil, err.at(r.label)
	}
	items := make([]item, len(found))
	for i, node := range found {
		items[i] = item{node: node}
	}
	return items, nil
}

// batchTree parses the JSON document that contains the batch.
func (r *Rules) batchTree(doc *Document) (delivery.Node, *Error) {
	if r.inForm == nil {
		return doc.jsonBody()
	}
	tree, err := doc.formJSON(r.inForm.name, r.inForm.field)
	if err == nil && tree.Kind() == 0 {
		err = &Error{Kind: Missing, Detail: "the field is absent or blank, or the body is not a form"}
	}
	return tree, err
}

// itemsXML returns the indexes of all elements at path. Only the last element of the path
// may repeat.
func itemsXML(elements []element, path []string) ([]int, *Error) {
	last := len(path) - 1
	parent, err := findXML(elements, -1, path[:last])
	if err != nil {
		return nil, err
	}
	var found []int
	for i := range elements {
		if parent == notFound || elements[i].parent != parent || elements[i].name != path[last] {
			continue
		}
		if len(found) == maxItems {
			return nil, malformed("the batch has more than %d items", maxItems)
		}
		found = append(found, i)
	}
	if len(found) == 0 {
		return nil, &Error{Kind: Missing, Detail: "no such element"}
	}
	return found, nil
}

// itemsJSON returns a batch's items. The parameter each is the JSON pointer to the batch's
// array, split at its wildcards by cutAtWildcards.
func itemsJSON(root delivery.Node, each [][]string) ([]delivery.Node, *Error) {
	items := []delivery.Node{root}
	for _, pointer := range each {
		var found []delivery.Node
		for _, from := range items {
			array, err := from.Find(pointer)
			if err != nil {
				return nil, parseError(err)
			}
			earlier := len(found)
			for item := range array.Items() {
				if len(found) == maxItems {
					return nil, malformed("the batch has more than %d items", maxItems)
				}
				found = append(found, item)
			}
			if len(found) == earlier {
				return nil, &Error{Kind: Missing, Detail: "expected a non-empty array"}
			}
		}
		items = found
	}
	return items, nil
}

// cutAtWildcards splits pointer at each wildcard. For example, /entry/*/changes becomes
// [[entry] [changes]].
func cutAtWildcards(pointer []string) [][]string {
	each := [][]string{nil}
	for _, name := range pointer {
		if name == wildcard {
			each = append(each, nil)
			continue
		}
		last := len(each) - 1
		each[last] = append(each[last], name)
	}
	return each
}

// A batch is a delivery's items, whose keys are read one by one.
type batch struct {
	rules  *Rules
	doc    *Document
	items  []item
	shared []Value // key values that are the same for every item
}

func (r *Rules) batch(doc *Document) (*batch, *Error) {
	items, err := r.items(doc)
	if err != nil {
		return nil, err
	}
	b := &batch{rules: r, doc: doc, items: items, shared: make([]Value, len(r.key))}
	for i, sel := range r.key {
		if sel.readsItem() {
			continue
		}
		if b.shared[i], err = sel.readForKey(doc, item{}); err != nil {
			return nil, err
		}
	}
	return b, nil
}

// key returns the key of the item at index n. Error messages number items from 1.
func (b *batch) key(n int) (string, *Error) {
	key, err := keyText(b.doc, b.items[n], b.rules.key, b.shared)
	if err == nil && key == "" {
		err = allAbsentError("key")
	}
	if err != nil {
		of := *err
		of.Detail = fmt.Sprintf("item %d: %s", n+1, err.Detail)
		return "", &of
	}
	return key, nil
}

// sum hashes the item's values and structure. It ignores whitespace between JSON tokens, and
// XML attributes.
func (it item) sum() (sum [32]byte) {
	h := sha256.New()
	if it.node.Kind() != 0 {
		it.node.Hash(h)
	} else {
		writeXML(h, it.elements, it.at)
	}
	h.Sum(sum[:0])
	return sum
}

// writeXML hashes elements[at] and its descendants.
func writeXML(h hash.Hash, elements []element, at int) {
	for i := at; i < len(elements); i++ {
		if i > at && elements[i].parent < at {
			break // not a descendant
		}
		e := &elements[i]
		for _, n := range []int{max(e.parent-at, -1), len(e.name), len(e.text)} {
			var size [8]byte
			binary.BigEndian.PutUint64(size[:], uint64(int64(n)))
			h.Write(size[:])
		}
		h.Write([]byte(e.name))
		h.Write([]byte(e.text))
	}
}
