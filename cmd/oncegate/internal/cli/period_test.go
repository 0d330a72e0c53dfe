package cli

import (
	"strings"
	"testing"
	"time"
)

var noonInBerlin = time.Date(2027, 1, 5, 12, 0, 0, 0, time.FixedZone("CET", 3600))

func TestAgeOfReadsLocalAndPrintedTimes(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"11:00":                       time.Hour,
		"13:00":                       23 * time.Hour,
		"09:00 UTC":                   2 * time.Hour,
		"11:30 UTC":                   23*time.Hour + 30*time.Minute,
		"2027-01-05":                  12 * time.Hour,
		"2027-01-05 11:00":            time.Hour,
		"2027-01-05\u00a0 11:00:00":   time.Hour,
		"2027-01-05 09:00 UTC":        2 * time.Hour,
		"2027-01-05 09:00:00Z":        2 * time.Hour,
		"2027-01-05T09:00:00.000Z":    2 * time.Hour,
		"2027-01-05 09:00:00.000 UTC": 2 * time.Hour,
		"2027-01-05 09:00:00+01:00":   3 * time.Hour,
		"2027-01-05 04:00:00 -05:00":  2 * time.Hour,
		"Jan 5 09:00 UTC":             2 * time.Hour,
		"Jan 5 11:00:00":              time.Hour,
		"Dec 31 11:00:00 UTC":         5 * 24 * time.Hour,
		"2d03h ago":                   51 * time.Hour,
	} {
		if got, err := ageOf(text, noonInBerlin); got != want || err != nil {
			t.Errorf("%q: got %v and error %v, want %v", text, got, err, want)
		}
	}
}

func TestPeriodIsPrintedWithItsZone(t *testing.T) {
	for _, c := range []struct {
		flags periodFlags
		now   time.Time
		want  string
	}{
		{periodFlags{}, noonInBerlin, ""},
		{periodFlags{since: "2h"}, noonInBerlin.UTC(), "period: from 2027-01-05 09:00:00 UTC until 2027-01-05 11:00:00 UTC\n"},
		{periodFlags{since: "2027-01-01", until: "2027-02-01"}, noonInBerlin.UTC(), "period: from 2027-01-01 00:00:00 UTC until 2027-01-05 11:00:00 UTC\n"},
		{periodFlags{until: "2026-12-01"}, noonInBerlin, "period: until 2026-12-01 00:00:00 +01:00 (2026-11-30 23:00:00 UTC)\n"},
		{
			periodFlags{since: "10:50", until: "11:20"}, noonInBerlin.UTC(),
			"period: from 2027-01-05 10:50:00 UTC until 2027-01-04 11:20:00 UTC\nwarning: the period is empty, because --since is not before --until\n",
		},
	} {
		var got strings.Builder
		if _, _, err := (&program{stderr: &got}).resolvePeriod(&c.flags, c.now); err != nil || got.String() != c.want {
			t.Errorf("%+v: got %q and error %v, want %q", c.flags, &got, err, c.want)
		}
	}
}
