package cli

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"oncegate/admin"
	"oncegate/admin/display"
	"oncegate/telemetry/outcome"
)

type listFlags struct {
	adminFlags
	filter filterFlags
	limit  int
	csv    bool
}

func (p *program) eventsListCommand() *cobra.Command {
	var flags listFlags
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List and search events",
		Long: `List events, most recently changed first. With --needs-attention, they are sorted by
when their provider stops retrying. 2,000 or more unfinished events are not sorted.

Without filters, the list comes from the delivery log, which is fast but can miss
events. With Redis or an empty log, it comes from the store. Filters other than
--result search the whole store, which is slow if it has millions of done events.

CAUSE is the reason for the event's status. EFFECT is "twice" if the event may have
taken effect more than once. It is "possible" if an unfinished event may already have
taken effect, and "earlier" if an attempt before the last one may have. RUNS is how
often the event reached the app, with a + if there may have been more runs.

Long values are shortened, and other commands accept a key in that form. --json and
--csv print whole values. The CSV has scope, key, a column for each tag, status,
first_seen, last_seen, deliveries, runs and runs_at_least. If a tag is named status,
for example, the event's status is in the column event_status.

With --since or --until, the period is printed to standard error, with a warning if it
begins before the retention. LAST SEEN is the time, in UTC, by which they select.`,
		Example: `  oncegate events list --tag order=4471
  oncegate events list --needs-attention
  oncegate events list --may-have-effect twice
  oncegate events list --group 5f3a9c1e --csv
  oncegate events list --status held --cause timeout --since 14:00`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return p.listEvents(cmd.Context(), &flags) },
	}
	flags.add(cmd)
	flags.filter.add(cmd)
	flags.filter.addSearches(cmd)
	cmd.Flags().IntVar(&flags.limit, "limit", 50, "the maximum number of events to list")
	cmd.Flags().BoolVar(&flags.csv, "csv", false, "export all matching events as CSV")
	cmd.MarkFlagsMutuallyExclusive("csv", "json")
	cmd.MarkFlagsMutuallyExclusive("csv", "limit")
	return cmd
}

func (p *program) listEvents(ctx context.Context, flags *listFlags) error {
	q, err := p.toQuery(&flags.filter, flags.limit, time.Now())
	if err != nil {
		return err
	}
	flags.scans = q.Scans() && (flags.filter.any() || flags.csv)
	// The pages of an export share the open store, but each has its own time limit.
	return p.withAdmin(ctx, &flags.adminFlags, func(_ context.Context, a adminAPI) error {
		find := func(q admin.Query) (admin.Page, error) { return p.findPage(ctx, a, q, flags.timeLimit()) }
		if flags.csv {
			// An export may share a sidecar's memory limit, so do not let garbage double its heap.
			defer debug.SetGCPercent(debug.SetGCPercent(25))
			return admin.Export(p.stdout, q, find)
		}
		q.PreferLog = !flags.filter.any()
		page, err := find(q)
		if err != nil {
			return err
		}
		return p.printList(flags, &q, page)
	})
}

// findPage fetches a page of a list within the time limit, and prints its warnings.
func (p *program) findPage(ctx context.Context, a adminAPI, q admin.Query, limit time.Duration) (admin.Page, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	page, err := a.Find(ctx, q)
	p.warnBeyondRetention(page.BeyondRetention)
	if page.DeliveryLogError != "" {
		fmt.Fprintln(p.stderr, "events and runs may be missing:", printable(display.NoDeliveryLog(page.DeliveryLogError)))
	}
	if q.After == "" {
		// A scope or tag that only another site has is an invalid query here.
		p.foundNothing = len(page.Events) == 0 && (err == nil || errors.Is(err, admin.ErrQuery))
	}
	return page, adminError(err)
}

// printList prints a page of events as a table or as JSON, followed by notes about it.
func (p *program) printList(flags *listFlags, q *admin.Query, page admin.Page) (err error) {
	switch {
	case flags.asJSON:
		err = printJSON(p, page.Events)
	case flags.filter.period.given():
		err = p.printEventTable(page.Events, lastSeenColumn)
	default:
		err = p.printEvents(page.Events)
	}
	if err != nil {
		return err
	}
	if q.NeedsAttention && !flags.asJSON && page.Totals != nil && page.Totals.Count > 0 {
		fmt.Fprintf(p.stderr, "%s. %s\n", display.ListHeadline(page.Totals), display.Stakes(&page.Totals.Sum))
	}
	if !flags.asJSON && page.Totals != nil {
		p.printGroups(page.Totals.Groups)
	}
	if page.FromLog {
		fmt.Fprintln(p.stderr, "this list comes from the delivery log, which can miss events; to search the whole store, add a filter such as --since 1h")
	}
	if page.Unsorted {
		fmt.Fprintln(p.stderr, "the list is too long to sort, and its counts may be too low")
	}
	if page.More {
		fmt.Fprintln(p.stderr, "more events match; you can raise --limit to", admin.MaxLimit, "or export all with --csv")
	}
	return nil
}

// A timeColumn is the column of a table of events that says when each one happened.
type timeColumn struct {
	title string
	cell  func(*admin.Event) string
}

var (
	changedColumn = timeColumn{"CHANGED", func(e *admin.Event) string { return since(e.Changed) }}
	// lastSeenColumn has the time by which --since and --until select, in a form that they read.
	lastSeenColumn = timeColumn{lastSeenTitle, func(e *admin.Event) string { return e.LastSeen.UTC().Format(lastSeenLayout) }}
)

func (p *program) printEvents(events []admin.Event) error {
	return p.printEventTable(events, changedColumn)
}

func (p *program) printEventTable(events []admin.Event, when timeColumn) error {
	if len(events) == 0 {
		_, err := fmt.Fprintln(p.stdout, "no events")
		return err
	}
	rows := [][]string{{"SCOPE", keyTitle, "STATUS", "CAUSE", "EFFECT", "RUNS", "DELIVERIES", when.title, "TAGS"}}
	for i := range events {
		e := &events[i]
		rows = append(rows, []string{
			e.Scope, orDash(e.Key), string(e.Status), orDash(string(e.Cause)), effectCell(e),
			display.RunCount(e), strconv.Itoa(e.Deliveries), when.cell(e), orDash(tagsCell(e)),
		})
	}
	return writeTable(p.stdout, rows)
}

// printGroups lists the groups of events that stopped halfway, each with the flags that
// select it.
func (p *program) printGroups(groups []admin.Group) {
	for _, g := range groups {
		if g.ID != "" {
			fmt.Fprintf(p.stdout, "\n%s (%s):\n%s\n", count(g.Count, "event"), display.GroupFlags(&g), printable(display.Failure(g.Attempts.Last())))
			if g.Status == admin.StatusHeld || g.Status == admin.StatusDead {
				printRepair(p.stdout, g.Attempts)
			}
		}
	}
}

func effectCell(e *admin.Event) string {
	switch {
	case e.MayHaveEffectTwice:
		return "twice"
	case display.EarlierEffectPossible(e) && e.Status != admin.StatusDead && e.Status != admin.StatusPending:
		return "earlier"
	case e.MayHaveEffect:
		return "possible"
	}
	return "-"
}

// tagsCell formats an event's tags for the table. The order number and the type come first,
// so that they remain visible if the cell is truncated.
func tagsCell(e *admin.Event) string {
	var tags, others []string
	for _, tag := range e.Tags {
		switch name, value, _ := strings.Cut(tag, "="); {
		case name == outcome.TagOrder:
			tags = slices.Insert(tags, 0, tag)
		case value == e.Type:
			tags = append(tags, tag)
		default:
			others = append(others, tag)
		}
	}
	return strings.Join(append(tags, others...), " ")
}
