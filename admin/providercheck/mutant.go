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
	"oncegate/keyextract/fields"
)

// A Mutant is a genuine delivery that somebody without the secret has changed.
type Mutant struct {
	*delivery.Delivery
	// Field says what was changed, and Edit how: "json /id", "dropped".
	Field, Edit string
	// Signed: something that is signed was changed, so it must be refused.
	Signed bool
	// Rekeys: the preset admits that its key is not signed, and something was changed
	// that the key is read from. Any other mutant must be refused or be the same event.
	Rekeys bool
}

func (m Mutant) String() string { return m.Field + " " + m.Edit }

// Mutants yields a genuine delivery with each field and header altered, dropped and
// doubled, and with its body in other encodings.
func (t *Trial) Mutants(ctx context.Context, d *delivery.Delivery) iter.Seq[Mutant] {
	return func(yield func(Mutant) bool) {
		signed := t.coverage(ctx, d)
		for _, f := range fields.Of(d) {
			for _, m := range t.ofField(d, f, signed) {
				if !yield(m) {
					return
				}
			}
		}
		for _, m := range encodings(d) {
			m.Signed = signed.body() && !bytes.Equal(m.Body, d.Body)
			m.Rekeys = t.rekeys(keyextract.Part{Digest: "body"})
			if !yield(m) {
				return
			}
		}
	}
}

func (t *Trial) ofField(d *delivery.Delivery, f fields.Field, signed coverage) (all []Mutant) {
	rekeys := t.rekeys(f.Part)
	for _, edit := range []fields.Edit{fields.Altered, fields.Dropped, fields.DoubledLast, fields.DoubledHead} {
		if edited := f.Edited(edit); edited != nil {
			all = append(all, Mutant{edited, fields.Name(f.Part), string(edit), signed.breaks(f, edit), rekeys})
		}
	}
	if name := f.Part.Header; strings.Contains(name, "-") {
		twin := fields.Clone(d)
		twin.Header.Set(strings.ReplaceAll(name, "-", "_"), fields.Other(f.Value))
		all = append(all, Mutant{twin, fields.Name(f.Part), "doubled, under a name that is the same to PHP", signed.breaks(f, fields.DoubledLast), false})
	}
	return all
}

// rekeys reports whether the preset admits that a change at a place makes another event.
func (t *Trial) rekeys(at keyextract.Part) bool {
	byBody := t.Route.OnMismatch == config.MismatchRun && at.Header+at.Query == ""
	return !t.Route.KeySigned && (byBody || reads(t.Route.Preset.Key, at))
}

// reads reports whether one of a key's parts depends on what stands at a place. A
// pointer into an item of a batch is the end of the place's.
func reads(key []keyextract.Part, at keyextract.Part) bool {
	return slices.ContainsFunc(key, func(p keyextract.Part) bool {
		switch {
		case p.When != nil && reads(placesOf(*p.When), at):
			return true
		case len(p.First) > 0:
			return reads(p.First, at)
		case p.Digest != "":
			return at.Header+at.Query == ""
		case p.Form != "":
			return p.Form == at.Form || at.Header == "Content-Type" || at.Digest != ""
		case p.JSON+p.XML != "":
			return strings.HasSuffix(at.JSON+at.XML, p.JSON+p.XML) || at.Digest != ""
		}
		return p.Header+p.Query != "" && http.CanonicalHeaderKey(p.Header) == at.Header && p.Query == at.Query
	})
}

// placesOf returns what a condition looks at.
func placesOf(c keyextract.Condition) []keyextract.Part {
	places := []keyextract.Part{{JSON: c.JSON, Header: c.Header, Query: c.Query, Form: c.Form, XML: c.XML}}
	for _, inner := range c.All {
		places = append(places, placesOf(inner)...)
	}
	return places
}

// encodings returns the delivery with its body written, or declared, in other ways.
func encodings(d *delivery.Delivery) (all []Mutant) {
	add := func(edit, body string, header ...string) {
		c := fields.WithBody(d, body)
		if header != nil {
			c.Header.Set(header[0], header[1])
		}
		all = append(all, Mutant{Delivery: c, Field: "body", Edit: edit})
	}
	body := string(d.Body)
	add("behind a byte order mark", "\ufeff"+body)
	add("behind a blank", " "+body)
	add("with a line end", body+"\r\n")
	add("twice", body+body)
	add("cut off", body[:len(body)/2])
	add("in UTF-16", strings.Join(strings.Split(body, ""), "\x00")+"\x00")
	add("with JSON's escapes", strings.ReplaceAll(body, "i", `\u0069`))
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
	_, _ = w.Write(body) // a Builder takes everything
	_ = w.Close()
	return b.String()
}

// mutated tries the mutants of a sample.
func (c *checker) mutated(ctx context.Context, s Sample, d *delivery.Delivery) {
	if c.Route.Verifier == nil {
		return
	}
	key, keyErr := c.key(d)
	var forged, rekeyed, admitted, unsigned []string
	all, refused := 0, 0
	for m := range c.Mutants(ctx, d) {
		all++
		if !c.verifies(ctx, m.Delivery) {
			refused++
			continue
		}
		got, err := c.key(m.Delivery)
		unclaimed := errors.Is(err, keyextract.ErrMissing) && c.Route.OnMissingKey == config.FallbackForward
		switch {
		case m.Signed:
			forged = append(forged, m.String())
		case c.handshake(m.Delivery) != "" && c.handshake(d) == "":
			rekeyed = append(rekeyed, m.String())
		case keyErr != nil || err != nil && !unclaimed:
			refused++
		case got != key && m.Rekeys:
			admitted = append(admitted, m.Field)
		case got != key:
			rekeyed = append(rekeyed, m.String())
		case m.Edit == string(fields.Altered) && !bytes.Equal(m.Body, d.Body):
			unsigned = append(unsigned, m.Field)
		}
	}
	c.list(Fault, s.Name, "is accepted although something signed was changed", forged)
	c.list(Fault, "key_signed", "a changed "+s.Name+" is accepted under another key, or under none", rekeyed)
	if forged == nil && rekeyed == nil {
		c.add(OK, s.Name, "mutated %d times: %d refused, in the others nothing signed was changed", all, refused)
	}
	if s.Name == "sample" {
		c.list(Warning, "verify", "whoever holds a delivery can change what is not signed", unsigned)
		if !c.Route.HasGuard {
			c.list(Warning, "key", "whoever holds a delivery can make another event of it (a guard may help), by", admitted)
		}
	}
}

// list adds a finding that names the first of some items, if there are any.
func (c *checker) list(level Level, field, text string, items []string) {
	const most = 4
	items = slices.Compact(items)
	if len(items) > most {
		items = append(items[:most], fmt.Sprintf("and %d more", len(items)-most))
	}
	if len(items) > 0 {
		c.add(level, field, "%s: %s", text, strings.Join(items, "; "))
	}
}
