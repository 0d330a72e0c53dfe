package oracle

import (
	"net/url"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"
)

// A difference is a known kind of altered delivery that oncegate accepts and an SDK rejects,
// or the reverse. A test fails on any other disagreement, or if a difference that is not
// marked rare no longer occurs.
type difference struct {
	place    string // "body", "target", or the name of a header
	accepted bool   // oncegate's verdict
	why      string
	matches  func(f *fixture, m mutation) bool
	rare     bool // occurs only if the signature contains certain characters
}

const (
	weAccept = true
	weReject = false
)

// hexCase describes an SDK that compares hex as text, while oncegate ignores case.
func hexCase(place string) difference {
	return difference{place: place, accepted: weAccept, why: "hex in the other case", matches: otherCase}
}

// looseBase64 describes Node's Buffer, which ignores invalid characters, unused bits and
// trailing data. oncegate requires canonical base64.
func looseBase64(place string) difference {
	return difference{place: place, accepted: weReject, why: "non-canonical base64", matches: func(_ *fixture, m mutation) bool {
		end := len(strings.TrimRight(m.was, "=")) - 1
		return m.at() >= end
	}}
}

// invalidUTF8 describes an SDK that ignores invalid UTF-8 in unsigned JSON fields. oncegate
// rejects such a body.
func invalidUTF8() difference {
	return difference{place: "body", accepted: weReject, why: "invalid UTF-8 in an unsigned field", matches: func(_ *fixture, m mutation) bool {
		return !utf8.ValidString(m.now)
	}}
}

// unreadBody describes an SDK that rejects invalid JSON even though the body is not signed.
func unreadBody() difference {
	return difference{place: "body", accepted: weAccept, why: "the unsigned body is invalid JSON", matches: func(f *fixture, _ mutation) bool {
		return !f.KeySigned
	}}
}

// spareBits describes an SDK that ignores the unused bits of the last base64 character.
func spareBits(place string) difference {
	d := looseBase64(place)
	d.rare = true
	return d
}

var goDifferences = map[string][]difference{
	"line": {spareBits("X-Line-Signature")},
	"mailgun": {
		{place: "body", accepted: weReject, why: "encoding/json ignores the case of field names", matches: otherCase},
		invalidUTF8(),
	},
	"paddle":   {hexCase("Paddle-Signature")},
	"razorpay": {hexCase("X-Razorpay-Signature")},
	"sendgrid": {spareBits("X-Twilio-Email-Event-Webhook-Signature")},
}

var nodeDifferences = map[string][]difference{
	"adyen": {invalidUTF8()},
	"amazon-sns": {
		invalidUTF8(),
		{place: "body", accepted: weReject, why: "the SDK checks only the host of the unsigned certificate URL, while oncegate also checks the path", matches: within("SigningCertURL")},
		{place: "body", accepted: weReject, why: "non-canonical base64", matches: within("Signature")},
	},
	"box": {looseBase64("Box-Signature-Primary")},
	"braintree": {
		{place: "body", accepted: weAccept, why: "oncegate ignores the API key name next to the signature", matches: func(f *fixture, m mutation) bool { return f.key(m.delivery) != "" }},
	},
	"chargebee": {
		{place: "Authorization", accepted: weAccept, why: "the scheme name is case-insensitive in RFC 9110", matches: otherCase},
		looseBase64("Authorization"),
	},
	"coinbase-commerce": {hexCase("X-Cc-Webhook-Signature")},
	"contentful": {
		{place: "X-Contentful-Signed-Headers", accepted: weReject, why: "the SDK adds missing names to the list of signed headers", matches: func(*fixture, mutation) bool { return true }},
		hexCase("X-Contentful-Signature"),
	},
	"discord-events":       {looseHex("X-Signature-Ed25519")},
	"discord-interactions": {looseHex("X-Signature-Ed25519")},
	"dropbox-sign": {
		{place: "body", accepted: weAccept, why: "hex in the other case", matches: otherCase},
		{place: "body", accepted: weReject, why: "invalid form encoding or UTF-8", matches: func(_ *fixture, m mutation) bool {
			text, err := url.QueryUnescape(m.now)
			return err != nil || !utf8.ValidString(text)
		}},
	},
	"github":       {hexCase("X-Hub-Signature-256")},
	"linear":       {hexCase("Linear-Signature")},
	"lemonsqueezy": {hexCase("X-Signature")},
	"mercado-pago": {
		{place: "X-Signature", accepted: weReject, why: "the SDK ignores the case of item names", matches: otherCase},
		hexCase("X-Signature"),
		{place: "target", accepted: weReject, why: "a query that isn't urlencoded", matches: func(_ *fixture, m mutation) bool {
			_, err := url.ParseQuery(m.now)
			return err != nil
		}},
	},
	"mollie":   {hexCase("X-Mollie-Signature")},
	"paddle":   {hexCase("Paddle-Signature")},
	"sentry":   {hexCase("Sentry-Hook-Signature")},
	"telegram": {unreadBody()},
	"workos": {
		{place: "Workos-Signature", accepted: weReject, why: "the SDK reads items by position and ignores their names", matches: func(_ *fixture, m mutation) bool { return true }},
		hexCase("Workos-Signature"),
	},
	"zoom": {hexCase("X-Zm-Signature")},
}

var tokenDifferences = map[string][]difference{
	"google-pubsub": {spareBits("Authorization")},
	"netlify":       {spareBits("X-Webhook-Signature")},
	"plaid":         {spareBits("Plaid-Verification")},
}

// otherCase reports whether the mutation only changes the case of a letter.
func otherCase(_ *fixture, m mutation) bool { return strings.EqualFold(m.was, m.now) }

// looseHex describes an SDK that uses parseInt, which ignores leading spaces and trailing
// characters. Unparsable bytes become 0.
func looseHex(place string) difference {
	return difference{place: place, accepted: weReject, why: "invalid hex", rare: true, matches: func(_ *fixture, m mutation) bool {
		pair := m.at() &^ 1
		return parseInt(m.was[pair:pair+2]) == parseInt(m.now[pair:pair+2])
	}}
}

// parseInt reads hex as JavaScript's parseInt does.
func parseInt(text string) (n uint64) {
	text = strings.TrimSpace(text)
	for i := range text {
		if digits, err := strconv.ParseUint(text[:i+1], 16, 8); err == nil {
			n = digits
		}
	}
	return n
}

// within returns a function that reports whether a mutation is inside the given JSON field.
func within(member string) func(*fixture, mutation) bool {
	return func(_ *fixture, m mutation) bool {
		start := strings.Index(m.was, `"`+member+`":"`)
		if start < 0 || m.at() < start {
			return false
		}
		start += len(member) + 4
		return m.at() <= start+strings.IndexByte(m.was[start:], '"')
	}
}

// A differenceLog collects which of an SDK's differences were seen.
type differenceLog struct {
	known []difference
	seen  []bool
}

func newDifferenceLog(known []difference) *differenceLog {
	return &differenceLog{known, make([]bool, len(known))}
}

// explains reports whether a disagreement is a known difference, and marks it as seen.
func (l *differenceLog) explains(f *fixture, m mutation, mine bool) bool {
	for i, d := range l.known {
		if d.place == m.place && d.accepted == mine && d.matches(f, m) {
			l.seen[i] = true
			return true
		}
	}
	return false
}

// done fails the test if a known difference did not occur, unless it is rare.
func (l *differenceLog) done(t *testing.T) {
	t.Helper()
	for i, seen := range l.seen {
		if !seen && !l.known[i].rare {
			t.Errorf("%s: %s: no such difference was seen", l.known[i].place, l.known[i].why)
		}
	}
}
