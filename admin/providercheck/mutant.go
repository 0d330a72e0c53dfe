package providercheck

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"strings"

	"oncegate/config"
	"oncegate/delivery"
	"oncegate/keyextract"
)

// A Mutant is a correctly signed delivery that was then modified and not signed again, as an
// attacker without the secret could do.
type Mutant struct {
	*delivery.Delivery
	// Field and Edit describe the change, such as "json /id" and "dropped".
	Field, Edit string
	// Signed is true if signed data was changed, so the mutant must be rejected.
	Signed bool
	// Rekeys is true if the change may legitimately produce a different event key, because
	// the preset declares that the signature does not cover the key. If it is false, the
	// modified delivery must be rejected or keep its event key.
	Rekeys bool
}

func (m Mutant) String() string { return m.Field + " " + m.Edit }

// Mutants yields modified copies of the signed delivery d. In each copy, one field or header
// is altered, removed or duplicated, or the body is encoded differently.
func (t *Trial) Mutants(ctx context.Context, d *delivery.Delivery) iter.Seq[Mutant] {
	return func(yield func(Mutant) bool) {
		signed := t.coverage(ctx, d)
		for _, f := range fieldsOf(d) {
			for _, m := range t.ofField(d, f, signed) {
				if !yield(m) {
					return
				}
			}
		}
		for _, m := range encodings(d) {
			m.Signed = signed.body() && !bytes.Equal(m.Body, d.Body)
			m.Rekeys = t.rekeys(keyextract.Selector{Digest: "body"})
			if !yield(m) {
				return
			}
		}
	}
}

func (t *Trial) ofField(d *delivery.Delivery, f deliveryField, signed coverage) (all []Mutant) {
	rekeys := t.rekeys(f.Selector)
	for _, edit := range []fieldEdit{altered, dropped, doubledLast, doubledFirst} {
		if edited := f.Edited(edit); edited != nil {
			all = append(all, Mutant{edited, fieldName(f.Selector), string(edit), signed.breaks(f, edit), rekeys})
		}
	}
	if name := f.Selector.Header; strings.Contains(name, "-") {
		twin := clone(d)
		twin.Header.Set(strings.ReplaceAll(name, "-", "_"), otherText(f.Value))
		all = append(all, Mutant{twin, fieldName(f.Selector), "duplicated under another name that PHP treats as the same field", signed.breaks(f, doubledLast), false})
	}
	return all
}

// rekeys reports whether changing the field at may legitimately turn a delivery into a new
// event. This is the case if the field helps to identify the event and the preset declares
// that the event key is not signed.
func (t *Trial) rekeys(at keyextract.Selector) bool {
	if t.Route.KeySigned {
		return false
	}
	byBody := t.Route.OnMismatch == config.MismatchRun && at.Header+at.Query == ""
	return byBody || reads(t.Route.Preset.Key, at)
}

// reads reports whether the event key that the selectors in key extract depends on the field
// at. JSON and XML paths are compared by suffix, because in a batch the key's /id refers to
// a field such as /items/0/id.
func reads(key []keyextract.Selector, at keyextract.Selector) bool {
	return slices.ContainsFunc(key, func(s keyextract.Selector) bool {
		switch {
		case s.When != nil && reads(selectorsOf(*s.When), at):
			return true
		case len(s.First) > 0:
			return reads(s.First, at)
		case s.Digest != "":
			return at.Header+at.Query == ""
		case s.Form != "":
			return s.Form == at.Form || at.Header == "Content-Type" || at.Digest != ""
		case s.JSON+s.XML != "":
			return strings.HasSuffix(at.JSON+at.XML, s.JSON+s.XML) || at.Digest != ""
		}
		return s.Header+s.Query != "" && http.CanonicalHeaderKey(s.Header) == at.Header && s.Query == at.Query
	})
}

// selectorsOf returns the fields that a condition reads.
func selectorsOf(c keyextract.Condition) []keyextract.Selector {
	selectors := []keyextract.Selector{{JSON: c.JSON, Header: c.Header, Query: c.Query, Form: c.Form, XML: c.XML}}
	for _, inner := range c.All {
		selectors = append(selectors, selectorsOf(inner)...)
	}
	return selectors
}

// encodings returns copies of d with different body encodings and content headers.
func encodings(d *delivery.Delivery) (all []Mutant) {
	add := func(edit, body string, header ...string) {
		c := withBody(d, body)
		if header != nil {
			c.Header.Set(header[0], header[1])
		}
		all = append(all, Mutant{Delivery: c, Field: "body", Edit: edit})
	}
	body := string(d.Body)
	add("with a byte order mark", "\ufeff"+body)
	add("with a leading space", " "+body)
	add("with a trailing newline", body+"\r\n")
	add("twice", body+body)
	add("cut off", body[:len(body)/2])
	add("in UTF-16", strings.Join(strings.Split(body, ""), "\x00")+"\x00")
	add("with JSON escapes", strings.ReplaceAll(body, "i", `\u0069`))
	add("with percent escapes", strings.ReplaceAll(body, "i", "%69"))
	add("compressed", compressed(d.Body), "Content-Encoding", "gzip")
	for _, coding := range []string{"gzip", "br", "identity"} {
		add("declared as "+coding, body, "Content-Encoding", coding)
	}
	for _, kind := range []string{"application/json; charset=utf-16", "application/x-www-form-urlencoded", "multipart/form-data; boundary=x", "text/xml"} {
		add("declared as "+kind, body, "Content-Type", kind)
	}
	return all
}

func compressed(body []byte) string {
	var b strings.Builder
	w := gzip.NewWriter(&b)
	_, _ = w.Write(body) // writing to a Builder cannot fail
	_ = w.Close()
	return b.String()
}

// checkMutants checks that no modified copy of a sample is wrongly accepted.
func (c *checker) checkMutants(ctx context.Context, s Sample, d *delivery.Delivery) {
	if c.Route.Verifier == nil {
		return
	}
	key, keyErr := c.key(d)
	var forged, rekeyed, admitted, unsigned []string
	all, rejected := 0, 0
	for m := range c.Mutants(ctx, d) {
		all++
		if !c.verifies(ctx, m.Delivery) {
			rejected++
			continue
		}
		got, err := c.key(m.Delivery)
		unclaimed := errors.Is(err, keyextract.ErrMissing) && c.Route.OnMissingKey == config.FallbackForward
		switch {
		case m.Signed:
			forged = append(forged, m.String())
		case c.handshake(m.Delivery) != "" && c.handshake(d) == "":
			rekeyed = append(rekeyed, m.String())
		case keyErr != nil, err != nil && !unclaimed:
			rejected++
		case got != key && m.Rekeys:
			admitted = append(admitted, m.Field)
		case got != key:
			rekeyed = append(rekeyed, m.String())
		case m.Edit == string(altered) && !bytes.Equal(m.Body, d.Body):
			unsigned = append(unsigned, m.Field)
		}
	}
	c.list(Error, s.Name, "is accepted although signed data was changed", forged)
	c.list(Error, "key_signed", "a changed "+s.Name+" is accepted with a different key or without one", rekeyed)
	if forged == nil && rekeyed == nil {
		c.add(OK, s.Name, "tested %d modifications: %d were rejected, and the others changed no signed data", all, rejected)
	}
	if s.Name == "sample" {
		c.list(Warning, "verify", "anyone who has a delivery can change these unsigned fields", unsigned)
		if !c.Route.HasSecondaryKey {
			c.list(Warning, "key", "anyone who has a delivery can turn it into a new event (secondary_key may help) by changing", admitted)
		}
	}
}

// list adds a finding that consists of text followed by up to four of the items. It does
// nothing if items is empty.
func (c *checker) list(level Level, field, text string, items []string) {
	const limit = 4
	items = slices.Compact(items)
	if len(items) > limit {
		items = append(items[:limit], fmt.Sprintf("and %d more", len(items)-limit))
	}
	if len(items) > 0 {
		c.add(level, field, "%s: %s", text, strings.Join(items, "; "))
	}
}
