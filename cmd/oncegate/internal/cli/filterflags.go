package cli

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"oncegate/admin"
	"oncegate/internal/strictyaml"
	"oncegate/lock"
	"oncegate/telemetry/outcome"
)

// filterFlags select claims.
type filterFlags struct {
	query        admin.Query
	within, idle string
	since, until string
}

func (f *filterFlags) add(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.Var((*filterText)(&f.query.Scope), "scope", "only claims of this `scope`: the route's name, unless it says otherwise")
	flags.Var((*filterText)(&f.query.State), "state", "only claims in this `state`, or in several with commas between: running, done, released, unknown, accepted, dead, tombstone or newer (of a newer release)")
	flags.Var((*filterText)(&f.query.Key), "key", "only the claims on this event `key`")
	flags.Var((*filterText)(&f.query.Part), "part", "only claims whose event key holds this `text`")
	flags.Var((*filterText)(&f.query.Text), "text", "only claims whose event key holds this `text`, or of which it is a tag's value")
	flags.Var((*filterText)(&f.query.Tag), "tag", "only claims with this tag, as `name=value`")
	flags.Var((*filterText)(&f.query.Result), "result", "only events of which a delivery ended with this result `word`, as far as evidence goes")
	flags.BoolVar(&f.query.Unfinished, "unfinished", false, "only claims that are not done and whose sender has given up")
	flags.BoolVar(&f.query.Held, "held", false, "only claims of which nothing becomes until a person decides")
	flags.Var((*filterText)(&f.query.Why), "why", "only claims with this `reason` for their state: "+strings.Join(lock.Reasons(), ", "))
	complete(cmd, "why", lock.Reasons()...)
	complete(cmd, "state", admin.States()...)
	flags.Var((*filterText)(&f.query.Doubt), "doubt", "only claims of which an attempt may have taken effect (yes), the others (no), or unknown ones whose every attempt the app answered: `yes|no|answered`")
	complete(cmd, "doubt", "yes", "no", "answered")
	var words []string
	for _, word := range outcome.Results() {
		words = append(words, string(word))
	}
	complete(cmd, "result", words...)
	flags.Var((*filterText)(&f.since), "since", "only what a delivery changed since this `moment`: 14:05, 2026-01-31, 2026-01-31T14:05:00Z, or 2h, that long ago")
	flags.Var((*filterText)(&f.until), "until", "only what no delivery changed after this `moment`")
	flags.Var((*filterText)(&f.within), "seen-within", "only what a delivery changed within this `time`: 2h, 7d")
	flags.Var((*filterText)(&f.idle), "not-seen-for", "only what no delivery changed for this `time`")
}

// A filterText is the text of a filter. An empty one, from a shell's variable that is not
// set, would select everything.
type filterText string

func (f *filterText) Set(text string) error {
	if text == "" {
		return errEmpty
	}
	*f = filterText(text)
	return nil
}

func (f *filterText) String() string { return string(*f) }

// Type is what help calls the value where its description names none.
func (f *filterText) Type() string { return "string" }

var errEmpty = errors.New("is empty; leave it out, or say what is to be selected")

// complete lets shells complete a flag's value.
func complete(cmd *cobra.Command, flag string, words ...string) {
	// It fails for a flag that is not there, or has a completion already.
	if err := cmd.RegisterFlagCompletionFunc(flag, cobra.FixedCompletions(words, cobra.ShellCompDirectiveNoFileComp)); err != nil {
		panic(err)
	}
}

// ask completes the query.
func (f *filterFlags) ask(limit int) (admin.Query, error) {
	q := f.query
	q.Limit = limit
	if f.since != "" && f.within != "" || f.until != "" && f.idle != "" {
		return q, &usageError{errors.New("--since and --seen-within say the same thing in two ways, and so do --until and --not-seen-for; give one")}
	}
	q.Sort = admin.SortNewest
	if q.Held || q.Unfinished || q.Why != "" || q.State == lock.StateUnknown.String() {
		q.Sort = admin.SortDeadline
	}
	now := time.Now()
	for _, moment := range []struct {
		flag, text string
		into       *time.Duration
	}{{"--since", f.since, &q.SeenWithin}, {"--until", f.until, &q.NotSeenFor}} {
		if moment.text == "" {
			continue
		}
		age, err := ageOf(moment.text, now)
		if err != nil {
			return q, &usageError{fmt.Errorf("%s: %w", moment.flag, err)}
		}
		*moment.into = age
	}
	for _, age := range []struct {
		flag, text string
		into       *time.Duration
	}{{"--seen-within", f.within, &q.SeenWithin}, {"--not-seen-for", f.idle, &q.NotSeenFor}} {
		if age.text == "" {
			continue
		}
		d, err := strictyaml.ParseDuration(age.text)
		if err != nil {
			return q, &usageError{fmt.Errorf("%s: %w", age.flag, err)}
		}
		if d == 0 {
			return q, &usageError{fmt.Errorf("%s: %w", age.flag, errEmpty)}
		}
		*age.into = d
	}
	return q, nil
}

// ageOf is how long ago a moment was that a person wrote: today's time of day, a
// day, a whole date, or an age itself; the first two by this host's time zone.
func ageOf(text string, now time.Time) (time.Duration, error) {
	if age, err := strictyaml.ParseDuration(text); err == nil && age > 0 {
		return age, nil
	}
	for _, layout := range []string{"15:04", "15:04:05", time.DateOnly, "2006-01-02 15:04", "2006-01-02T15:04", time.DateTime, "2006-01-02T15:04:05", time.RFC3339} {
		at, err := time.ParseInLocation(layout, text, now.Location())
		if err != nil {
			continue
		}
		if at.Year() == 0 {
			at = time.Date(now.Year(), now.Month(), now.Day(), at.Hour(), at.Minute(), at.Second(), 0, now.Location())
			if at.After(now) {
				at = at.AddDate(0, 0, -1) // last night's
			}
		}
		if age := now.Sub(at); age > 0 {
			return age, nil
		}
		return 0, errors.New("that moment is still to come")
	}
	return 0, errors.New("must be a moment such as 14:05, 2026-01-31, 2026-01-31T14:05:00Z, or an age such as 2h or 7d")
}

// any reports whether something is selected.
func (f *filterFlags) any() bool { return *f != filterFlags{} }
