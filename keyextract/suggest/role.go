package suggest

import (
	"slices"
	"strings"
	"unicode"

	"oncegate/keyextract/fields"
)

// A role is a field's purpose, guessed from its name. Its numeric value is a cost: fields
// with a lower cost are more likely to belong in the key.
type role int

const (
	eventID    role = 10  // event_id, /event/id, Idempotency-Key
	plainID    role = 20  // a top-level id
	kind       role = 25  // type, status
	objectID   role = 40  // order_id, /data/id
	deliveryID role = 45  // identifies the event or the attempt, depending on the provider
	eventTime  role = 50  // created_at, sequence
	timestamp  role = 70  // timestamp of the event or of the attempt
	content    role = 120 // anything else
	digest     role = 250 // the whole body, or a form field that is a document

	// Fields with these roles are never part of a key.
	boolean    role = 1000
	perAttempt role = 1001 // attempt, sent_at, signature
	transport  role = 1002 // proxy headers and credentials, which are ignored
)

func (r role) identifies() bool {
	return r == eventID || r == plainID || r == objectID || r == deliveryID
}

func roleOf(f fields.Field) role {
	p := f.Selector
	w := words(p.Header + p.Query + p.Form + p.JSON + p.XML)
	id := w.end("id uuid guid uid sid key ref reference number no")
	// Only top-level fields and /event/id count as event IDs. A nested event_id could
	// identify a concert, and a nested idempotency_key an API call.
	outer := strings.Count(p.JSON, "/") <= 1 && strings.Count(p.XML, "/") <= 2 && !strings.Contains(p.Form, "[") || id && len(w) == 2
	switch {
	case p.Digest != "", p.Form != "" && p.JSON == "" && strings.HasPrefix(f.Value, "{"):
		return digest
	case p.Header != "" && w.has("content accept host connection agent forwarded via ip cf cdn cookie authorization trace traceparent tracestate traceid spanid baggage"),
		p.Header+p.Query != "" && !w.has("idempotency") && w.has("token secret password api"):
		return transport
	case w.has("attempt attempts retry retries try tries redelivery redelivered resent resend dispatched transmitted nonce signature sig hmac sent scheduled"), w.end("pendingwebhooks deliveredat deliverycount"):
		return perAttempt
	case f.Boolean:
		return boolean
	case outer && w.has("idempotency deduplication dedupe"), outer && id && w[:len(w)-1].end("event evt notification"), id && p.Header != "" && w.has("webhook message svix ce"):
		return eventID
	case w.end("delivery"), id && w[:len(w)-1].end("delivery request transmission"):
		return deliveryID
	case id && (len(w) == 1 || p.Header != ""):
		return plainID
	case id:
		return objectID
	case w.end("type event topic action kind status state eventname eventcode"):
		return kind
	case w.end("timestamp time ts date") && (len(w) == 1 || p.Header != "" || w.has("webhook")):
		return timestamp
	case w.has("created updated occurred modified at time timestamp date sequence seq version revision"):
		return eventTime
	}
	return content
}

// A phrase is the words of a name, in lower case.
type phrase []string

// words splits snake_case, camelCase, Header-Case and JSON pointers into words.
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

// has reports whether p contains a word from the space-separated list.
func (p phrase) has(list string) bool {
	return slices.ContainsFunc(p, func(w string) bool { return strings.Contains(" "+list+" ", " "+w+" ") })
}

// end reports whether the last word of p, or its last two words joined, is in the
// space-separated list.
func (p phrase) end(list string) bool {
	return len(p) > 0 && phrase{p[len(p)-1], strings.Join(p[max(0, len(p)-2):], "")}.has(list)
}

// cost ranks f as a key candidate; lower is better. Headers cost more because they are
// rarely signed, and array items because their order may change.
func (f *Field) cost() int {
	cost := int(f.role) + strings.Count(f.Selector.JSON, "/")
	if f.Selector.Header != "" {
		cost += 12
	}
	if array, _, _ := cutItem(f.Selector); array != "" || f.Selector.Optional {
		cost += 30
	}
	return cost
}
