package config

import (
	"regexp"
	"strings"
	"sync"

	"oncegate/keyextract"
	"oncegate/provider"
)

// thing is how the IDs of things are called to which several events happen.
var thing = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?i)(?:^|[^a-z])(?:account|booking|cart|charge|contact|customer|invoice|issue|item|member|object|order|payment|product|refund|reference|resource|shipment|sku|subscription|ticket|transaction|user)[_.-]?(?:id|no|nr|num|number|ref|uuid|guid|reference)?$`)
})

// ownKey reports whether the key rule is the user's: the route's, or a provider file's.
func (r *Route) ownKey() bool { return r.KeyHandmade || r.Preset.File != "" }

// checkHandmadeKey warns of a key that is most likely that of a thing, and not of what
// happens to it.
func (l *loader) checkHandmadeKey(field string, rules keyextract.Spec, r *Route) {
	if !r.ownKey() || r.OnMismatch == MismatchRun || len(rules.Key) != 1 {
		return
	}
	p := rules.Key[0]
	name := p.Header + p.Query + p.Form + p.XML + p.JSON
	name = strings.TrimSuffix(strings.TrimSuffix(name, "/id"), "/ID")
	if thing().MatchString(name[strings.LastIndexByte(name, '/')+1:]) {
		l.warn(field+".key", "looks like the ID of a thing to which several events happen: they would be one event, and all but the first never reach the app; name the event's own ID, or add what tells them apart, as in key: [{json: /order_id}, {json: /type}]")
	}
}

// index finds an item's number in a pointer.
var index = regexp.MustCompile(`/[0-9]+(?:/|$)`)

// checkOneItem warns of a key that is one item's of an array, of which the others may
// be events too.
func (l *loader) checkOneItem(field string, rules keyextract.Spec, r *Route) {
	if !r.ownKey() || r.Batches {
		return
	}
	for i, p := range rules.Key {
		for _, one := range append([]keyextract.Part{p}, p.First...) {
			if at := index.FindStringIndex(one.JSON); at != nil {
				each := one.JSON[:at[0]]
				if one.Form != "" {
					each = strings.TrimSuffix("form:"+one.Form+":"+each, ":")
				}
				if each == "" {
					each = `"#"`
				}
				l.warn(item(field+".key", i), "is read from one item of an array: if each of them is an event, the others are lost as soon as that one is known; say each: %s, and the key as it stands in an item", each)
				return
			}
		}
	}
}

// setMismatch says what becomes of another payload under a known key, where
// nobody has said it.
//
// A preset knows that its keys are events' IDs; by hand one easily takes the
// order's, and what happened to it later would be answered with the first
// answer. So it is refused where the payload is signed: then it is the sender's
// own, and no forgery. Where nothing of it is signed a refusal keeps nobody out,
// and a batch may be cut anew: then it is replayed, and told all the same.
func (l *loader) setMismatch(spec routeSpec, preset *provider.Preset, p policy, r *Route) {
	r.KeyHandmade = preset == nil || spec.Key != nil || spec.Each != nil
	r.PayloadsVary = p.OnMismatch != nil || !r.KeyHandmade && r.KeySigned
	does := "replay"
	switch {
	case r.Batches:
	case r.KeyHandmade && r.Sample.Retry != "": // its retries have other bodies
	case r.PayloadSigned && (r.KeyHandmade || !r.KeySigned):
		does = "refuse"
	}
	r.OnMismatch = MismatchPolicy(or(p.OnMismatch, does))
	r.RefuseUndone = r.OnMismatch == MismatchReject && r.PayloadSigned && (p.OnMismatch != nil || !r.KeySigned)
}
