package suggest

import (
	"slices"
	"strings"
	"unicode"

	"oncegate/keyextract/fields"
)

// A role is what a field is for, by its name. Its value is what it costs as a part of
// a key: the less, the likelier it is one.
type role int

const (
	eventID    role = 10  // event_id, /event/id, Idempotency-Key
	plainID    role = 20  // id, outside all objects
	kind       role = 25  // type, status
	thingID    role = 40  // order_id, /data/id
	deliveryID role = 45  // of the event or of the try: providers differ
	moment     role = 50  // created_at, sequence
	stamp      role = 70  // timestamp: of the event or of the try
	content    role = 120 // anything else
	digest     role = 250 // the whole body, or a form field that is a document

	// The following are no parts of keys.
	boolean   role = 1000
	perTry    role = 1001 // attempt, sent_at, signature
	transport role = 1002 // what proxies add, and credentials: not looked at
)

func (r role) identifies() bool {
	return r == eventID || r == plainID || r == thingID || r == deliveryID
}

func roleOf(f fields.Field) role {
	p := f.Part
	w := words(p.Header + p.Query + p.Form + p.JSON + p.XML)
	id := w.end("id uuid guid uid sid key ref reference number no")
	// Further in, but for /event/id, an event_id is a concert's and an idempotency_key a call's.
	outer := strings.Count(p.JSON, "/") <= 1 && strings.Count(p.XML, "/") <= 2 && !strings.Contains(p.Form, "[") || id && len(w) == 2
	switch {
	case p.Digest != "", p.Form != "" && p.JSON == "" && strings.HasPrefix(f.Value, "{"):
		return digest
	case p.Header != "" && w.has("content accept host connection agent forwarded via ip cf cdn cookie authorization trace traceparent tracestate traceid spanid baggage"),
		p.Header+p.Query != "" && !w.has("idempotency") && w.has("token secret password api"):
		return transport
	case w.has("attempt attempts retry retries try tries redelivery redelivered resent resend dispatched transmitted nonce signature sig hmac sent scheduled"), w.end("pendingwebhooks deliveredat deliverycount"):
		return perTry
	case f.Boolean:
		return boolean
	case outer && w.has("idempotency deduplication dedupe"), outer && id && w[:len(w)-1].end("event evt notification"), id && p.Header != "" && w.has("webhook message svix ce"):
		return eventID
	case w.end("delivery"), id && w[:len(w)-1].end("delivery request transmission"):
		return deliveryID
	case id && (len(w) == 1 || p.Header != ""):
		return plainID
	case id:
		return thingID
	case w.end("type event topic action kind status state eventname eventcode"):
		return kind
	case w.end("timestamp time ts date") && (len(w) == 1 || p.Header != "" || w.has("webhook")):
		return stamp
	case w.has("created updated occurred modified at time timestamp date sequence seq version revision"):
		return moment
	}
	return content
}

// A phrase is the words of a name, in lower case.
type phrase []string

// words takes apart snake_case, camelCase, Header-Case and pointers.
func words(name string) phrase {
	var b strings.Builder
	last := ' '
	for _, r := range name {
		if unicode.IsUpper(r) && unicode.IsLower(last) {
			b.WriteByte(' ')
		}
		b.WriteRune(unicode.ToLower(r))
		last = r
	}
	return strings.FieldsFunc(b.String(), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
}

// has reports whether one of the words, which blanks separate, is in the phrase.
func (p phrase) has(list string) bool {
	return slices.ContainsFunc(p, func(w string) bool { return strings.Contains(" "+list+" ", " "+w+" ") })
}

// end is has for the last word, and for the last two written as one.
func (p phrase) end(list string) bool {
	return len(p) > 0 && phrase{p[len(p)-1], strings.Join(p[max(0, len(p)-2):], "")}.has(list)
}

// cost ranks a field as a part of a key. Headers are seldom signed, and an array may
// be in another order.
func (f *Field) cost() int {
	cost := int(f.role) + strings.Count(f.Part.JSON, "/")
	if f.Part.Header != "" {
		cost += 12
	}
	if array, _, _ := cutItem(f.Part); array != "" || f.Part.Optional {
		cost += 30
	}
	return cost
}
