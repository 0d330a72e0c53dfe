package cli

import (
	"errors"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"oncegate/admin"
	"oncegate/telemetry/outcome"
)

// filterFlags select events.
type filterFlags struct {
	query  admin.Query
	period periodFlags
}

func (f *filterFlags) add(cmd *cobra.Command) {
	flags := cmd.Flags()
	text := func(value *string, name, usage string) { flags.Var((*filterText)(value), name, usage) }
	text(&f.query.Scope, "scope", "filter by `scope`, which is normally the route's name")
	text(&f.query.Status, "status", "filter by `status`, or several separated by commas: "+strings.Join(admin.StatusFilters(), ", "))
	text(&f.query.Tag, "tag", "filter by tag, as `name=value`")
	text((*string)(&f.query.Cause), "cause", "filter by the `cause` of the status: "+strings.Join(admin.Causes(), ", "))
	text(&f.query.Group, "group", "select events that stopped halfway at the same point, by the `ID` that events list shows, or all of them with \"any\"")
	text(&f.query.MayHaveEffect, "may-have-effect", "filter by whether an attempt may have taken effect; the `value` is yes, no, "+
		"responded (the outcome is unknown, but the app responded to every attempt) or twice (two runs succeeded or had an unknown outcome)")
	f.period.add(cmd, "events last modified by a delivery")

	complete(cmd, "cause", admin.Causes()...)
	complete(cmd, "status", admin.StatusFilters()...)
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

// toQuery returns the query that the flags describe, with ages relative to now, and prints its period.
func (p *program) toQuery(f *filterFlags, limit int, now time.Time) (q admin.Query, err error) {
	q = f.query
	q.Limit = limit
	q.Sorted = true
	q.SeenWithin, q.NotSeenFor, err = p.resolvePeriod(&f.period, now)
	return q, err
}

// any reports whether at least one filter is set.
func (f *filterFlags) any() bool { return *f != filterFlags{} }
