package cli

import (
	"testing"
	"time"
)

func TestAgeOfReadsLocalAndPrintedTimes(t *testing.T) {
	now := time.Date(2027, 1, 5, 12, 0, 0, 0, time.FixedZone("", 3600))
	for text, want := range map[string]time.Duration{
		"11:00":                       time.Hour,
		"2027-01-05":                  12 * time.Hour,
		"2027-01-05 11:00":            time.Hour,
		"2027-01-05 11:00:00":         time.Hour,
		"2027-01-05 09:00 UTC":        2 * time.Hour,
		"2027-01-05 09:00:00.000 UTC": 2 * time.Hour,
		"2027-01-05 09:00:00+01:00":   3 * time.Hour,
	} {
		if got, err := ageOf(text, now); got != want || err != nil {
			t.Errorf("%q: got %v and error %v, want %v", text, got, err, want)
		}
	}
}

func TestFiltersIgnoreSurroundingSpace(t *testing.T) {
	var f filterText
	if err := f.Set(" evt_1\r"); err != nil || f != "evt_1" {
		t.Errorf("got %q and error %v, want evt_1", f, err)
	}
	if f.Set(" ") == nil {
		t.Error("a blank filter was accepted, and would select every event")
	}
}
