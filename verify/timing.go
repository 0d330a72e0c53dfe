package verify

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"
)

// defaultTolerance is the default for Time.Tolerance.
const defaultTolerance = 5 * time.Minute

// timing is a compiled Time.
type timing struct {
	location  location // zero if the timestamp is part of the signature
	unit      string
	tolerance time.Duration // 0 turns the check off
}

func compileTime(t *Time) (*timing, error) {
	tm := &timing{unit: t.Unit, tolerance: defaultTolerance}
	if tm.unit == "" {
		tm.unit = "s"
	}
	if !slices.Contains([]string{"s", "ms", "auto", "rfc3339"}, tm.unit) {
		return nil, fmt.Errorf("time.unit: %q is not one of s, ms, auto, rfc3339", t.Unit)
	}
	if t.Tolerance != nil {
		tm.tolerance = *t.Tolerance
	}
	if tm.tolerance < 0 {
		return nil, errors.New("time.tolerance: must not be negative")
	}
	var err error
	tm.location, err = oneLocation(nil, t.Header, t.JSON, t.Form, t.Query)
	return tm, err
}

// check returns an error if the timestamp is too far from the arrival time.
func (tm *timing) check(text string, arrived time.Time) error {
	signed, err := tm.parse(text)
	if err != nil {
		return err
	}
	if tm.tolerance == 0 {
		return nil
	}
	if off := arrived.Sub(signed); off > tm.tolerance || off < -tm.tolerance {
		side := "before"
		if off < 0 {
			off, side = -off, "after"
		}
		return &Error{Kind: Stale, Location: tm.name(), Detail: fmt.Sprintf("signed %s %s it arrived, but the tolerance is %s; check this server's clock", off.Round(time.Second), side, tm.tolerance)}
	}
	return nil
}

// parse parses a timestamp in the configured unit.
func (tm *timing) parse(text string) (time.Time, error) {
	if tm.unit == "rfc3339" {
		t, err := time.Parse(time.RFC3339, text)
		if err != nil || len(text) > 40 {
			return time.Time{}, &Error{Kind: Malformed, Location: tm.name(), Detail: "not an RFC 3339 timestamp"}
		}
		return t, nil
	}
	// Allow at most 12 digits for seconds and 15 for milliseconds, which is enough until the
	// year 33658.
	longest := 12
	if tm.unit != "s" {
		longest = 15
	}
	leadingZero := len(text) > 1 && text[0] == '0'
	if !digits(text) || len(text) > longest || leadingZero {
		return time.Time{}, &Error{Kind: Malformed, Location: tm.name(), Detail: "not a valid Unix timestamp"}
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return time.Time{}, &Error{Kind: Malformed, Location: tm.name(), Detail: "not a valid Unix timestamp"}
	}
	looksLikeMillis := tm.unit == "auto" && len(text) > 11
	if tm.unit == "ms" || looksLikeMillis {
		return time.UnixMilli(n), nil
	}
	return time.Unix(n, 0), nil
}

func (tm *timing) name() string {
	if tm.location.kind == "" {
		return "timestamp in the signature"
	}
	return tm.location.String()
}
