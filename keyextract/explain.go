package keyextract

// An Explanation shows where a delivery's key comes from, or why it has none.
type Explanation struct {
	// Found has one Finding per selector, in rule order. For a batch, the key's selectors
	// and the items' tags are repeated for each inspected item.
	Found []Finding
	// Items is the size of the batch. It is 0 if the delivery is not a batch or cannot be
	// parsed.
	Items int
	// Keys has the key of each inspected item, or "" for an item without one.
	Keys []string
}

// A Finding is the result of one selector.
type Finding struct {
	// Of names the setting that contains the selector: "key", "secondary_key" or "tag NAME".
	Of string
	// Item is the 1-based number of the batch item, or 0 for the whole delivery.
	Item int
	// Location identifies the selector, such as "json /id". For a "first" selector, it is
	// the alternative that was used, or a list of all alternatives if none had a usable
	// value.
	Location string
	// Value is the selected value. Its Kind is 0 if it is absent, null or blank. An object
	// or array has no Text.
	Value Value
	// Err is set if the value could not be read.
	Err *Error
}

// Usable reports whether the value can be part of a key.
func (f *Finding) Usable() bool { return f.Err == nil && f.Value.usable() }

// Describe explains why the value is not usable.
func (f *Finding) Describe() string {
	if f.Err != nil {
		return f.Err.sentinel().Error() + ": " + f.Err.Detail
	}
	return f.Value.describe()
}

// Explain reports the result of each selector. It inspects at most limit items of a batch.
// Values selected with "as: sha256" appear only as hashes.
func (r *Rules) Explain(doc *Document, limit int) Explanation {
	var e Explanation
	if r.label == "" {
		for _, sel := range r.key {
			e.Found = append(e.Found, sel.explain("key", doc, item{}))
		}
	} else {
		r.explainItems(&e, doc, limit)
	}
	for _, sel := range r.secondaryKey {
		e.Found = append(e.Found, sel.explain("secondary_key", doc, item{}))
	}
	for _, tag := range r.tags {
		if !tag.selector.readsItem() {
			e.Found = append(e.Found, tag.selector.explain("tag "+tag.name, doc, item{}))
		}
	}
	return e
}

func (r *Rules) explainItems(e *Explanation, doc *Document, limit int) {
	items, err := r.items(doc)
	if err != nil {
		e.Found = append(e.Found, Finding{Of: "key", Location: r.label, Err: err})
		return
	}
	e.Items = len(items)
	for i, from := range items[:min(limit, len(items))] {
		for _, f := range r.explainItem(doc, from) {
			f.Item = i + 1
			e.Found = append(e.Found, f)
		}
		key, err := keyText(doc, from, r.key, nil)
		if err != nil {
			key = ""
		}
		e.Keys = append(e.Keys, key)
	}
}

func (r *Rules) explainItem(doc *Document, from item) (found []Finding) {
	for _, sel := range r.key {
		found = append(found, sel.explain("key", doc, from))
	}
	for _, tag := range r.tags {
		if tag.selector.readsItem() {
			found = append(found, tag.selector.explain("tag "+tag.name, doc, from))
		}
	}
	return found
}

func (sel *selector) explain(of string, doc *Document, from item) Finding {
	v, err := sel.read(doc, from)
	f := Finding{Of: of, Location: sel.label, Value: v, Err: err}
	if sel.in == isFirst {
		f.Location = ""
		for _, one := range sel.first {
			tried := one.explain(of, doc, from)
			if tried.Err != nil || tried.Value.usable() {
				f.Location = tried.Location
				break
			}
			if f.Location != "" {
				f.Location += " or "
			}
			f.Location += tried.Location
		}
	}
	return f
}
