package keyextract

import "slices"

// moveTagsToItems makes the tags that point into a batch's first item read from each item instead.
func (r *Rules) moveTagsToItems() {
	first := r.firstItem()
	if first == nil {
		return
	}
	for _, tag := range r.tags {
		tag.selector.moveToItem(first)
	}
}

// firstItem returns the selector of a batch's first item, or nil if deliveries are not batches.
func (r *Rules) firstItem() *selector {
	if r.label == "" {
		return nil
	}
	if r.eachXML != nil {
		return &selector{in: inXML, path: r.eachXML}
	}
	first := &selector{in: inJSON}
	if r.inForm != nil {
		first = &selector{in: inFormJSON, field: r.inForm.field}
	}
	for _, array := range r.each {
		first.path = slices.Concat(first.path, array, []string{"0"})
	}
	return first
}

// moveToItem makes sel, its alternatives and its condition relative to an item, if they point into first.
func (sel *selector) moveToItem(first *selector) {
	n := len(first.path)
	sameDocument := sel.in == first.in && slices.Equal(sel.field, first.field)
	if sameDocument && len(sel.path) > n && slices.Equal(sel.path[:n], first.path) {
		sel.path = sel.path[n:]
		sel.inItem = true
		if sel.in == inFormJSON {
			sel.in = inJSON // the item is already parsed
		}
	}
	for _, one := range sel.first {
		one.moveToItem(first)
	}
	if sel.when != nil {
		sel.when.moveToItem(first)
	}
}

func (m *Match) moveToItem(first *selector) {
	if m.selector != nil {
		m.selector.moveToItem(first)
	}
	for _, each := range m.all {
		each.moveToItem(first)
	}
}

// readTags returns the tags that have a value, as "name=value".
func (r *Rules) readTags(doc *Document, from item) (tags []string) {
	for _, tag := range r.tags {
		if value, err := tag.selector.read(doc, from); err == nil && value.readable() {
			tags = append(tags, tag.name+"="+tagText(value.Text))
		}
	}
	return tags
}
