package cli

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"oncegate/admin"
	"oncegate/admin/display"
	"oncegate/internal/strictyaml"
)

// periodFlags are --since and --until.
type periodFlags struct{ since, until string }

// add adds the flags to cmd. what names the things that they select, such as "decisions made".
func (f *periodFlags) add(cmd *cobra.Command, what string) {
	cmd.Flags().Var((*filterText)(&f.since), "since",
		"select "+what+" after this `time`: 14:05 or 2026-01-31 in local time, an RFC 3339 time, or an age such as 2h")
	cmd.Flags().Var((*filterText)(&f.until), "until", "select "+what+" before this `time`")
}

// given reports whether either flag is set.
func (f *periodFlags) given() bool { return *f != periodFlags{} }

// checkEnded returns an error if --until is in the future. A command that changes events calls it,
// because a mistyped year would select every event.
func (f *periodFlags) checkEnded(now time.Time) error {
	if _, err := ageOf(f.until, now); errors.Is(err, errFuture) {
		return &usageError{fmt.Errorf("--until: %w", err)}
	}
	return nil
}

// resolvePeriod returns the ages of --since and --until at now, with 0 for a flag that is not set
// and for an --until in the future. If either is set, it prints the period to standard error, so that
// the data stays clean.
func (p *program) resolvePeriod(f *periodFlags, now time.Time) (since, until time.Duration, err error) {
	if !f.given() {
		return 0, 0, nil
	}
	period := "period:"
	if f.since != "" {
		if since, err = ageOf(f.since, now); err != nil {
			return 0, 0, &usageError{fmt.Errorf("--since: %w", err)}
		}
		period += " from " + withZone(now.Add(-since))
	}
	if f.until != "" {
		// A period that has not ended yet, such as this month, ends now.
		if until, err = ageOf(f.until, now); err != nil && !errors.Is(err, errFuture) {
			return 0, 0, &usageError{fmt.Errorf("--until: %w", err)}
		}
	}
	fmt.Fprintln(p.stderr, period, "until", withZone(now.Add(-until)))
	if since > 0 && since <= until {
		fmt.Fprintln(p.stderr, "warning: the period is empty, because --since is not before --until")
	}
	return since, until, nil
}

// warnBeyondRetention prints a warning if the period has exceeded any retention.
func (p *program) warnBeyondRetention(exceeded []admin.Retention) {
	if len(exceeded) > 0 {
		fmt.Fprintln(p.stderr, "warning:", display.BeyondRetention(exceeded))
	}
}

// withZone formats a time in its own zone. If that is not UTC, in which results are printed, it
// adds the time in UTC.
func withZone(at time.Time) string {
	utc := at.UTC().Format(time.DateTime) + " UTC"
	if _, offset := at.Zone(); offset == 0 {
		return utc
	}
	return at.Format(time.DateTime+" -07:00") + " (" + utc + ")"
}

var errFuture = errors.New("that time is in the future")

// ageOf returns how long before now the given time was. text is an age, or a time in one of the
// forms that oncegate prints.
func ageOf(text string, now time.Time) (time.Duration, error) {
	text = strings.Join(strings.Fields(text), " ")
	if age, err := strictyaml.ParseDuration(strings.TrimSuffix(text, " ago")); err == nil && age > 0 {
		return age, nil
	}
	at, ok := parseTime(text, now)
	switch {
	case !ok:
		return 0, errors.New("must be a time such as 14:05, 2026-01-31 or 2026-01-31T14:05:00Z, or an age such as 2h or 7d")
	case !at.Before(now):
		return 0, errFuture
	}
	return now.Sub(at), nil
}

// parseTime parses a date, a time of day or both. Without a zone, text is in that of now. Without
// a date or a year, it means the most recent such time.
func parseTime(text string, now time.Time) (time.Time, bool) {
	dates := []struct {
		layout   string
		complete func(at, now time.Time) time.Time
	}{
		{"2006-01-02 ", func(at, _ time.Time) time.Time { return at }},
		{"2006-01-02T", func(at, _ time.Time) time.Time { return at }},
		{"Jan 2 ", inLatestYear},
		{"", onLatestDay},
	}
	if at, err := time.ParseInLocation(time.DateOnly, text, now.Location()); err == nil {
		return at, true
	}
	text = strings.NewReplacer(" UTC", "Z", " +", "+", " -", "-").Replace(text)
	for _, date := range dates {
		for _, clock := range []string{"15:04", "15:04:05", "15:04Z07:00", "15:04:05Z07:00"} {
			if at, err := time.ParseInLocation(date.layout+clock, text, now.Location()); err == nil {
				return date.complete(at, now.In(at.Location())), true
			}
		}
	}
	return time.Time{}, false
}

// inLatestYear moves at, whose year is 0, to the last year in which it is not after now.
func inLatestYear(at, now time.Time) time.Time {
	if thisYear := at.AddDate(now.Year(), 0, 0); !thisYear.After(now) {
		return thisYear
	}
	return at.AddDate(now.Year()-1, 0, 0)
}

// onLatestDay moves at, whose date is January 1 of the year 0, to today or, if that would be after
// now, to yesterday.
func onLatestDay(at, now time.Time) time.Time {
	today := at.AddDate(now.Year(), 0, now.YearDay()-1)
	if today.After(now) {
		return today.AddDate(0, 0, -1)
	}
	return today
}
