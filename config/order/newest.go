package order

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"oncegate/lock"
)

// A Comparison defines how to tell which of two events for the same object is newer. It is
// the compiled form of the newest_by setting.
type Comparison struct {
	// Of limits the comparison to one object kind. If it is empty, all kinds are compared.
	Of string
	// Types lists the event types that are compared with each other. Other types are not
	// compared. If it is empty, each event is compared with events of its own type.
	Types []string
	// Zone applies to timestamps without a time zone. If it is nil, they are not compared.
	Zone *time.Location
	// Rule is a hash of the newest_by settings. Only events with the same Rule are compared,
	// so that after a configuration change a version number is never compared with a stored
	// timestamp.
	Rule  string
	Older OlderPolicy
}

// An OlderPolicy is what happens to an event that is older than one that has taken effect.
type OlderPolicy string

// The values of on_older.
const (
	Forward OlderPolicy = "forward" // forward it with the Oncegate-Older header
	Hold    OlderPolicy = "hold"    // an operator decides
	Discard OlderPolicy = "discard" // mark it done without calling the app
)

// Compares reports whether events for objects of kind k are compared. It returns false if n
// is nil.
func (n *Comparison) Compares(k *Kind) bool { return n != nil && (n.Of == "" || n.Of == k.Name) }

func (n *Comparison) series(eventType string) string {
	switch {
	case slices.Contains(n.Types, eventType):
		return n.Rule + "among"
	case len(n.Types) > 0 || eventType == "":
		return ""
	}
	return n.Rule + "type=" + eventType
}

// parseStamp parses a non-negative decimal number, or a timestamp as Unix time. It returns
// nil for any other text.
func parseStamp(text string, zone *time.Location) *lock.Stamp {
	const digits, places = "0123456789", 9
	whole, fraction, _ := strings.Cut(text, ".")
	if n, err := strconv.ParseUint(whole, 10, 63); err == nil && strings.Trim(fraction, digits) == "" {
		nanos, _ := strconv.Atoi((fraction + strings.Repeat("0", places))[:places]) // cannot fail: only digits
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
			return t, !isAmbiguous(t)
		}
	}
	return time.Time{}, false
}

// isAmbiguous reports whether t's local time occurs twice because the clocks are set back.
// During that period, a later event can have an earlier local time.
func isAmbiguous(t time.Time) bool {
	_, offset := t.Zone()
	for _, near := range []time.Duration{-24 * time.Hour, 24 * time.Hour} {
		_, other := t.Add(near).Zone()
		if _, there := t.Add(time.Duration(offset-other) * time.Second).Zone(); other != offset && there == other {
			return true
		}
	}
	return false
}
