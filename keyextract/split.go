package keyextract

import (
	"bytes"
	"errors"
	"slices"

	"github.com/go-json-experiment/json/jsontext"
)

// CanSplit says why a batch can't be cut down to some of its items by [Rules.Only];
// nil: it can.
func (r *Rules) CanSplit() error {
	switch {
	case r.label == "":
		return errors.New("deliveries are no batches: there is no each")
	case r.eachXML != nil:
		return errors.New("the batch is XML, of which only the whole is forwarded")
	case len(r.each) > 1:
		return errors.New("each goes through several arrays, and what stands around an inner one could be left without items")
	case slices.ContainsFunc(r.key, (*part).digestsBody):
		return errors.New("the body's digest is part of the key, so every batch that is cut anew is all new events")
	}
	return nil
}

func (p *part) digestsBody() bool {
	return p.in == isDigest && !p.inItem || slices.ContainsFunc(p.first, (*part).digestsBody)
}

// A Portion is what is left of a batch.
type Portion struct {
	Cut  bool     // something was cut away
	Body []byte   // nil where nothing was
	Keys []string // of each item that is left, in their order
}

// Only cuts a batch down to the items that have one of the
// keys, those that are alike once: the text of the items and of all that stands around them is
// the delivery's own, byte by byte, without its content coding. Where the batch
// stands in a field of an urlencoded form, the field is encoded anew. Counts and the
// like that the sender wrote around the items stay what they were.
//
// Where a batch can't be split, or can't be read, there is an error, as of Extract.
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
	var kept []int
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
		if stated := key + " " + string(sum[:]); !seen[stated] {
			seen[stated] = true
			kept, left.Keys = append(kept, it.at), append(left.Keys, key)
		}
	}
	if len(kept) == len(b.items) {
		return left, nil
	}
	tree, array := b.items[0].tree, b.items[0].at-1 // a container stands directly before what it contains
	begin, end := tree.extent(array)
	src := tree.src
	body := append(make([]byte, 0, len(src)), src[:begin+1]...)
	for i, at := range kept {
		if i > 0 {
			body = append(body, ',')
		}
		from, to := tree.extent(at)
		body = append(body, src[from:to]...)
	}
	left.Cut, left.Body = true, append(body, src[end-1:]...)
	if r.inForm != nil {
		left.Body, failed = doc.withField(r.inForm.field, left.Body)
		if failed != nil {
			return Portion{}, failed
		}
	}
	return left, nil
}

// extent returns where in the source the value at i begins and ends.
func (t *jsonTree) extent(i int) (begin, end int) {
	begin = int(t.tape[i].start)
	if c := t.first(i); c != '{' && c != '[' {
		return begin, begin + int(t.tape[i].span)
	}
	dec := jsontext.NewDecoder(bytes.NewBuffer(t.src[begin:]),
		jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	// The text was read once before, and is JSON.
	_ = dec.SkipValue()
	return begin, begin + int(dec.InputOffset())
}
