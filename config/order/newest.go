package order

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"oncegate/lock"
)

// A Comparison says which events are compared, and what becomes of an older one.
type Comparison struct {
	// Of is the kind of object whose events are compared. Empty: any.
	Of string
	// Among are types that are compared with each other; then no others are compared.
	// Empty: each type is compared with itself.
	Among []string
	// Zone is that of dates which name none. Nil: these can't be read.
	Zone *time.Location
	// Rule begins the names of its series, and differs wherever Among or the reading of
	// stamps does: a version says nothing beside a time.
	Rule  string
	Older OlderPolicy
}

// An OlderPolicy says what becomes of an event that is older than one which took effect.
type OlderPolicy string

// What OnOlder can be.
const (
	Forward OlderPolicy = "forward" // the app gets it, and is told
	Hold    OlderPolicy = "hold"    // an operator decides
	Discard OlderPolicy = "discard" // it is done without the app
)

// Compares reports whether events about a kind of object are compared; by a nil Comparison none are.
func (n *Comparison) Compares(k *Kind) bool { return n != nil && (n.Of == "" || n.Of == k.Name) }

func (n *Comparison) series(eventType string) string {
	switch {
	case slices.Contains(n.Among, eventType):
		return n.Rule + "among"
	case len(n.Among) > 0 || eventType == "":
		return ""
	}
	return n.Rule + "type=" + eventType
}

// parseStamp reads a decimal number that is not negative, or an instant, which counts as
// its Unix time. It returns nil for anything else.
func parseStamp(text string, zone *time.Location) *lock.Stamp {
	const digits, places = "0123456789", 9
	whole, fraction, _ := strings.Cut(text, ".")
	if n, err := strconv.ParseUint(whole, 10, 63); err == nil && strings.Trim(fraction, digits) == "" {
		nanos, _ := strconv.Atoi((fraction + strings.Repeat("0", places))[:places]) // they are digits
		return &lock.Stamp{Whole: int64(n), Nanos: nanos}
	}
	if t, ok := parseInstant(text, zone); ok {
		return &lock.Stamp{Whole: t.Unix(), Nanos: t.Nanosecond()}
	}
	return nil
}

func parseInstant(text string, zone *time.Location) (time.Time, bool) {
	for _, layout := range []string{"2006-01-02T15:04:05", time.DateTime, "Mon, 02 Jan 2006 15:04:05"} {
		for _, offset := range []string{"Z07:00", "Z0700", "Z07", " Z07:00", " Z0700", " UTC", " GMT"} {
			if t, err := time.Parse(layout+offset, text); err == nil {
				return t, true
			}
		}
		if zone == nil {
			continue
		}
		if t, err := time.ParseInLocation(layout, text, zone); err == nil {
			return t, !comesTwice(t)
		}
	}
	return time.Time{}, false
}

// comesTwice reports whether its zone's clocks show the same at another instant, for they are set
// back. A later event may then have the earlier time.
func comesTwice(t time.Time) bool {
	_, offset := t.Zone()
	for _, near := range []time.Duration{-24 * time.Hour, 24 * time.Hour} {
		_, other := t.Add(near).Zone()
		if _, there := t.Add(time.Duration(offset-other) * time.Second).Zone(); other != offset && there == other {
			return true
		}
	}
	return false
}
