package cli

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"oncegate/admin"
	"oncegate/internal/strictyaml"
	"oncegate/telemetry/outcome"
)

// filterFlags select events.
type filterFlags struct {
	query        admin.Query
	since, until string
}

func (f *filterFlags) add(cmd *cobra.Command) {
	flags := cmd.Flags()
	text := func(value *string, name, usage string) { flags.Var((*filterText)(value), name, usage) }
	text(&f.query.Scope, "scope", "filter by `scope`, which is normally the route's name")
	text(&f.query.Status, "status", "filter by `status`, or several separated by commas: "+strings.Join(admin.Statuses(), ", "))
	text(&f.query.Tag, "tag", "filter by tag, as `name=value`")
	text((*string)(&f.query.Cause), "cause", "filter by the `cause` of the status: "+strings.Join(admin.Causes(), ", "))
	text(&f.query.Group, "group", "select events that stopped halfway at the same point, by the `ID` that events list shows, or all of them with \"any\"")
	text(&f.query.MayHaveEffect, "may-have-effect", "filter by whether an attempt may have taken effect; the `value` is yes, no, "+
		"responded (the outcome is unknown, but the app responded to every attempt) or twice (an unknown outcome and another attempt)")
	text(&f.since, "since", "select events last modified by a delivery after this `time`: 14:05 or 2026-01-31 in local time, an RFC 3339 time, or an age such as 2h")
	text(&f.until, "until", "select events last modified by a delivery before this `time`")

	complete(cmd, "cause", admin.Causes()...)
	complete(cmd, "status", admin.Statuses()...)
	complete(cmd, "may-have-effect", admin.EffectFilters()...)
}

// addSearches adds the filters that only `events list` has. They are too broad to select the
// events for an action.
func (f *filterFlags) addSearches(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.Var((*filterText)(&f.query.Text), "search", "match events whose key contains `text`, or that have a tag with that value")
	flags.Var((*filterText)(&f.query.Result), "result", "match events that have a logged delivery with this `result`, such as mismatch")
	flags.BoolVar(&f.query.NeedsAttention, "needs-attention", false, "match held and dead events, which wait for a person")

	var results []string
	for _, result := range outcome.Results() {
		results = append(results, string(result))
	}
	complete(cmd, "result", results...)
}

// A filterText is a flag value that rejects the empty string. Otherwise an unset shell
// variable would disable the filter and select every event.
type filterText string

func (f *filterText) Set(text string) error {
	if text = strings.TrimSpace(text); text == "" {
		return errEmpty
	}
	*f = filterText(text)
	return nil
}

func (f *filterText) String() string { return string(*f) }
func (f *filterText) Type() string   { return "string" }

var errEmpty = errors.New("must not be empty")

// complete registers shell completions for a flag's value.
func complete(cmd *cobra.Command, flag string, values ...string) {
	if err := cmd.RegisterFlagCompletionFunc(flag, cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp)); err != nil {
		panic(err) // the flag does not exist, or was registered twice
	}
}

// toQuery returns the query that the flags describe.
func (f *filterFlags) toQuery(limit int) (q admin.Query, err error) {
	q = f.query
	q.Limit = limit
	q.Sorted = true
	now := time.Now()
	if f.since != "" {
		if q.SeenWithin, err = ageOf(f.since, now); err != nil {
			return q, &usageError{fmt.Errorf("--since: %w", err)}
		}
	}
	if f.until != "" {
		if q.NotSeenFor, err = ageOf(f.until, now); err != nil {
			return q, &usageError{fmt.Errorf("--until: %w", err)}
		}
	}
	return q, nil
}

// ageOf returns how long before now the given time was. text is a duration, a time of day, a
// date, or a date and time. Values without a time zone use that of now.
func ageOf(text string, now time.Time) (time.Duration, error) {
	if age, err := strictyaml.ParseDuration(text); err == nil && age > 0 {
		return age, nil
	}
	text = strings.NewReplacer(" UTC", "Z", " ", "T").Replace(text)
	for _, layout := range []string{"15:04", "15:04:05", time.DateOnly, "2006-01-02T15:04", "2006-01-02T15:04Z07:00", "2006-01-02T15:04:05", time.RFC3339} {
		at, err := time.ParseInLocation(layout, text, now.Location())
		if err != nil {
			continue
		}
		if at.Year() == 0 {
			at = time.Date(now.Year(), now.Month(), now.Day(), at.Hour(), at.Minute(), at.Second(), 0, now.Location())
			if at.After(now) {
				at = at.AddDate(0, 0, -1) // the most recent such time was yesterday
			}
		}
		if age := now.Sub(at); age > 0 {
			return age, nil
		}
		return 0, errors.New("that time is in the future")
	}
	return 0, errors.New("must be a time such as 14:05, 2026-01-31 or 2026-01-31T14:05:00Z, or an age such as 2h or 7d")
}

// any reports whether at least one filter is set.
func (f *filterFlags) any() bool { return *f != filterFlags{} }
